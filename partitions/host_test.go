package partitions

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/leaders"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// node is a host over real actors and a real log.
type node struct {
	watch *leaders.Watch
	t     testing.TB
	dir   string
	sys   *actors.System
	store *wal.Store
	host  *Host
}

func startNode(t testing.TB, dir string) *node {
	t.Helper()
	store, err := wal.OpenStore(wal.Options{Dir: dir, Log: zerolog.Nop(), Fatal: func(err error) { t.Error(err) }})
	if err != nil {
		t.Fatal(err)
	}
	sys := actors.NewSystem(actors.Options{Node: 1, Log: zerolog.Nop()})
	n := &node{t: t, dir: dir, sys: sys, store: store, watch: leaders.NewWatch(clock.System())}
	n.host = NewHost(HostOptions{System: sys, Store: store, Node: 1, Log: zerolog.Nop(), LeadershipChanged: n.leadershipChanged})
	return n
}

// stop is a clean stop.
func (n *node) stop() {
	n.t.Helper()
	done := make(chan struct{})
	n.host.Close(func() { close(done) })
	await(n.t, done, "the partitions to stop")
	if err := n.sys.Shutdown(10 * time.Second); err != nil {
		n.t.Fatal(err)
	}
	if err := n.store.Close(); err != nil {
		n.t.Fatal(err)
	}
}

func await(t testing.TB, done <-chan struct{}, what string) {
	t.Helper()
	select {
	case <-done:
	case <-time.After(20 * time.Second):
		t.Fatalf("waited too long for %s", what)
	}
}

func (n *node) leadershipChanged(id msg.TopicPartition, _ *msg.State) { n.watch.Changed(id) }

// awaitLeader waits until a partition has a leader, in an epoch after the given one.
func (n *node) awaitLeader(id msg.TopicPartition, after int32) {
	n.t.Helper()
	led := make(chan struct{})
	n.watch.Await([]msg.TopicPartition{id}, time.Now().Add(time.Hour), func(id msg.TopicPartition) bool {
		p, here := n.host.Partition(id)
		return here && p.View().State().Leader != msg.NoNode && p.View().State().Epoch > after
	}, func() { close(led) })
	await(n.t, led, "a leader")
}

// lead starts partition i and waits until it is led.
func (n *node) lead(i int32) msg.Partition {
	n.t.Helper()
	id := msg.TopicPartition{Topic: msg.TopicID{9}, Partition: i}
	spec := replica.Spec{ID: id, Topic: "t", Self: 7, Voters: []replica.Voter{{Node: 1, RaftID: 7}}, TopicConfig: replicatest.TopicConfig()}
	if err := n.host.Start(spec); err != nil {
		n.t.Fatal(err)
	}
	n.awaitLeader(id, 0)
	p, ok := n.host.Partition(id)
	if !ok || p.View().State().Role != msg.Leader {
		n.t.Fatalf("partition %d: %v, %+v", i, ok, p.View().State())
	}
	return p
}

type reply struct{ c chan *msg.Append }

func (r reply) Appended(a *msg.Append) { r.c <- a }

// appendTo appends one batch and waits for its answer.
func appendTo(p msg.Partition, b record.Batch) *msg.Append {
	return send(p, &msg.Append{Batches: []record.Batch{b}})
}

// send sends an append with acks=all, and returns it when it is answered.
func send(p msg.Partition, a *msg.Append) *msg.Append {
	r := reply{make(chan *msg.Append, 1)}
	a.Acks, a.LeaderEpoch, a.Sink = -1, -1, r
	if err := p.Post(a); err != nil {
		a.Err = err
		return a
	}
	return <-r.c
}

// A consumer that seeks behind such a record must wait for it, and not be reset by OFFSET_OUT_OF_RANGE.
func TestOffsetsAcknowledgedByLeaderAloneAreInRange(t *testing.T) {
	n, store := startFaultyNode(t)
	p := n.lead(0)
	store.set(func() { store.stuck = true })
	defer store.set(func() {
		store.stuck = false
		for _, s := range store.log.Pending {
			s.Done(nil)
		}
		store.log.Pending = nil
	})
	r := reply{make(chan *msg.Append, 1)}
	q := &msg.Append{Batches: []record.Batch{replicatest.Batch(-1, 0, 0, 1, 1)}, Acks: 1, LeaderEpoch: -1, Sink: r}
	if err := p.Post(q); err != nil {
		t.Fatal(err)
	}
	if a, s := <-r.c, p.View().State(); a.Err != nil || !s.InRange(a.Base+1) || s.HighWatermark != 0 {
		t.Errorf("got error %v, high watermark %d and log end %d, want none, 0 and %d", a.Err, s.HighWatermark, s.LogEnd, a.Base+1)
	}
}

