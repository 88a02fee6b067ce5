package fetch

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/actors/remote"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
)

// racks is partition 0 of topic t with its leader 1 in rack a, and its follower 2 in rack b. Node 3 in rack b has no replica, and neither
// has node 4 in rack c. The leader has three records and the follower two, so a result shows which of them has served it.
type racks struct {
	nodes            [5]*Reader
	leader, follower *cluster // only their logs

	mu       sync.Mutex
	handlers [5]func(msg.NodeID, []byte)
	inSync   []msg.NodeID
	enabled  bool
	cutOff   bool       // the follower knows no leader
	promoted msg.NodeID // has the leader's log, too
}

func (c *racks) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// rackNode is a node's directory and links.
type rackNode struct {
	*racks
	id     msg.NodeID
	frames chan func()
}

func (n rackNode) Handle(_ peerlink.Kind, f func(msg.NodeID, []byte)) { n.handlers[n.id] = f }

func (n rackNode) Send(to msg.NodeID, _ peerlink.Lane, _ peerlink.Kind, payload ...[]byte) bool {
	frame := slices.Concat(payload...)
	n.frames <- func() { n.handlers[to](n.id, frame) }
	return true
}

func (n rackNode) Leadership(msg.TopicPartition) (led msg.Leadership, known bool) {
	n.change(func() { led = msg.Leadership{Leader: 1, InSync: n.inSync} })
	return led, true
}

func (n rackNode) Partition(msg.TopicPartition) (msg.Partition, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.id == n.promoted {
		return n.leader, true
	}
	if n.id == 2 {
		return followerOf{n.follower, n.racks}, true
	}
	return n.leader, n.id == 1
}

type followerOf struct {
	*cluster
	of *racks
}

func (f followerOf) View() msg.View {
	v := f.cluster.View().(*view)
	v.state.Role = msg.Follower
	f.of.change(func() {
		if f.of.cutOff {
			v.state.Leader = msg.NoNode
		}
	})
	return v
}

func newRacks(t *testing.T) *racks {
	current := imageWith(t, metadatatest.Node(1, "a"), metadatatest.Node(2, "b"), metadatatest.Node(3, "b"), metadatatest.Node(4, "c"))
	image := func() *metadata.Image { return current }
	authority, err := auth.New(auth.Options{Image: image, Clock: clock.System(), Log: zerolog.Nop()})
	if err != nil {
		t.Fatal(err)
	}
	c := &racks{leader: &cluster{leader: 1}, follower: &cluster{leader: 1}, inSync: []msg.NodeID{1, 2}, enabled: true}
	for _, log := range []*cluster{c.leader, c.leader, c.leader, c.follower, c.follower} {
		log.append(1, 0)
	}
	for id := msg.NodeID(1); id <= 4; id++ {
		n := rackNode{c, id, make(chan func(), 1<<12)}
		t.Cleanup(func() { close(n.frames) })
		go func() {
			for deliver := range n.frames {
				deliver()
			}
		}()
		c.nodes[id] = New(Options{Node: id, Image: image, Directory: n, Calls: remote.NewCalls(n, clock.System()), Authority: authority,
			Memory: budget.New(1 << 20), Clock: clock.System(), Log: zerolog.Nop(),
			ReadsInRack: func() (on bool) { c.change(func() { on = c.enabled }); return on }})
	}
	return c
}

// inRackB runs a test for a client of the follower's node, and for one of its neighbour.
func inRackB(t *testing.T, test func(t *testing.T, c *racks, r *Reader)) {
	for i, name := range []string{"follower", "its neighbour"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newRacks(t)
				test(t, c, c.nodes[i+2])
				synctest.Wait()
				for _, r := range c.nodes[1:] {
					waits := r.waits(func(watchKey) bool { return true })
					if n := r.o.Memory.InUse() + r.transit.InUse() + r.Waiting() + len(waits); n != 0 {
						t.Errorf("node %d: got %d bytes, slots and waits in use at the end, want 0", r.o.Node, n)
					}
				}
			})
		})
	}
}

func inRack(offset int64, wait time.Duration) Request {
	return Request{Start: at(offset), MaxBytes: 1000, Wait: wait, InRack: true}
}

