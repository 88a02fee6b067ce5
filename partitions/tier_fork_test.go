package partitions

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal/record"
)

func (c *cluster) leadFork(q *msg.ForkPartition) msg.Partition {
	c.t.Helper()
	spec := replica.Spec{ID: q.Fork, Topic: "fork", Self: 90, Voters: []replica.Voter{{Node: 1, RaftID: 90}},
		Beginning: msg.Beginning{Last: q.Last, End: q.Point.End}, TopicConfig: c.config}
	if err := c.nodes[1].host.Start(spec); err != nil {
		c.t.Fatal(err)
	}
	p, _ := c.nodes[1].host.Partition(q.Fork)
	c.eventually("the fork to be led", func() bool { return p.View().State().Role == msg.Leader })
	return p
}

// The points lie inside an uploaded batch, inside transactions, at the remote end, and beyond it.
func TestForksShareObjectsAtAnyOffset(t *testing.T) {
	withBucket(t, 1, func(t *testing.T, c *cluster, b *faultyBucket) {
		c.config.SegmentTime = time.Second
		c.up(1)
		p := c.partition(c.leader())
		c.nodes[1].host.o.Transactions = func(q *msg.AddToTransaction) { q.Answer(nil) }
		write := func(p msg.Partition, a *msg.Append) int64 {
			if a = send(p, a); a.Err != nil {
				t.Fatal(a.Err)
			}
			return a.Base
		}
		pair := func() *msg.Append { return &msg.Append{Batches: []record.Batch{replicatest.Batch(-1, 0, 0, 2, 1)}} }
		write(p, pair())
		write(p, transactional(7, 0, 0))
		write(p, transactional(8, 0, 0))
		endTransaction(t, p, msg.Marker{ProducerID: 7, Epoch: 1, Version: msg.TransactionV2, CoordinatorEpoch: 1, Commit: true})
		write(p, pair())
		time.Sleep(2 * time.Second)
		if got := b.puts.Load(); got > 0 {
			t.Errorf("got %d PUTs while a transaction is open, want none", got)
		}
		endTransaction(t, p, msg.Marker{ProducerID: 8, Epoch: 1, Version: msg.TransactionV2, CoordinatorEpoch: 1})
		c.eventually("the files to be dropped", func() bool { return c.tier(1).LocalStart == 8 })
		write(p, pair())

		want := [][]int64{nil, {0}, {0, 1}, {0, 1}, {0, 1}, {0, 1, 2}, {0, 1, 2, 5}, {0, 1, 2, 5, 6}, {0, 1, 2, 5, 6}, {0, 1, 2, 5, 6, 8}}
		var forks []*msg.ForkPartition
		for end := range want {
			q, err := forkPartition(t, p, msg.TopicPartition{Topic: msg.TopicID{77}, Partition: int32(end)}, int64(end))
			if err != nil {
				t.Fatalf("fork at %d: %v", end, err)
			}
			fork := c.leadFork(q)
			own := write(fork, pair())
			forks, want[end] = append(forks, q), append(want[end], own, own+1)
			if got := committed(t, fork.View()); !slices.Equal(got, want[end]) {
				t.Errorf("fork at %d: got %v, want %v", end, got, want[end])
			}
		}
		time.Sleep(3 * time.Second)
		c.kill(1)
		c.up(1)
		for end, q := range forks {
			v := c.leadFork(q).View()
			if got, s := committed(t, v), v.State(); !slices.Equal(got, want[end]) || s.LocalStart() != s.HighWatermark {
				t.Errorf("fork at %d, uploaded: got %v and local start %d, want %v and %d", end, got, s.LocalStart(), want[end],
					s.HighWatermark)
			}
		}
	})
}

func TestForkCommitsATransactionInObjects(t *testing.T) {
	withBucket(t, 1, func(t *testing.T, c *cluster, _ *faultyBucket) {
		c.config.SegmentTime = time.Second
		c.up(1)
		p := c.partition(c.leader())
		c.nodes[1].host.o.Transactions = func(q *msg.AddToTransaction) { q.Answer(nil) }
		if a := send(p, transactional(7, 0, 0)); a.Err != nil {
			t.Fatal(a.Err)
		}
		endTransaction(t, p, msg.Marker{ProducerID: 7, Epoch: 1, Version: msg.TransactionV2, CoordinatorEpoch: 1, Commit: true})
		c.eventually("the files to be dropped", func() bool { return c.tier(1).LocalStart == 2 })
		answered := make(chan error, 1)
		q := &msg.ForkPartition{Fork: msg.TopicPartition{Topic: msg.TopicID{77}}, End: 1,
			Chosen: &msg.ForkPoint{Open: []msg.OpenTransaction{{ProducerID: 7, Commit: &msg.Commit{Epoch: 1}}}}}
		q.Done = func(err error) { answered <- err }
		if err := p.Post(q); err != nil {
			t.Fatal(err)
		}
		if err := <-answered; err != nil {
			t.Fatal(err)
		}
		v := c.leadFork(q).View()
		if got := committed(t, v); !slices.Equal(got, []int64{0}) || v.State().LastStable != 2 {
			t.Errorf("got %v and last stable offset %d, want [0] and 2", got, v.State().LastStable)
		}
	})
}
