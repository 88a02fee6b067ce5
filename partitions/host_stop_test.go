package partitions

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/wal/record"
)

// slowTick is much longer than an election that needs no timeout.
const slowTick = 500 * time.Millisecond

// Three nodes that stop together, with thousands of idle partitions, would otherwise transfer each of them several times.
func TestIdleLeadershipsAreTransferredInTurn(t *testing.T) {
	a := newAudience(t, 3*idleTransfers)
	over := false
	transfers := &transfers{finish: func() { over = true }, idle: a.partitions}
	for range idleTransfers {
		transfers.next()
	}
	answer := func(of []*listener) {
		for _, l := range of {
			l.heard[0].(*msg.Transfer).Answer(nil)
		}
	}
	a.steps.Run()
	if got, want := a.informed(), idleTransfers; got != want {
		t.Errorf("%d leaderships are transferred at first, want %d", got, want)
	}
	answer(a.listeners[:idleTransfers])
	a.steps.Run()
	if got, want := a.informed(), 2*idleTransfers; got != want {
		t.Errorf("after the first answers %d are, want %d", got, want)
	}
	transfers.end()
	answer(a.listeners[idleTransfers : 2*idleTransfers])
	a.steps.Run()
	if got, want := a.informed(), 2*idleTransfers; got != want {
		t.Errorf("when the time is over %d are, want %d", got, want)
	}
	if !over {
		t.Error("the stop does not go on")
	}
}

func TestCleanStopTransfersLeadership(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.tick = slowTick
		c.up(1, 2, 3)
		c.fill(0, 1)
		c.awaitQuiet()
		old := c.leader()
		stopping := c.nodes[old]
		p, _ := stopping.host.Partition(clusterPartition)
		handed := make(chan struct{})
		began := time.Now()
		stopping.host.TransferLeaderships(func() { close(handed) })
		await(t, handed, "leadership to be handed over")
		if s := p.View().State(); s.Leader == msg.NoNode || s.Leader == old {
			t.Fatalf("got leader %d after the transfer, want another one than %d", s.Leader, old)
		}
		if took := time.Since(began); took >= transferTimeout {
			t.Fatalf("the transfer took %v, want less than %v", took, transferTimeout)
		}
		// The node that stops says so until it is gone.
		if a := appendTo(p, replicatest.Batch(-1, 0, 0, 1, 1)); !errors.Is(a.Err, kerr.NotLeaderForPartition) {
			t.Fatalf("it takes an append: %v", a.Err)
		}
		c.down(old)
		c.fill(1, 1)
	})
}

// The other members are down, so none can take over leadership.
func TestStopDoesNotWaitForAbsentMembers(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.up(1, 2, 3)
		c.fill(0, 1)
		c.awaitQuiet()
		old := c.leader()
		for id := range c.nodes {
			if id != old {
				c.down(id)
			}
		}
		began := time.Now()
		c.down(old)
		if took := time.Since(began); took > transferTimeout {
			t.Fatalf("the stop took %v, want at most %v", took, transferTimeout)
		}
	})
}

// The successor never responds.
func TestStopWaitsLongerForDistantSuccessors(t *testing.T) {
	for trip, want := range map[time.Duration]time.Duration{
		time.Millisecond: time.Second, 150 * time.Millisecond: 1450 * time.Millisecond,
	} {
		t.Run(trip.String(), func(t *testing.T) {
			inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
				c.tick, c.farthest = slowTick, trip
				c.up(1, 2, 3)
				c.fill(0, 1)
				stopping, over := c.nodes[c.leader()], make(chan struct{})
				c.tamperWith(func(_, _ msg.NodeID, _ peerlink.Kind, _ []byte) []byte { return nil })
				began := time.Now()
				stopping.host.TransferLeaderships(func() { close(over) })
				await(t, over, "the stop to continue")
				if got := time.Since(began); got != want {
					t.Errorf("got a wait of %v, want %v", got, want)
				}
				c.tamperWith(nil)
			})
		})
	}
}

// The leader's process ends, and its links break. The next leader is elected before a timeout could have elected it.
func TestBrokenLinkStartsElectionWithoutTicks(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.tick = slowTick
		c.up(1, 2, 3)
		c.fill(0, 1)
		c.awaitQuiet()
		old := c.leader()
		defer c.nodes[old].stop()
		began := time.Now()
		c.isolate(old)
		c.mu.Lock()
		delete(c.nodes, old)
		c.mu.Unlock()
		c.fill(1, 1)
		if took := time.Since(began); took >= slowTick {
			t.Errorf("the next append took %v, want less than a tick of %v", took, slowTick)
		}
	})
}

// brokenStore opens nothing any more.
type brokenStore struct{ *faultyStore }

func (s brokenStore) Open(string) (Log, error) { return nil, errors.New("i/o error") }

// A partition that fails again and again has no requests in flight. The clock stands still while the host closes, so it
// must not wait for a restart or a timeout.
func TestStopDoesNotWaitForFailingPartition(t *testing.T) {
	virtual := clock.NewVirtual(time.Unix(1_000_000, 0))
	n, store := startFaultyNodeWithClock(t, virtual)
	n.host.store = brokenStore{store}
	if err := n.host.Start(replica.Spec{ID: replicatest.Partition, Topic: "t", Self: 1, Voters: []replica.Voter{{Node: 1, RaftID: 1}},
		TopicConfig: replicatest.TopicConfig()}); err != nil {
		t.Fatal(err)
	}
	for n.sys.Stats().Restarts < 3 {
		virtual.Advance(10 * time.Millisecond)
		time.Sleep(time.Millisecond)
	}
	closed := make(chan struct{})
	n.host.Close(func() { close(closed) })
	await(t, closed, "the host to close")
}