func TestProducersSurviveRestart(t *testing.T) {
	dir := t.TempDir()
	n := startNode(t, dir)
	p := n.lead(0)
	const producers, each = 8, 125
	var wg sync.WaitGroup
	var mu sync.Mutex
	at := map[int64]string{}
	for pid := range int64(producers) {
		wg.Go(func() {
			for seq := range int32(each) {
				a := appendTo(p, replicatest.Batch(pid, 0, seq, 1, 1))
				if a.Err != nil {
					t.Errorf("producer %d, sequence %d: %v", pid, seq, a.Err)
					return
				}
				if hw := p.View().State().HighWatermark; hw <= a.Base {
					t.Errorf("offset %d is answered, and the high watermark shown is %d", a.Base, hw)
				}
				mu.Lock()
				at[a.Base] = fmt.Sprintf("%d/0/%d", pid, seq)
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	if len(at) != producers*each {
		t.Fatalf("%d offsets were answered, want %d", len(at), producers*each)
	}
	verify := func(v msg.View) {
		t.Helper()
		if got := readAll(t, v); len(got) != len(at) {
			t.Fatalf("read %d records, want %d", len(got), len(at))
		} else {
			for offset, value := range got {
				if at[int64(offset)] != value {
					t.Fatalf("offset %d holds %s, %s was acknowledged there", offset, value, at[int64(offset)])
				}
			}
		}
		for _, s := range producersOf(t, v) {
			if s.LastSequence != each-1 {
				t.Fatalf("producer %d is known up to sequence %d", s.ProducerID, s.LastSequence)
			}
		}
	}
	verify(p.View())
	n.stop()
	if err := p.Post(&msg.Retain{}); !errors.Is(err, msg.ErrStopped) {
		t.Fatalf("a stopped partition takes messages: %v", err)
	}

	n = startNode(t, dir)
	defer n.stop()
	p = n.lead(0)
	verify(p.View())
	if e := p.View().State().Epoch; e != 2 {
		t.Fatalf("leader epoch %d after the restart, want 2", e)
	}
	if a := appendTo(p, replicatest.Batch(3, 0, each-1, 1, 1)); a.Err != nil || at[a.Base] != fmt.Sprintf("3/0/%d", each-1) {
		t.Fatalf("a repeated batch was answered %d, %v", a.Base, a.Err)
	}
}

// readAll reads a partition record by record, a few hundred bytes at a time.
func readAll(t *testing.T, v msg.View) []string {
	t.Helper()
	var out []string
	for offset := v.State().LogStart; ; {
		res, err := v.Read(msg.ReadRequest{Offset: offset, MaxBytes: 300, AtLeastOne: true})
		if err != nil {
			t.Fatal(err)
		}
		if res.Bytes == 0 {
			return out
		}
		var all []byte
		for _, c := range res.Chunks {
			all = append(all, c...)
		}
		res.Release()
		for len(all) > 0 {
			b, rest, err := record.Next(all)
			if err != nil {
				t.Fatal(err)
			}
			for r, err := range b.Records() {
				if err != nil || r.Offset != int64(len(out)) {
					t.Fatalf("record %d has offset %d, %v", len(out), r.Offset, err)
				}
				out = append(out, string(r.Value))
			}
			offset, all = b.LastOffset()+1, rest
		}
	}
}

// wakeWaiter is a waiter.
type wakeWaiter struct{ woken chan struct{} }

func (s *wakeWaiter) Wake() {
	select {
	case s.woken <- struct{}{}:
	default:
	}
}
func (s *wakeWaiter) Expired() bool { return false }

func TestWaitEndsWithRecordsOrNewLeader(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	p := n.lead(0)
	s := &wakeWaiter{make(chan struct{}, 1)}
	_ = p.Post(&msg.Wait{Offset: 0, Epoch: p.View().State().Epoch, Waiter: s})
	if a := appendTo(p, replicatest.Batch(-1, 0, 0, 1, 1)); a.Err != nil {
		t.Fatal(a.Err)
	}
	await(t, s.woken, "a reader to be woken by an append")
	_ = p.Post(&msg.Wait{Offset: 0, Epoch: 1, Waiter: s})
	await(t, s.woken, "a reader to be woken at once")
	_ = p.Post(&msg.Wait{Offset: 1, Epoch: 0, Waiter: s})
	await(t, s.woken, "a reader of another epoch to be woken")
	_ = p.Post(&msg.Wait{Offset: 1, Epoch: 1, Waiter: s})
	deleted := make(chan struct{})
	_ = p.Post(&msg.DeleteRecords{Offset: -1, Done: func(low int64, err error) {
		if low != 1 || err != nil || p.View().State().LogStart != 1 {
			t.Errorf("log start %d (%d in the view), %v", low, p.View().State().LogStart, err)
		}
		close(deleted)
	}})
	await(t, deleted, "records to be deleted")
	await(t, s.woken, "a reader to be woken by a new log start")
	_ = p.Post(&msg.Wait{Offset: 1, Epoch: 1, Waiter: s})
	n.host.Stop(n.host.All()[0], nil)
	await(t, s.woken, "a reader to be woken by a stop")
}

func TestClosedHostStartsNoPartition(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	closed := make(chan struct{})
	n.host.Close(func() { close(closed) })
	await(t, closed, "an empty host to close")
	if err := n.host.Start(replica.Spec{ID: replicatest.Partition, Self: 1}); err == nil {
		t.Fatal("a partition was started on a node that stops")
	}
}

func TestDeleteRemovesPartitionAndLog(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	p := n.lead(3)
	id := n.host.All()[0]
	if a := appendTo(p, replicatest.Batch(-1, 0, 0, 1, 1)); a.Err != nil {
		t.Fatal(a.Err)
	}
	if err := n.host.Start(replica.Spec{ID: id, Topic: "t", Self: 7, TopicConfig: replicatest.TopicConfig()}); err == nil {
		t.Fatal("a partition was started twice")
	}
	gone, deleted := make(chan struct{}), make(chan struct{})
	n.host.Delete(id, func() { close(deleted) })
	n.host.Stop(id, func() { close(gone) })
	await(t, gone, "a second stop")
	await(t, deleted, "the partition to be deleted")
	if err := n.sys.Shutdown(10 * time.Second); err != nil {
		t.Fatal(err)
	}
	if logs, err := n.store.Logs(); err != nil || len(logs) != 0 {
		t.Fatalf("logs left: %v, %v", logs, err)
	}
	if _, err := p.View().Read(msg.ReadRequest{}); !errors.Is(err, kerr.NotLeaderForPartition) {
		t.Fatalf("reading a deleted partition: %v", err)
	}
}

// Start fails while the partition's previous replica is being deleted, and succeeds afterwards.
func TestPartitionStartsAgainOnlyAfterDeletion(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	p := n.lead(3)
	if a := appendTo(p, replicatest.Batch(-1, 0, 0, 1, 1)); a.Err != nil {
		t.Fatal(a.Err)
	}
	id := n.host.All()[0]
	hold, gone := make(chan struct{}), make(chan struct{})
	// The actor is busy for as long as the test wants.
	if err := p.Post(&msg.DescribePartition{Completion: msg.Completion{Done: func(error) { <-hold }}}); err != nil {
		t.Fatal(err)
	}
	n.host.Delete(id, func() { close(gone) })
	again := replica.Spec{
		ID:          id,
		Topic:       "t",
		Self:        8,
		Voters:      []replica.Voter{{Node: 1, RaftID: 8}},
		TopicConfig: replicatest.TopicConfig(),
	}
	if err := n.host.Start(again); !errors.Is(err, ErrDeleting) {
		t.Errorf("started while it leaves: %v", err)
	}
	close(hold)
	await(t, gone, "the partition to be deleted")
	if err := n.host.Start(again); err != nil {
		t.Fatal(err)
	}
	n.awaitLeader(id, 0)
	if back, _ := n.host.Partition(id); back.View().State().HighWatermark != 0 {
		t.Errorf("it came back with the log of the replica before it: %+v", back.View().State())
	}
}

func TestDescribePartitionListsReplicas(t *testing.T) {
	n := startNode(t, t.TempDir())
	p := n.lead(0)
	if a := appendTo(p, replicatest.Batch(1, 0, 0, 3, 1)); a.Err != nil {
		t.Fatal(a.Err)
	}
	answered := make(chan error, 1)
	q := &msg.DescribePartition{Completion: msg.Completion{Done: func(err error) { answered <- err }}}
	if err := p.Post(q); err != nil {
		t.Fatal(err)
	}
	if err := <-answered; err != nil || q.LogEnd != 3 || q.HighWatermark != 3 || q.Epoch < 1 || len(q.Members) != 1 ||
		q.Members[0].RaftID != 7 || q.Members[0].LogEnd != 3 {
		t.Errorf("%v, %+v", err, q)
	}
}

// A leader may be elected again before its announcement arrives. Its epoch is that of the replica here.
func TestLeadershipHasLatestEpoch(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.up(1, 2, 3)
		c.fill(0, 1)
		led := c.leader()
		h := c.nodes[led%3+1].host
		p, _ := h.Partition(clusterPartition)
		c.eventually("the leader is known", func() bool { return p.View().State().Leader == led })
		h.o.RemoteLeadership = func(msg.TopicPartition) (msg.Leadership, bool) {
			return msg.Leadership{Leader: led, InSync: []msg.NodeID{led}}, true
		}
		got, ok := h.Leadership(clusterPartition)
		if s := p.View().State(); !ok || got.Leader != led || got.Epoch != s.Epoch || got.Epoch == 0 || len(got.InSync) != 1 {
			t.Errorf("got %+v, and the replica knows leader %d of epoch %d", got, s.Leader, s.Epoch)
		}
	})
}

func TestTicksMatchTheTimeoutOfLinks(t *testing.T) {
	n, _ := startFaultyNode(t)
	h := NewHostWithStore(HostOptions{System: n.sys}, nil)
	if got := h.ticks(msg.ElectionTicks); got != msg.LinkTimeout {
		t.Errorf("got an election timeout of %v, want the links' timeout of %v", got, msg.LinkTimeout)
	}
}
