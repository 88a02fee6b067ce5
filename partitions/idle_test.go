package partitions

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/leaders"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// startIdlingNode starts a node whose partitions become idle after a moment.
func startIdlingNode(t testing.TB, dir string, after time.Duration) *node {
	t.Helper()
	return startIdlingNodeWithLog(t, dir, after, zerolog.Nop())
}

func startIdlingNodeWithLog(t testing.TB, dir string, after time.Duration, log zerolog.Logger) *node {
	t.Helper()
	store, err := wal.OpenStore(wal.Options{Dir: dir, Log: zerolog.Nop(), Fatal: func(err error) { t.Error(err) }})
	if err != nil {
		t.Fatal(err)
	}
	n := &node{t: t, dir: dir, sys: actors.NewSystem(actors.Options{Node: 1, Log: zerolog.Nop()}), store: store,
		watch: leaders.NewWatch(clock.System())}
	n.host = NewHost(HostOptions{System: n.sys, Store: store, Node: 1, Log: log, LeadershipChanged: n.leadershipChanged,
		IdleAfter: after, RetentionInterval: 5 * time.Millisecond})
	return n
}

// awaitIdle waits until a partition is idle.
func (n *node) awaitIdle(p msg.Partition) {
	n.t.Helper()
	idle := make(chan struct{})
	n.watch.Await([]msg.TopicPartition{p.(*hosted).spec.ID}, time.Now().Add(time.Hour), func(msg.TopicPartition) bool {
		return p.View().State().Idle
	}, func() { close(idle) })
	await(n.t, idle, "a partition to become idle")
	// The view says so before the actor has ended.
	for h := p.(*hosted); h.isClosing(); {
		time.Sleep(time.Millisecond)
	}
}

func (h *hosted) isClosing() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.phase == closing
}

const shortly = 2 * time.Millisecond

func TestIdlePartitionAnswersWithoutItsLog(t *testing.T) {
	n := startIdlingNode(t, t.TempDir(), shortly)
	defer n.stop()
	p := n.lead(0)
	if a := appendTo(p, replicatest.Batch(-1, 0, 0, 3, 1)); a.Err != nil {
		t.Fatal(a.Err)
	}
	n.awaitIdle(p)
	reader := &wakeWaiter{make(chan struct{}, 1)}
	for _, m := range []msg.Message{
		&msg.Wait{Offset: 3, Epoch: 1, Waiter: reader},
		&msg.Configure{Config: replicatest.TopicConfig()},
		&msg.Assign{Self: 7, Members: []msg.Placed{{Node: 1, RaftID: 7}}},
	} {
		if err := p.Post(m); err != nil {
			t.Errorf("%T: %v", m, err)
		}
	}
	v := p.View()
	s := v.State()
	if s.Role != msg.Leader || s.Leader != 1 || s.Epoch != 1 || s.LogStart != 0 || s.LastStable != 3 || s.HighWatermark != 3 ||
		s.LogEnd != 3 {
		t.Errorf("state %+v, want the leader in epoch 1 with offsets 0 to 3", s)
	}
	if e := v.EpochAt(0); e != 1 {
		t.Errorf("the record at the log start has epoch %d, want 1", e)
	}
	if epoch, end, _ := v.EndOffsetForEpoch(1); epoch != 1 || end != 3 {
		t.Errorf("epoch %d ends at %d, want epoch 1 at 3", epoch, end)
	}
	if read, err := v.Read(msg.ReadRequest{Offset: 3, MaxBytes: 100}); err != nil || read.Bytes != 0 {
		t.Errorf("reading at the end: %d bytes, %v, want none", read.Bytes, err)
	}
	if m := v.Members(); len(m) != 1 || m[0].RaftID != 7 || m[0].LogEnd != 3 {
		t.Errorf("members %+v, want replica 7 with the end 3", m)
	}
	if open := n.host.Open(); len(open) != 0 {
		t.Errorf("open partitions: %v, want none", open)
	}
	if idle, bytes := n.host.Idle(); idle != 1 || bytes == 0 {
		t.Errorf("%d idle partitions of %d bytes, want 1 with some", idle, bytes)
	}
	if a := appendTo(p, replicatest.Batch(-1, 0, 0, 1, 1)); a.Err != nil || a.Base != 3 {
		t.Errorf("the next append got offset %d, %v, want 3", a.Base, a.Err)
	}
	await(t, reader.woken, "a reader that waited at the idle partition")
	if e := p.View().State().Epoch; e != 1 {
		t.Errorf("epoch %d after the partition was opened again, want 1", e)
	}
}

