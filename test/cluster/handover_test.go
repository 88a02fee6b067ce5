package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/wal/record"
)

// maxAttempts is how often a test repeats a step that a stalled machine can spoil, because leases and leadership transfers
// time out. A defect spoils every attempt.
const maxAttempts = 5

// Nodes are drained one after the other while their partitions are written to. Slow disks keep records in flight at any
// time. A node that rejects a record must name the new leader, or else franz-go looks for it only after up to five
// seconds. The test of the same name in test/brokersim bounds how long records wait.
func TestLeadersMoveWithoutAPause(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Room(0))
	all := startWriters(t, c, "orders", 12)
	for i, n := range c.All() {
		n.SlowDisk(time.Duration(i+1) * 10 * time.Millisecond)
	}
	for _, n := range c.All() {
		var unnamed []string
		for range maxAttempts {
			awaitTransfers(t, fmt.Sprintf("node %d acknowledges records", n.ID), func() { n.post(t, "balance", nil) },
				func() bool { return all.ledBy(n.ID) })
			all.takeRejections()
			n.setService(t, n.ID, "drain")
			poll.Until(t, fmt.Sprintf("other nodes than %d acknowledge all records", n.ID), func() bool { return !all.ledBy(n.ID) })
			n.setService(t, n.ID, "undrain")
			n.awaitUndrained(t, n.ID, func() bool { return all.ledBy(n.ID) })
			if _, unnamed = all.takeRejections(); len(unnamed) == 0 {
				break
			}
			t.Logf("draining node %d: rejections without the new leader: %q", n.ID, unnamed)
		}
		if len(unnamed) > 0 {
			t.Fatalf("draining node %d: got rejections without the new leader in all of %d attempts, want none", n.ID, maxAttempts)
		}
	}
}

// writers produce one record after the other to each partition of a topic. They send their own requests, so that they see
// the rejections that a client library would retry.
type writers struct {
	topic string
	id    kadm.TopicID
	nodes msg.NodeID // the highest id

	mu sync.Mutex
	// ackedBy holds the node that acknowledged the last record, by partition.
	ackedBy []msg.NodeID
	// redirectedBy holds the node of each rejection that named another leader. unnamed describes the other rejections.
	redirectedBy []msg.NodeID
	unnamed      []string
}

// startWriters creates a topic with three replicas, and waits until each partition has acknowledged a record. The writers
// run until the test ends.
func startWriters(t *testing.T, c *Cluster, topic string, partitions int32) *writers {
	t.Helper()
	created, err := admin(t, c).CreateTopic(t.Context(), partitions, 3, nil, topic)
	if err != nil {
		t.Fatal(err)
	}
	w := &writers{topic: topic, id: created.ID, nodes: msg.NodeID(len(c.All())), ackedBy: make([]msg.NodeID, partitions)}
	var running sync.WaitGroup
	for p := range partitions {
		cl := admin(t, c).raw
		running.Go(func() { w.write(t.Context(), cl, p) })
	}
	t.Cleanup(running.Wait)
	poll.Until(t, "each partition acknowledges a record", func() bool { return !w.ledBy(0) })
	return w
}

// write follows the leaders that rejections name. Without one it tries the next node.
func (w *writers) write(ctx context.Context, cl *kgo.Client, partition int32) {
	for to := msg.NodeID(1); ctx.Err() == nil; {
		q := kmsg.NewPtrProduceRequest()
		q.Acks, q.TimeoutMillis = -1, 10_000
		q.Topics = []kmsg.ProduceRequestTopic{{Topic: w.topic, TopicID: w.id, Partitions: []kmsg.ProduceRequestTopicPartition{
			{Partition: partition, Records: record.Build([]record.Record{{Value: []byte("one")}}, time.Now())}}}}
		next := msg.NoNode
		if r, err := cl.Broker(int(to)).Request(ctx, q); err == nil {
			next = w.note(to, r.(*kmsg.ProduceResponse).Topics[0].Partitions[0])
		}
		if next == msg.NoNode {
			next = to%w.nodes + 1
			time.Sleep(10 * time.Millisecond)
		}
		to = next
	}
}

// note records a node's response, and returns the leader according to it, or NoNode.
func (w *writers) note(from msg.NodeID, p kmsg.ProduceResponseTopicPartition) msg.NodeID {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch named := p.CurrentLeader.LeaderID; {
	case p.ErrorCode == 0:
		w.ackedBy[p.Partition] = from
		return from
	case p.ErrorCode == kerr.NotLeaderForPartition.Code && named > 0 && named != from:
		w.redirectedBy = append(w.redirectedBy, from)
		return named
	default:
		w.unnamed = append(w.unnamed, fmt.Sprintf("node %d, partition %d: error %d, leader %d", from, p.Partition, p.ErrorCode, named))
		return msg.NoNode
	}
}

// ledBy reports whether a node has acknowledged the last record of any partition.
func (w *writers) ledBy(node msg.NodeID) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Contains(w.ackedBy, node)
}

// takeRejections returns the rejections since the last call.
func (w *writers) takeRejections() (redirectedBy []msg.NodeID, unnamed []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	redirectedBy, unnamed, w.redirectedBy, w.unnamed = w.redirectedBy, w.unnamed, nil, nil
	return redirectedBy, unnamed
}