func TestFollowerInRackServesTheOffsetsThatItHas(t *testing.T) {
	const byLeader, byFollower = "0 [0 1 2] 3", "0 [0 1] 2"
	inRackB(t, func(t *testing.T, c *racks, r *Reader) {
		check := func(name string, r *Reader, q Request, want string) {
			result, _ := begin(r, ann, q)
			if got := describe(<-result); got != want {
				t.Errorf("%s: got %s, want %s", name, got, want)
			}
		}
		check("from an offset", r, inRack(0, 0), byFollower)
		check("at the follower's end", r, inRack(2, 0), "2 [] 2")
		check("after the follower's end", r, inRack(3, 0), "3 [] 3")
		check("after the leader's end", r, inRack(4, 0), "OFFSET_OUT_OF_RANGE")
		check("without InRack", r, Request{Start: at(0), MaxBytes: 1000}, byLeader)
		check("from the latest offset", r, Request{Start: model.Start{From: model.FromLatest}, MaxBytes: 1000, InRack: true}, "3 [] 3")
		check("in the leader's rack", c.nodes[1], inRack(0, 0), byLeader)
		check("in a rack without a replica", c.nodes[4], inRack(0, 0), byLeader)
		c.follower.change(func() { c.follower.start = 1 })
		check("before the follower's start", r, inRack(0, 0), byLeader)
		c.follower.change(func() { c.follower.start = 0 })
		c.change(func() { c.enabled = false })
		check("without the config", r, inRack(0, 0), byLeader)
		c.change(func() { c.enabled, c.inSync = true, []msg.NodeID{1} })
		check("out of sync", r, inRack(0, 0), byLeader)
		c.change(func() { c.inSync, c.cutOff = []msg.NodeID{1, 2}, true })
		check("cut off", r, inRack(0, 0), byLeader)
	})
}

func TestWaitAtFollowerEndsWithRecords(t *testing.T) {
	for name, change := range map[string]func(c *racks){
		"it gets them":      func(c *racks) { c.follower.append(1, 0) },
		"it leaves the ISR": func(c *racks) { c.change(func() { c.inSync = []msg.NodeID{1} }) },
		"it is cut off":     func(c *racks) { c.change(func() { c.cutOff = true }) },
		"its node stops":    func(c *racks) { c.nodes[2].Close() },
	} {
		t.Run(name, func(t *testing.T) {
			inRackB(t, func(t *testing.T, c *racks, r *Reader) {
				result, _ := begin(r, ann, inRack(2, time.Minute))
				if time.Sleep(10 * checkInterval); len(result) > 0 {
					t.Fatalf("got %s, want a wait at the follower", describe(<-result))
				}
				began, want := time.Now(), "2 [2] 3"
				if change(c); name == "its node stops" && r == c.nodes[2] {
					want = "BROKER_NOT_AVAILABLE"
				}
				if got := describe(<-result); got != want || time.Since(began) > checkInterval {
					t.Errorf("got %s after %v, want %s within %v", got, time.Since(began), want, checkInterval)
				}
			})
		})
	}
}

func TestWaitThatMovesToTheLeaderKeepsItsEnd(t *testing.T) {
	inRackB(t, func(t *testing.T, c *racks, r *Reader) {
		c.follower.append(1, 0)
		began := time.Now()
		result, _ := begin(r, ann, inRack(3, 10*time.Second))
		time.Sleep(4 * time.Second)
		c.change(func() { c.cutOff = true })
		if got := describe(<-result); got != "3 [] 3" || time.Since(began) != 10*time.Second {
			t.Errorf("got %s after %v, want no records after 10s", got, time.Since(began))
		}
	})
}

// The client's node may have become the leader, which reads without another check.
func TestDeniedWaitAtFollowerDoesNotMoveToTheLeader(t *testing.T) {
	inRackB(t, func(t *testing.T, c *racks, r *Reader) {
		result, _ := begin(r, ann, inRack(2, time.Minute))
		c.change(func() { c.promoted = r.o.Node })
		c.leader.change(func() { c.leader.leader = r.o.Node })
		r.o.Authority.Apply(imageWith(t, metadata.ConfigSet{Resource: "broker", Key: "authorizer.mode", Value: "on"}))
		if got, want := describe(<-result), "TOPIC_AUTHORIZATION_FAILED"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestCancelledWaitAtFollowerDoesNotMoveToTheLeader(t *testing.T) {
	inRackB(t, func(t *testing.T, _ *racks, r *Reader) {
		result, cancel := begin(r, ann, inRack(2, time.Minute))
		cancel()
		if got, want := describe(<-result), "REQUEST_TIMED_OUT"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}
