package brokersim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/wal/record"
)

// These tests bound how long producers wait. test/cluster injects the same faults into real nodes, and only logs the times.

func TestWritesResumeSoonAfterFailover(t *testing.T) {
	long.Test(t)
	for _, tt := range []struct {
		name          string
		end           func(c *Cluster, id int)
		median, worst time.Duration
	}{
		{"killed", (*Cluster).Kill, 150 * time.Millisecond, 500 * time.Millisecond},
		{"stopped", transferAndExit, 100 * time.Millisecond, 500 * time.Millisecond},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var gaps []time.Duration
			for seed := range uint64(5) {
				c := New(t, Seed(seed), Nodes(3))
				all := startWriters(c, 1, "2", writerOptions{pause: 5 * time.Millisecond, backoff: 20 * time.Millisecond})
				tt.end(c, c.Leader(gapTopic, 0))
				c.Run(3 * time.Second)
				gaps = append(gaps, all.longestGap())
				c.Check()
				c.Close()
			}
			slices.Sort(gaps)
			t.Logf("gaps between acknowledgements: %v", gaps)
			if median, worst := gaps[len(gaps)/2], gaps[len(gaps)-1]; median > tt.median || worst > tt.worst {
				t.Errorf("got a median gap of %v and a worst of %v, want at most %v and %v", median, worst, tt.median, tt.worst)
			}
		})
	}
}

// transferAndExit ends a node's process after it has transferred its leaderships, as a clean stop does.
func transferAndExit(c *Cluster, id int) {
	n, transferred := c.node(id), false
	n.life.do(func() { n.inside.Host().TransferLeaderships(func() { transferred = true }) })
	for !transferred && c.broken == nil {
		c.Run(time.Millisecond)
	}
	c.Kill(id)
}

// Slow disks keep records in flight at any time. Like franz-go, the writers request metadata only after five seconds if a
// node rejects a record without naming the new leader.
func TestLeadersMoveWithoutAPause(t *testing.T) {
	long.Test(t)
	const partitions, limit = 6, time.Second
	for seed := range uint64(2) {
		c := New(t, Seed(seed), Nodes(3))
		all := startWriters(c, partitions, "2", writerOptions{pause: 5 * time.Millisecond, backoff: 5 * time.Second})
		for id := 1; id <= 3; id++ {
			c.SlowDisk(id, time.Duration(id)*10*time.Millisecond)
		}
		for id := 1; id <= 3; id++ {
			for _, change := range []msg.NodeChange{msg.DrainNode, msg.UndrainNode} {
				c.ask(&msg.ChangeNode{Node: msg.NodeID(id), Change: change}, func(err error) {
					if err != nil {
						t.Errorf("seed %d: changing node %d: %v", seed, id, err)
					}
				})
				c.Run(1500 * time.Millisecond)
				led := slices.ContainsFunc(all, func(w *writer) bool { return c.Leader(gapTopic, int(w.to.Partition)) == id })
				if want := change == msg.UndrainNode; led != want {
					t.Errorf("seed %d: node %d leads partitions: got %v, want %v", seed, id, led, want)
				}
			}
		}
		if got := all.longestGap(); got > limit {
			t.Errorf("seed %d: a partition acknowledged nothing for %v, want at most %v", seed, got, limit)
		}
		c.Check()
		c.Close()
	}
}

// All nodes run, and every client reaches them. Each partition keeps a majority of replicas that reach each other.
func TestWritesContinueWhileLinksAreBroken(t *testing.T) {
	long.Test(t)
	// limit covers a second until a silent link is closed, and an election. The controller fences a node only after six
	// seconds, so a partition that depends on that fails the test.
	const limit, maxLeaderChanges = 5 * time.Second, 2
	for _, tt := range []struct {
		name  string
		nodes int
		// split means that some nodes can't reach each other, not even through a third one.
		split bool
		// cut breaks links. ids are the cluster's nodes, the leader of the metadata log first.
		cut func(c *Cluster, ids []int)
	}{
		{"one link", 3, false, func(c *Cluster, n []int) { c.Cut(n[0], n[1]) }},
		{"one direction, from the metadata leader", 3, false, func(c *Cluster, n []int) { c.CutOneWay(n[0], n[1]) }},
		{"one direction, to the metadata leader", 3, false, func(c *Cluster, n []int) { c.CutOneWay(n[1], n[0]) }},
		{"a link that flaps", 3, false, func(c *Cluster, n []int) {
			for range 7 {
				c.Cut(n[0], n[1])
				c.Run(1500 * time.Millisecond)
				c.Heal()
				c.Run(500 * time.Millisecond)
			}
		}},
		{"a split with a bridge", 5, false, func(c *Cluster, n []int) { cutBetween(c, n[:2], n[3:]) }},
		{"a split", 5, true, func(c *Cluster, n []int) { cutBetween(c, n[:2], n[2:]) }},
	} {
		for seed := range uint64(2) {
			t.Run(fmt.Sprint(tt.name, "/", seed), func(t *testing.T) {
				c := New(t, Seed(seed), Nodes(tt.nodes))
				minInSync := "3"
				if tt.split {
					minInSync = "2"
				}
				all := startWriters(c, 2*tt.nodes, minInSync,
					writerOptions{pause: 200 * time.Millisecond, backoff: 50 * time.Millisecond, reconnect: true})
				before, end := all.epochs(c), c.Now()+20*time.Second
				tt.cut(c, metadataLeaderFirst(c))
				c.Run(end - c.Now())
				if got := all.longestGap(); got > limit {
					t.Errorf("a partition acknowledged nothing for %v, want at most %v", got, limit)
				}
				topic, _ := c.node(1).inside.Image().Topic(gapTopic)
				for p, epoch := range all.epochs(c) {
					if c.Leader(gapTopic, p) == int(topic.Partitions[p].Replicas[0].Node) {
						epoch-- // its return to the preferred leader is no election
					}
					if got := epoch - before[p]; got > maxLeaderChanges && !tt.split {
						t.Errorf("partition %d changed its leader %d times, want at most %d", p, got, maxLeaderChanges)
					}
				}
				c.Check()
			})
		}
	}
}