// A partition that fails while it answers its in-flight requests counts as finished.
func TestStopDoesNotWaitForPartitionThatFailsWhileFinishing(t *testing.T) {
	n, store := startFaultyNode(t)
	p := n.lead(0)
	store.set(func() { store.stuck = true })
	inFlight := reply{make(chan *msg.Append, 1)}
	a := &msg.Append{Batches: []record.Batch{replicatest.Batch(-1, 0, 0, 1, 1)}, Acks: -1, LeaderEpoch: -1, Sink: inFlight}
	if err := p.Post(a); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "a pending write", func() (held bool) { store.set(func() { held = len(store.log.Pending) > 0 }); return held })
	closed := make(chan struct{})
	n.host.Close(func() { close(closed) })
	if a := appendTo(p, replicatest.Batch(-1, 0, 0, 1, 1)); !errors.Is(a.Err, kerr.NotLeaderForPartition) {
		t.Fatalf("it takes an append: %v", a.Err)
	}
	store.set(func() {
		store.stuck = false
		for _, s := range store.log.Pending {
			s.Done(errors.New("i/o error"))
		}
		store.log.Pending = nil
	})
	if a := <-inFlight.c; !errors.Is(a.Err, kerr.KafkaStorageError) {
		t.Errorf("what was in flight was answered %v", a.Err)
	}
	await(t, closed, "the host to close")
}

// postWithAcksOne posts an append, and returns the channel on which it is answered.
func postWithAcksOne(t *testing.T, h *Host) chan *msg.Append {
	t.Helper()
	r := reply{make(chan *msg.Append, 1)}
	p, _ := h.Partition(clusterPartition)
	a := &msg.Append{Batches: []record.Batch{replicatest.Batch(-1, 0, 0, 1, 1)}, Acks: 1, LeaderEpoch: -1, Sink: r}
	if err := p.Post(a); err != nil {
		t.Fatal(err)
	}
	return r.c
}

// closeFollowers closes the other replicas, as nodes do that stop at the same time. Their links stay up.
func (c *cluster) closeFollowers(leader msg.NodeID) {
	for id, n := range c.nodes {
		if id != leader {
			closed := make(chan struct{})
			n.host.Close(func() { close(closed) })
			await(c.t, closed, "a follower to close")
		}
	}
}

func TestStoppingLeaderAcknowledgesOnlyWhatAMajorityHas(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.tick, c.config.MinInsyncReplicas = msg.Tick, 3
		c.up(1, 2, 3)
		c.fill(0, 1)
		c.awaitQuiet()
		leader := c.leader()
		host := c.nodes[leader].host
		host.BeginStop()
		c.down(c.follower())
		time.Sleep(2 * msg.InSyncLag)
		if a := <-postWithAcksOne(t, host); a.Err != nil {
			t.Fatalf("got %v with a majority below min.insync.replicas, want an acknowledgement", a.Err)
		}
		c.closeFollowers(leader)
		if a := <-postWithAcksOne(t, host); a.Err == nil {
			t.Error("got an acknowledgement for a record that no follower has, want an error")
		}
	})
}

func TestCloseGivesUpOnFollowersThatHaveClosed(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.tick = msg.Tick
		c.up(1, 2, 3)
		c.fill(0, 1)
		c.awaitQuiet()
		leader := c.leader()
		host := c.nodes[leader].host
		c.down(c.follower()) // so the leader does not resign in favour of the others
		c.closeFollowers(leader)
		<-postWithAcksOne(t, host)
		began, closed := time.Now(), make(chan struct{})
		host.Close(func() { close(closed) })
		<-closed
		if got, want := time.Since(began), transferTimeout+commitTimeout; got > want {
			t.Errorf("closing took %v, want at most %v", got, want)
		}
	})
}

func TestCloseWaitsForAFollowerThatMakesProgress(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.tick = msg.Tick
		c.up(1, 2, 3)
		c.fill(0, 1)
		c.awaitQuiet()
		leader := c.leader()
		c.down(c.follower())
		const batches, perBatch = 12, 2 * time.Second
		slowLink := make(chan func(), batches)
		c.tamperWith(func(from, to msg.NodeID, k peerlink.Kind, p []byte) []byte {
			if len(p) < batchRecords {
				return p
			}
			select {
			case slowLink <- func() { c.nodes[to].handlers[k](from, p) }:
			default:
			}
			return nil
		})
		p, _ := c.nodes[leader].host.Partition(clusterPartition)
		for i := range batches {
			r := reply{make(chan *msg.Append, 1)}
			a := &msg.Append{Batches: []record.Batch{slices.Clone(nthBatch(1 + i))}, Acks: 1, LeaderEpoch: -1, Sink: r}
			if err := p.Post(a); err != nil || (<-r.c).Err != nil {
				t.Fatalf("got %v and %v, want an acknowledgement", err, a.Err)
			}
		}
		closed := make(chan struct{})
		c.nodes[leader].host.Close(func() { close(closed) })
		for delivered := 0; ; delivered++ {
			select {
			case <-time.After(perBatch):
				(<-slowLink)()
			case <-closed:
				if delivered != batches {
					t.Errorf("got %d batches at the follower when the leader had closed, want %d", delivered, batches)
				}
				return
			}
		}
	})
}