// startVirtualHost starts a host in virtual time, with one partition that becomes idle after 30 s.
func startVirtualHost(t *testing.T) (*Host, *clock.Virtual, *actors.Deterministic) {
	virtual, steps := clock.NewVirtual(time.Unix(1_000_000, 0)), actors.NewDeterministic(1)
	host := NewHostWithStore(HostOptions{System: actors.NewSystem(actors.Options{Node: 1, Clock: virtual, Dispatcher: steps}), Node: 1,
		Log: zerolog.Nop(), IdleAfter: 30 * time.Second}, &faultyStore{log: replicatest.NewLog()})
	if err := host.Start(replica.Spec{ID: replicatest.Partition, Topic: "t", Self: 7, Voters: []replica.Voter{{Node: 1, RaftID: 7}},
		TopicConfig: replicatest.TopicConfig()}); err != nil {
		t.Fatal(err)
	}
	steps.Run()
	return host, virtual, steps
}

func TestPartitionBecomesIdleHalfAMinuteAfterItsLastUse(t *testing.T) {
	host, virtual, steps := startVirtualHost(t)
	p, _ := host.Partition(replicatest.Partition)
	for !p.View().State().Idle && virtual.Passed() < time.Hour {
		if virtual.Passed() == 20*time.Second {
			if err := p.Post(&msg.DescribePartition{Completion: msg.Completion{Done: func(error) {}}}); err != nil {
				t.Fatal(err)
			}
			steps.Run()
		}
		virtual.Advance(time.Second)
		steps.Run()
	}
	if got, want := virtual.Passed(), 50*time.Second; got != want {
		t.Errorf("a partition that was last used after 20 s became idle after %v, want %v", got, want)
	}
}

// Each change of a link goes through the list before the link's first ping.
func TestOpenPartitionsAreListedAgainOnlyAfterAChange(t *testing.T) {
	host, _, steps := startVirtualHost(t)
	if first, second := host.open(), host.open(); len(first) != 1 || &first[0] != &second[0] {
		t.Errorf("got the lists %p and %p of %d partitions, want the same list of 1", first, second, len(first))
	}
	host.Stop(replicatest.Partition, nil)
	steps.Run()
	if got := host.Open(); len(got) != 0 {
		t.Errorf("got %v after the partition has stopped, want none", got)
	}
}

func TestPartitionIsClosedEarlyAmongManyUnlessItReturnsSoon(t *testing.T) {
	host, virtual, steps := startVirtualHost(t)
	p, _ := host.Partition(replicatest.Partition)
	useAfter := func(pause time.Duration) (open time.Duration) {
		virtual.Advance(pause)
		if err := p.Post(&msg.DescribePartition{Completion: msg.Completion{Done: func(error) {}}}); err != nil {
			t.Fatal(err)
		}
		for steps.Run(); !p.View().State().Idle && open < time.Hour; steps.Run() {
			virtual.Advance(time.Second)
			open += time.Second
		}
		return open
	}
	useAfter(0)
	if got, want := useAfter(time.Minute), 30*time.Second; got != want {
		t.Errorf("alone, it stays open for %v, want %v", got, want)
	}
	for i := range int32(manyOpen) {
		host.occupancy.open[msg.TopicPartition{Partition: i}] = p.(*hosted)
	}
	if got, want := useAfter(time.Minute), 2*time.Second; got != want {
		t.Errorf("among many, it stays open for %v, want %v", got, want)
	}
	if got, want := useAfter(20*time.Second), 30*time.Second; got != want {
		t.Errorf("used again 20 s after it was closed, it stays open for %v, want %v", got, want)
	}
}