func cutBetween(c *Cluster, one, other []int) {
	for _, a := range one {
		for _, b := range other {
			c.Cut(a, b)
		}
	}
}

func metadataLeaderFirst(c *Cluster) []int {
	ids := []int{c.Leader(msg.MetadataTopic, 0)}
	for id := 1; id <= len(c.nodes); id++ {
		if id != ids[0] {
			ids = append(ids, id)
		}
	}
	return ids
}

const gapTopic = "pulse"

type writerOptions struct {
	pause time.Duration // after an acknowledgement
	// backoff is the delay of a metadata request after a failure that names no other leader.
	backoff time.Duration
	// reconnect has a writer forget its metadata after each record, and bootstrap from the next node.
	reconnect bool
}

// writer produces one record after the other to a partition. Unlike a producer, it learns of leaders only through Kafka's
// protocol.
type writer struct {
	writerOptions
	cluster *Cluster
	to      msg.TopicPartition
	lines   map[msg.NodeID]*asker
	brokers []msg.NodeID // of the last metadata response
	turn    int          // selects the broker to ask next
	records int          // acknowledged so far
	// acked is the time of the last acknowledgement, gap the longest time between two.
	acked, gap time.Duration
}

type writers []*writer

// startWriters creates gapTopic and starts a writer for each partition. Gaps count from its return.
func startWriters(c *Cluster, partitions int, minInSync string, o writerOptions) writers {
	c.createTopic(gapTopic, partitions, 3, map[string]string{"min.insync.replicas": minInSync})
	return startWriting(c, o)
}

// startWriting is startWriters for a gapTopic that has just been created.
func startWriting(c *Cluster, o writerOptions) (all writers) {
	c.Run(2 * time.Second)
	for _, to := range c.topics[len(c.topics)-1].partitions {
		w := &writer{writerOptions: o, cluster: c, to: to, lines: map[msg.NodeID]*asker{}}
		all = append(all, w)
		w.bootstrap()
	}
	c.Run(time.Second)
	for _, w := range all {
		w.gap = 0
	}
	return all
}

// longestGap returns the longest time for which a partition acknowledged nothing.
func (all writers) longestGap() (longest time.Duration) {
	for _, w := range all {
		longest = max(longest, w.gap, w.cluster.Now()-w.acked)
	}
	return longest
}

func (all writers) epochs(c *Cluster) (epochs []int) {
	for _, w := range all {
		epochs = append(epochs, c.LeaderEpoch(gapTopic, int(w.to.Partition)))
	}
	return epochs
}

// request sends a request to a node. done gets nil if there is no response.
func (w *writer) request(to msg.NodeID, q kmsg.Request, done func(kmsg.Response)) {
	if w.cluster.clients.quiet {
		return
	}
	if line := w.lines[to]; line == nil || line.wire.closed {
		line, err := w.cluster.asker(w.cluster.node(int(to)), "writer")
		if err != nil {
			done(nil)
			return
		}
		w.lines[to] = line
	}
	w.lines[to].ask(q, done)
}

func (w *writer) bootstrap() {
	w.brokers = []msg.NodeID{msg.NodeID((int(w.to.Partition)+w.records)%len(w.cluster.nodes) + 1)}
	w.findLeader()
}

func (w *writer) findLeader() {
	q := kmsg.NewPtrMetadataRequest()
	q.Version, q.Topics = 12, []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr(gapTopic)}}
	w.turn++
	w.request(w.brokers[w.turn%len(w.brokers)], q, func(r kmsg.Response) {
		if r == nil {
			w.backOff()
			return
		}
		metadata := r.(*kmsg.MetadataResponse)
		w.brokers = nil
		for _, b := range metadata.Brokers {
			w.brokers = append(w.brokers, b.NodeID)
		}
		if leader := metadata.Topics[0].Partitions[w.to.Partition].Leader; slices.Contains(w.brokers, leader) {
			w.produce(leader)
		} else {
			w.backOff()
		}
	})
}

func (w *writer) backOff() { w.cluster.clients.in(w.backoff, w.findLeader) }

func (w *writer) produce(leader msg.NodeID) {
	c := w.cluster
	q := kmsg.NewPtrProduceRequest()
	q.Version, q.Acks, q.TimeoutMillis = produceVersion, -1, 10_000
	batch := record.Build([]record.Record{{Timestamp: c.clock.Now().UnixMilli(), Value: []byte("beat")}}, c.clock.Now())
	q.Topics = []kmsg.ProduceRequestTopic{{TopicID: w.to.Topic,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: w.to.Partition, Records: batch}}}}
	w.request(leader, q, func(r kmsg.Response) {
		if r == nil {
			w.backOff()
			return
		}
		p := r.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		switch named := p.CurrentLeader.LeaderID; {
		case p.ErrorCode == 0:
			w.acknowledged(leader)
		case p.ErrorCode == kerr.NotLeaderForPartition.Code && named > 0 && named != leader:
			w.produce(named)
		default:
			w.backOff()
		}
	})
}

func (w *writer) acknowledged(by msg.NodeID) {
	c := w.cluster
	w.gap, w.acked = max(w.gap, c.Now()-w.acked), c.Now()
	w.records++
	if w.reconnect {
		c.clients.in(w.pause, w.bootstrap)
	} else {
		c.clients.in(w.pause, func() { w.produce(by) })
	}
}