func TestIdlePartitionIsOpenedWhenNeeded(t *testing.T) {
	n := startIdlingNode(t, t.TempDir(), shortly)
	defer n.stop()
	p := n.lead(0)
	if a := appendTo(p, replicatest.Batch(5, 0, 0, 3, 1)); a.Err != nil {
		t.Fatal(a.Err)
	}
	for name, use := range map[string]func() error{
		"read": func() error {
			if got := readAll(t, p.View()); len(got) != 3 {
				return fmt.Errorf("%d records, want 3", len(got))
			}
			return nil
		},
		"search by time": func() error {
			if found, err := p.View().OffsetForTime(0, msg.ReadUncommitted); err != nil || found.Offset != 0 {
				return fmt.Errorf("offset %d, %v, want 0", found.Offset, err)
			}
			return nil
		},
		"greatest timestamp": func() error {
			_, err := p.View().MaxTimestamp()
			return err
		},
		"producers": func() error {
			if all := producersOf(t, p.View()); len(all) != 1 || all[0].LastSequence != 2 {
				return fmt.Errorf("producers %+v, want one with the last sequence 2", all)
			}
			return nil
		},
		"verify": func() error {
			var found []Verified
			err := n.host.Verify(t.Context(), 0, func(v Verified) { found = append(found, v) })
			if err == nil && (len(found) != 1 || found[0].Bytes == 0) {
				return fmt.Errorf("verified %+v, want one log with its bytes", found)
			}
			return err
		},
		"repeated batch": func() error {
			if a := appendTo(p, replicatest.Batch(5, 0, 0, 3, 1)); a.Err != nil || !a.Duplicate {
				return fmt.Errorf("duplicate: %v, %v, want true", a.Duplicate, a.Err)
			}
			return nil
		},
		"describe": func() error {
			q := &msg.DescribePartition{}
			done := make(chan error, 1)
			q.Done = func(err error) { done <- err }
			if err := n.sys.At(1, msg.PartitionName(p.(*hosted).spec.ID)).Post(q); err != nil {
				return err
			}
			return <-done
		},
		"read later": func() error {
			opened := &wakeWaiter{make(chan struct{}, 1)}
			if read, err := p.View().Read(msg.ReadRequest{Offset: 1, MaxBytes: 100, Later: true}); err != nil || read.Bytes > 0 {
				return fmt.Errorf("%d bytes, %v, want none", read.Bytes, err)
			}
			if err := p.Post(&msg.Wait{Offset: 1, Epoch: 1, Waiter: opened}); err != nil {
				return err
			}
			await(t, opened.woken, "the partition to be open")
			return nil
		},
	} {
		n.awaitIdle(p)
		if err := use(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestIdlePartitionsAreNotOpenedByStart(t *testing.T) {
	dir := t.TempDir()
	n := startIdlingNode(t, dir, time.Hour)
	written, empty := n.lead(0), n.lead(1)
	if a := appendTo(written, replicatest.Batch(-1, 0, 0, 2, 1)); a.Err != nil {
		t.Fatal(a.Err)
	}
	if _, err := os.Stat(filepath.Join(dir, "partitions", empty.(*hosted).spec.ID.String())); !os.IsNotExist(err) {
		t.Errorf("a partition without records has a directory: %v", err)
	}
	n.stop()
	n = startIdlingNode(t, dir, time.Hour)
	defer n.stop()
	written, empty = n.lead(0), n.lead(1)
	if open := n.host.Open(); len(open) > 0 {
		t.Errorf("open partitions after the start: %v, want none", open)
	}
	if s := written.View().State(); s.Epoch != 1 || s.HighWatermark != 2 {
		t.Errorf("epoch %d and high watermark %d after the start, want 1 and 2", s.Epoch, s.HighWatermark)
	}
	for want, p := range map[int64]msg.Partition{2: written, 0: empty} {
		if a := appendTo(p, replicatest.Batch(-1, 0, 0, 1, 1)); a.Err != nil || a.Base != want {
			t.Errorf("the first append got offset %d, %v, want %d", a.Base, a.Err, want)
		}
	}
}

// Each append may find the partition idle, open, or on the way from one to the other.
func TestAppendsKeepTheirOrderWhilePartitionsClose(t *testing.T) {
	const partitions, each = 4, 150
	n := startIdlingNode(t, t.TempDir(), 100*time.Microsecond)
	defer n.stop()
	var wg sync.WaitGroup
	for i := range int32(partitions) {
		p := n.lead(i)
		wg.Go(func() {
			answers := reply{make(chan *msg.Append, each)}
			for seq := range int32(each) {
				a := &msg.Append{Batches: []record.Batch{replicatest.Batch(9, 0, seq, 1, 1)}, Acks: -1, LeaderEpoch: -1, Sink: answers}
				if err := p.Post(a); err != nil {
					t.Errorf("partition %d did not take sequence %d: %v", i, seq, err)
				}
				if seq%3 == 0 {
					time.Sleep(time.Duration(seq) * time.Microsecond * 10)
				}
			}
			for seq := range int64(each) {
				if a := <-answers.c; a.Err != nil || a.Base != seq {
					t.Errorf("partition %d: answer %d has offset %d, %v", i, seq, a.Base, a.Err)
					return
				}
			}
			if got := readAll(t, p.View()); len(got) != each {
				t.Errorf("partition %d has %d records, want %d", i, len(got), each)
			}
		})
	}
	wg.Wait()
}

func TestRetentionReachesIdlePartitions(t *testing.T) {
	n := startIdlingNode(t, t.TempDir(), shortly)
	defer n.stop()
	p := n.lead(0)
	if a := appendTo(p, replicatest.Batch(-1, 0, 0, 3, time.Now().UnixMilli())); a.Err != nil {
		t.Fatal(a.Err)
	}
	n.expireIdle(p)
}

// After a crash, for example, no partition is idle at first.
func TestRetentionReachesPartitionsThatBecomeIdleAfterStart(t *testing.T) {
	dir := t.TempDir()
	n := startNode(t, dir) // whose partitions never become idle
	if a := appendTo(n.lead(0), replicatest.Batch(-1, 0, 0, 3, time.Now().UnixMilli())); a.Err != nil {
		t.Fatal(a.Err)
	}
	n.stop()
	n = startIdlingNode(t, dir, shortly)
	defer n.stop()
	n.expireIdle(n.lead(0))
}

// expireIdle waits until a partition with three records is idle, and then until retention has deleted them.
func (n *node) expireIdle(p msg.Partition) {
	n.t.Helper()
	n.awaitIdle(p)
	n.expire(p, func(s *msg.State) bool { return s.Idle })
}

// expire waits until retention has deleted a partition's three records, and its state is as wanted.
func (n *node) expire(p msg.Partition, wanted func(*msg.State) bool) {
	n.t.Helper()
	config := replicatest.TopicConfig()
	config.Delete, config.RetentionTime = true, time.Millisecond
	if err := p.Post(&msg.Configure{Config: config}); err != nil {
		n.t.Fatal(err)
	}
	expired := make(chan struct{})
	n.watch.Await([]msg.TopicPartition{p.(*hosted).spec.ID}, time.Now().Add(time.Hour), func(msg.TopicPartition) bool {
		s := p.View().State()
		return s.LogStart == 3 && wanted(s)
	}, func() { close(expired) })
	await(n.t, expired, "the records to expire")
	if s := n.host.Stats(); s.ExpiredByTime+s.ExpiredByOldTimestamps != 3 || s.ExpiredBytes == 0 {
		n.t.Errorf("got the counters %+v, want 3 expired records and their bytes", s)
	}
}

func TestIdlePartitionIsDeletedWithItsLog(t *testing.T) {
	n := startIdlingNode(t, t.TempDir(), shortly)
	defer n.stop()
	p := n.lead(0)
	if a := appendTo(p, replicatest.Batch(-1, 0, 0, 3, 1)); a.Err != nil {
		t.Fatal(a.Err)
	}
	n.awaitIdle(p)
	reader, gone := &wakeWaiter{make(chan struct{}, 1)}, make(chan struct{})
	_ = p.Post(&msg.Wait{Offset: 3, Epoch: 1, Waiter: reader})
	n.host.Delete(p.(*hosted).spec.ID, func() { close(gone) })
	await(t, gone, "the idle partition to be deleted")
	await(t, reader.woken, "the reader of a deleted partition")
	if names, err := n.store.Logs(); err != nil || len(names) != 0 {
		t.Errorf("logs %v, %v, want none", names, err)
	}
	if err := p.Post(&msg.Wait{}); err == nil {
		t.Error("a deleted partition takes messages")
	}
}

func TestIdlePartitionGetsMoreMembers(t *testing.T) {
	n := startIdlingNode(t, t.TempDir(), shortly)
	defer n.stop()
	p := n.lead(0)
	n.awaitIdle(p)
	wanted := &msg.Assign{Self: 7, Move: 1, Members: []msg.Placed{{Node: 1, RaftID: 7}, {Node: 2, RaftID: 8}}}
	if err := p.Post(wanted); err != nil {
		t.Fatal(err)
	}
	joined := make(chan struct{})
	n.watch.Await([]msg.TopicPartition{p.(*hosted).spec.ID}, time.Now().Add(time.Hour), func(msg.TopicPartition) bool {
		return len(p.View().State().Replicas) == 2
	}, func() { close(joined) })
	await(t, joined, "the group of an idle partition to get another member")
}

func TestIdleLogIsCompactedOnceItsTopicIsConfiguredSo(t *testing.T) {
	n := startIdlingNode(t, t.TempDir(), shortly)
	defer n.stop()
	n.host.ConfigureCleaner(CleanerOptions{Threads: 1, MapBytes: 1 << 20, Pause: time.Millisecond})
	p := n.lead(0)
	kept := compacted()
	kept.Compact = false
	if err := p.Post(&msg.Configure{Config: kept}); err != nil {
		t.Fatal(err)
	}
	for i := range 200 {
		if a := appendTo(p, keyed("key", fmt.Sprint(i))); a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	n.awaitIdle(p)
	before := p.View().State().Size
	if err := p.Post(&msg.Configure{Config: compacted()}); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the log is compacted", func() bool { return p.View().State().Size < before/2 })
}

func TestPartitionStaysOpenWhileItsLogIsCompacted(t *testing.T) {
	n := startIdlingNode(t, t.TempDir(), shortly)
	defer n.stop()
	n.host.ConfigureCleaner(CleanerOptions{}) // it notes which logs have changed
	p := n.lead(0)
	config := compacted()
	config.SegmentBytes = 256 << 10
	if err := p.Post(&msg.Configure{Config: config}); err != nil {
		t.Fatal(err)
	}
	value := strings.Repeat("v", 50<<10)
	for range 60 {
		if a := appendTo(p, keyed("key", value)); a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	before := p.View().State().Size
	// The limit makes each step of the pass take longer than the partition needs to become idle.
	n.host.ConfigureCleaner(CleanerOptions{Threads: 1, MapBytes: 1 << 20, BytesPerSecond: 20 << 20, Pause: time.Millisecond})
	poll.Until(t, "the log is compacted", func() bool { return p.View().State().Size < before/2 })
	if failures := n.host.Stats().CleaningFailures; failures > 0 {
		t.Errorf("%d passes failed, want none", failures)
	}
}

func TestLogOfCompactedTopicIsCheckedAfterStart(t *testing.T) {
	dir := t.TempDir()
	n := startIdlingNode(t, dir, shortly)
	p := n.lead(0)
	if err := p.Post(&msg.Configure{Config: compacted()}); err != nil {
		t.Fatal(err)
	}
	for i := range 200 {
		if a := appendTo(p, keyed("key", fmt.Sprint(i))); a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	n.awaitIdle(p)
	before := p.View().State().Size
	n.stop()
	n = startIdlingNode(t, dir, shortly)
	defer n.stop()
	n.host.ConfigureCleaner(CleanerOptions{Threads: 1, MapBytes: 1 << 20, Pause: time.Millisecond})
	spec := replica.Spec{ID: p.(*hosted).spec.ID, Topic: "t", Self: 7, Voters: []replica.Voter{{Node: 1, RaftID: 7}},
		TopicConfig: compacted()}
	if err := n.host.Start(spec); err != nil {
		t.Fatal(err)
	}
	p, _ = n.host.Partition(spec.ID)
	poll.Until(t, "the log is compacted", func() bool { return p.View().State().Size < before/2 })
}

// It would seem to be empty.
func TestPartitionWithoutItsBeginningIsNotIdle(t *testing.T) {
	n := startIdlingNode(t, t.TempDir(), time.Hour)
	defer n.stop()
	spec := replica.Spec{ID: msg.TopicPartition{Topic: msg.TopicID{9}}, Topic: "t", Self: 7, Voters: []replica.Voter{{Node: 1, RaftID: 7}},
		TopicConfig: replicatest.TopicConfig(), Beginning: msg.Beginning{Last: 5, End: 5}}
	if err := n.host.Start(spec); err != nil {
		t.Fatal(err)
	}
	if p, _ := n.host.Partition(spec.ID); p.View().State().Idle {
		t.Error("a partition whose first records are missing is idle, want it opened to report that")
	}
}

// Otherwise a partition that is opened once a night would never forget a producer.
func TestOpeningAnIdlePartitionDoesNotRenewItsProducers(t *testing.T) {
	const expiry = 300 * time.Millisecond
	for when, idleAfter := range map[string]time.Duration{"after": shortly, "before": 2 * expiry} {
		n := startIdlingNode(t, t.TempDir(), idleAfter)
		defer n.stop()
		n.host.o.ProducerExpiry = expiry
		p := n.lead(0)
		if a := appendTo(p, replicatest.Batch(1, 0, 0, 1, 1)); a.Err != nil {
			t.Fatal(a.Err)
		}
		n.awaitIdle(p)
		time.Sleep(expiry)
		// Only a producer that is forgotten may continue with any sequence number.
		if a := appendTo(p, replicatest.Batch(1, 0, 7, 1, 1)); a.Err != nil {
			t.Errorf("a producer that has expired %s the log was closed: got %v, want no error", when, a.Err)
		}
	}
}

// Run it with -race.
func TestProducersAreListedWhileRetentionForgetsThem(t *testing.T) {
	n := startIdlingNode(t, t.TempDir(), time.Hour)
	defer n.stop()
	n.host.o.ProducerExpiry = time.Millisecond
	p := n.lead(0)
	for i := range int64(50) {
		if a := appendTo(p, replicatest.Batch(i, 0, 0, 1, 1)); a.Err != nil {
			t.Fatal(a.Err)
		}
		_ = p.Post(retainIdle{})
		producersOf(t, p.View())
	}
	poll.Until(t, "all producers are forgotten", func() bool {
		_ = p.Post(retainIdle{})
		return len(producersOf(t, p.View())) == 0
	})
}

func TestIdlePartitionWithSeveralReplicasHasNoOpenFilesAndIsNotInUse(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.idleAfter = 20 * time.Millisecond
		c.up(1, 2, 3)
		for seq := range 3 {
			c.fill(seq, 1)
			for id, n := range c.nodes {
				c.awaitSame(id)
				c.eventually("the files to be closed", func() bool { st := n.store.Stats(); return st.OpenTails+st.ReadFiles == 0 })
				c.eventually("the partition not to be in use", func() bool { return len(n.host.InUse()) == 0 })
			}
		}
	})
}

func TestPartitionIsInUseOnceClientsWrite(t *testing.T) {
	n := startIdlingNode(t, t.TempDir(), time.Hour)
	defer n.stop()
	p := n.lead(0)
	if got := n.host.InUse(); len(got) > 0 {
		t.Errorf("%v are in use before the first write, want none", got)
	}
	if a := appendTo(p, replicatest.Batch(-1, 0, 0, 1, 1)); a.Err != nil {
		t.Fatal(a.Err)
	}
	if got, want := n.host.InUse(), n.host.All(); !slices.Equal(got, want) {
		t.Errorf("%v are in use after a write, want %v", got, want)
	}
}

// Its next actor does not know that clients wrote to the partition before, and would never note that they no longer do.
func TestFailedPartitionIsNotInUseUntilNextWrite(t *testing.T) {
	n, store := startFaultyNode(t)
	p := n.lead(0)
	if a := appendTo(p, replicatest.Batch(-1, 0, 0, 1, 1)); a.Err != nil {
		t.Fatal(a.Err)
	}
	store.set(func() { store.write = errors.New("i/o error") })
	if a := appendTo(p, replicatest.Batch(-1, 0, 0, 1, 1)); a.Err == nil {
		t.Fatal("a write succeeded while the disk failed")
	}
	n.awaitLeader(n.host.All()[0], 1)
	if got := n.host.InUse(); len(got) > 0 {
		t.Errorf("%v are in use, want none", got)
	}
}

// newLogsStore is a store in which no log was ever written.
type newLogsStore struct{ *faultyStore }

func (newLogsStore) ClosedLog(string, uint64) (*wal.ClosedLog, bool) { return nil, false }

// A new partition is opened by its first request, and leads after a sync.
func TestStuckDiskBoundsRequestsForOpeningPartition(t *testing.T) {
	n, store := startFaultyNode(t)
	n.host.o.IdleAfter, n.host.store = time.Hour, newLogsStore{store}
	p := n.lead(0)
	store.set(func() { store.stuck = true })
	b := record.Build([]record.Record{{Value: make([]byte, 1<<20)}}, time.UnixMilli(1))
	const many = 100
	answered := make(chan *msg.Append, many)
	taken := 0
	for full := 0; full < 20 && taken < many; time.Sleep(time.Millisecond) { // full for 20 ms: it takes no more
		a := &msg.Append{Batches: []record.Batch{slices.Clone(b)}, Acks: -1, LeaderEpoch: -1, Sink: answers(answered)}
		if full++; p.Post(a) == nil {
			taken, full = taken+1, 0
		}
	}
	if most := 2 * 16; taken > most { // half of that in the mailbox
		t.Errorf("%d MiB wait for a disk that does not answer, want at most %d", taken, most)
	}
	store.free()
	for range taken {
		if a := <-answered; a.Err != nil {
			t.Fatal(a.Err)
		}
	}
}

// The sender runs on the partition's step, so it refills the mailbox after each request that the actor has taken.
func TestStuckDiskBoundsRequestsOfASenderAsFastAsThePartition(t *testing.T) {
	n, store := startFaultyNode(t)
	p := n.lead(0)
	store.set(func() { store.stuck = true })
	defer store.free()
	b := record.Build([]record.Record{{Value: make([]byte, 1<<20)}}, time.UnixMilli(1))
	const many = 50
	answered, total := make(chan *msg.Append, many), make(chan int, 1)
	var send func(taken int)
	send = func(taken int) {
		a := &msg.Append{Batches: []record.Batch{slices.Clone(b)}, Acks: -1, LeaderEpoch: -1, Sink: answers(answered)}
		next := &msg.DescribePartition{Completion: msg.Completion{Done: func(error) { send(taken + 1) }}}
		if taken == many || p.Post(a) != nil || p.Post(next) != nil {
			total <- taken
		}
	}
	send(0)
	if got, most := <-total, 2*16; got > most {
		t.Errorf("got %d MiB that wait for the disk, want at most %d", got, most)
	}
}

func TestRequestsForOpeningPartitionAreAnsweredIfItFails(t *testing.T) {
	n, store := startFaultyNode(t)
	n.host.o.IdleAfter, n.host.store = time.Hour, newLogsStore{store}
	p := n.lead(0)
	store.set(func() { store.stuck = true })
	bug := msg.Completion{Done: func(error) { panic("a bug") }}
	if err := p.Post(&msg.DescribePartition{Completion: bug}); err != nil {
		t.Fatal(err)
	}
	answered := make(chan *msg.Append, 1)
	b := replicatest.Batch(-1, 0, 0, 1, 1)
	if err := p.Post(&msg.Append{Batches: []record.Batch{b}, Acks: -1, LeaderEpoch: -1, Sink: answers(answered)}); err != nil {
		t.Fatal(err)
	}
	time.Sleep(20 * time.Millisecond) // so that both wait in the actor
	store.free()
	select {
	case <-answered:
	case <-time.After(20 * time.Second):
		t.Error("a request behind one that made the partition fail was never answered")
	}
}

// lateMessage is posted only once an earlier one was handled.
type lateMessage struct{ earlier chan *msg.Append }

func (m lateMessage) Bytes() int {
	m.earlier <- <-m.earlier
	return 0
}

// An actor may handle its first message before the goroutine that has started it goes on.
func TestOpenedPartitionIsCountedBeforeItIsUsed(t *testing.T) {
	n := startIdlingNode(t, t.TempDir(), shortly)
	defer n.stop()
	p := n.lead(0).(*hosted)
	if a := appendTo(p, replicatest.Batch(-1, 0, 0, 1, 1)); a.Err != nil {
		t.Fatal(a.Err)
	}
	n.awaitIdle(p)
	n.host.o.IdleAfter = time.Hour
	r := reply{make(chan *msg.Append, 1)}
	first := &msg.Append{Batches: []record.Batch{replicatest.Batch(-1, 0, 0, 1, 1)}, Acks: -1, LeaderEpoch: -1, Sink: r}
	p.mu.Lock()
	err := p.openFor(first, lateMessage{r.c})
	p.mu.Unlock()
	if err != nil {
		t.Fatal(err)
	}
	if got, want := n.host.InUse(), n.host.All(); !slices.Equal(got, want) {
		t.Errorf("in use are %v, want %v", got, want)
	}
	if idle, bytes := n.host.Idle(); idle != 0 || bytes != 0 {
		t.Errorf("%d partitions are idle, with %d bytes, want none", idle, bytes)
	}
}

// hangingStore has an idle log with three records of epoch 1, which does not open until release is closed.
type hangingStore struct {
	*faultyStore
	release chan struct{}
}

func (hangingStore) Files() StoreFiles { return closedLogFiles{} }

type closedLogFiles struct{ StoreFiles }

func (closedLogFiles) ClosedLog(string, uint64) (*wal.ClosedLog, bool) {
	return &wal.ClosedLog{Term: 2, StartTerm: 1, End: 3, Size: 100}, true
}

func (s hangingStore) Open(string) (Log, error) {
	<-s.release
	return nil, errors.New("the volume is gone")
}

func TestIdlePartitionThatDoesNotOpenInTimeReturnsErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := hangingStore{&faultyStore{}, make(chan struct{})}
		n := &node{t: t, sys: actors.NewSystem(actors.Options{Node: 1, Log: zerolog.Nop(), Dispatcher: goroutinePerStep{}}),
			watch: leaders.NewWatch(clock.System())}
		n.host = NewHost(HostOptions{System: n.sys, Node: 1, Log: zerolog.Nop(), LeadershipChanged: n.leadershipChanged,
			IdleAfter: time.Hour})
		n.host.store = store
		v := n.lead(0).View()
		_, _, epochErr := v.EndOffsetForEpoch(1)
		_, producersErr := v.Producers()
		verifyErr := n.host.Verify(t.Context(), 0, func(Verified) {})
		for what, err := range map[string]error{"end of an epoch": epochErr, "producers": producersErr, "verify": verifyErr} {
			if !errors.Is(err, kerr.NotLeaderForPartition) {
				t.Errorf("%s: got %v, want %v", what, err, kerr.NotLeaderForPartition)
			}
		}
		close(store.release)
		if err := n.sys.Shutdown(time.Minute); err != nil {
			t.Error(err)
		}
	})
}
