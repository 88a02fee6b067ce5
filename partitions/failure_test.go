package partitions

import (
	"errors"
	"slices"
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

// faultyStore is a store of logs in memory, whose disk fails as told. Syncs are done at once.
type faultyStore struct {
	mu     sync.Mutex
	log    *replicatest.Log
	opens  int
	refuse error // of the next Open
	write  error // of the next Append
	full   error // what Room says
	panics bool  // of the next Append
	stuck  bool  // syncs are not done until it is false again, and free is called
}

// free has what was asked of a stuck disk done.
func (s *faultyStore) free() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stuck = false
	s.log.Flush(-1)
}

func (s *faultyStore) Open(string) (Log, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.opens++
	if err := s.refuse; err != nil {
		s.refuse = nil
		return nil, err
	}
	return &faultyLog{s.log, s}, nil
}

func (s *faultyStore) Files() StoreFiles         { return nil }
func (s *faultyStore) OutOfSpaceFor(string) bool { return false }
func (s *faultyStore) Remove(string) error       { return nil }

func (s *faultyStore) Room(int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.full
}

type faultyLog struct {
	*replicatest.Log
	store *faultyStore
}

func (l *faultyLog) Append(first uint64, frames []wal.Frame) error {
	l.store.mu.Lock()
	err, panics := l.store.write, l.store.panics
	l.store.write, l.store.panics = nil, false
	l.store.mu.Unlock()
	if panics {
		panic("a bug")
	}
	if err != nil {
		return err
	}
	return l.Log.Append(first, frames)
}

func (l *faultyLog) Sync(hs *wal.HardState, done func(error)) {
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	l.Log.Sync(hs, done)
	if !l.store.stuck {
		l.Log.Flush(-1)
	}
}

func (l *faultyLog) Reader() Reader  { return memoryReader{l.Log.Reader()} }
func (l *faultyLog) Files() LogFiles { return nil }

type memoryReader struct{ replicatest.Reader }

func (memoryReader) Files() ReaderFiles { return nil }

func (s *faultyStore) set(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func startFaultyNode(t *testing.T) (*node, *faultyStore) {
	return startFaultyNodeWithClock(t, clock.System())
}

func startFaultyNodeWithClock(t *testing.T, c clock.Clock) (*node, *faultyStore) {
	s := &faultyStore{log: replicatest.NewLog()}
	sys := actors.NewSystem(actors.Options{Node: 1, Clock: c, Log: zerolog.Nop()})
	n := &node{t: t, sys: sys, watch: leaders.NewWatch(clock.System())}
	n.host = NewHostWithStore(HostOptions{System: sys, Node: 1, Log: zerolog.Nop(), LeadershipChanged: n.leadershipChanged}, s)
	t.Cleanup(func() {
		if err := sys.Shutdown(10 * time.Second); err != nil {
			t.Error(err)
		}
	})
	return n, s
}

func TestFailedWriteIsAnsweredAndPartitionRecovers(t *testing.T) {
	n, store := startFaultyNode(t)
	p := n.lead(0)
	if a := appendTo(p, replicatest.Batch(5, 0, 0, 1, 1)); a.Err != nil {
		t.Fatal(a.Err)
	}
	waiter := &wakeWaiter{make(chan struct{}, 1)}
	_ = p.Post(&msg.Wait{Offset: 1, Epoch: 1, Waiter: waiter})
	store.set(func() { store.write, store.refuse = errors.New("i/o error"), errors.New("not yet") })
	if a := appendTo(p, replicatest.Batch(5, 0, 1, 1, 1)); !errors.Is(a.Err, kerr.KafkaStorageError) {
		t.Fatalf("an append that could not be written was answered %v", a.Err)
	}
	await(t, waiter.woken, "a reader to be woken by a failure")
	n.awaitLeader(n.host.All()[0], 1)
	if store.opens != 3 {
		t.Fatalf("the log was opened %d times, want 3: at first, refused, and again", store.opens)
	}
	if a := appendTo(p, replicatest.Batch(5, 0, 1, 1, 1)); a.Err != nil || a.Base != 1 {
		t.Fatalf("after recovery: offset %d, %v", a.Base, a.Err)
	}
}

// A partition whose disk does not answer refuses requests from some point on, and accepts them again when the disk
// answers.
func TestStuckDiskBoundsWaitingRequests(t *testing.T) {
	n, store := startFaultyNode(t)
	p := n.lead(0)
	store.set(func() { store.stuck = true })
	b := record.Build([]record.Record{{Value: make([]byte, 1<<20)}}, time.UnixMilli(1))
	answered := make(chan *msg.Append, 1000)
	post := func() bool {
		a := &msg.Append{Batches: []record.Batch{slices.Clone(b)}, Acks: -1, LeaderEpoch: -1, Sink: answers(answered)}
		err := p.Post(a)
		if err != nil && !errors.Is(err, msg.ErrMailboxFull) {
			t.Fatal(err)
		}
		return err == nil
	}
	taken := 0
	for full := 0; full < 200 && taken < 200; { // full for 200 ms: it has taken all that it will
		if post() {
			taken++
			full = 0
			continue
		}
		full++
		time.Sleep(time.Millisecond)
	}
	// 16 MiB each in flight, in the queue, and in the mailbox.
	if most := 3*16 + 2; taken > most {
		t.Fatalf("%d MiB wait for a disk that does not answer, want at most %d", taken, most)
	}
	store.free()
	for range taken {
		if a := <-answered; a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	if !post() {
		t.Error("nothing is taken by a disk that answers again")
	}
	<-answered
}

// answers takes the answers to appends.
type answers chan *msg.Append

func (c answers) Appended(a *msg.Append) { c <- a }

// A core that has panicked may be inconsistent.
func TestStateIsNotSavedAfterPanic(t *testing.T) {
	n, store := startFaultyNode(t)
	p := n.lead(0)
	if a := appendTo(p, replicatest.Batch(5, 0, 0, 1, 1)); a.Err != nil {
		t.Fatal(a.Err)
	}
	store.set(func() { store.panics = true })
	if a := appendTo(p, replicatest.Batch(5, 0, 1, 1, 1)); a.Err == nil {
		t.Fatal("an append that ended in a panic was answered with success")
	}
	n.awaitLeader(n.host.All()[0], 1)
	if a := appendTo(p, replicatest.Batch(5, 0, 1, 1, 1)); a.Err != nil || a.Base != 1 {
		t.Fatalf("after recovery: offset %d, %v", a.Base, a.Err)
	}
	if len(store.log.States) != 0 {
		t.Fatal("a state was saved")
	}
}

// They count the syncs of a log that is closed.
func TestSyncReportsOfClosedLogAreIgnored(t *testing.T) {
	spec := replica.Spec{ID: replicatest.Partition, Self: 1, Voters: []replica.Voter{{Node: 1, RaftID: 1}},
		TopicConfig: replicatest.TopicConfig()}
	core, err := replica.New(replica.Config{Spec: spec, Log: replicatest.NewLog(), Logger: new(zerolog.Nop())}, time.UnixMilli(0))
	if err == nil {
		err = core.Campaign()
	}
	if err != nil {
		t.Fatal(err)
	}
	for core.HasReady() { // until its vote for itself has to be durable
		if _, err := core.Ready(time.UnixMilli(0)); err != nil {
			t.Fatal(err)
		}
		core.Written()
	}
	r := &replicaActor{core: core, synced: newSynced(stoppedTarget{}), emptyView: view{now: time.Now}}
	old := newSynced(stoppedTarget{})
	old.report(nil)
	if r.durable(nil, old); core.HasReady() {
		t.Fatal("a sync of another log was taken for one of this log")
	}
	r.synced.report(nil)
	if r.durable(nil, r.synced); !core.HasReady() {
		t.Fatal("a sync was not noticed")
	}
}

type stoppedTarget struct{}

func (stoppedTarget) Post(msg.Message) error { return msg.ErrStopped }

func TestStoppingPartitionRefusesAppends(t *testing.T) {
	r := &replicaActor{hosted: &hosted{spec: &replica.Spec{}}, finishing: &finish{}}
	answered := make(chan *msg.Append, 1)
	r.append(&msg.Append{Sink: answers(answered)})
	if len(answered) != 1 {
		t.Fatal("the append was not answered")
	}
	if a := <-answered; !errors.Is(a.Err, kerr.NotLeaderForPartition) {
		t.Fatalf("got %v, want %v", a.Err, kerr.NotLeaderForPartition)
	}
}

func TestFullDiskRefusesAppendsUntilThereIsRoom(t *testing.T) {
	n, store := startFaultyNode(t)
	p := n.lead(0)
	if a := appendTo(p, replicatest.Batch(5, 0, 0, 1, 1)); a.Err != nil {
		t.Fatal(a.Err)
	}
	store.set(func() { store.full = errors.New("no room") })
	if a := appendTo(p, replicatest.Batch(5, 0, 1, 1, 1)); !errors.Is(a.Err, kerr.KafkaStorageError) {
		t.Fatalf("without room: %v", a.Err)
	}
	deleted := make(chan error, 1)
	_ = p.Post(&msg.DeleteRecords{Offset: -1, Done: func(_ int64, err error) { deleted <- err }})
	if err := <-deleted; err != nil {
		t.Fatalf("records must be deletable without room: %v", err)
	}
	store.set(func() { store.full = nil })
	if a := appendTo(p, replicatest.Batch(5, 0, 1, 1, 1)); a.Err != nil || a.Base != 1 {
		t.Fatalf("with room again: offset %d, %v", a.Base, a.Err)
	}
}

func TestDamagedPartitionIsReadOnly(t *testing.T) {
	n, store := startFaultyNode(t)
	p := n.lead(0)
	if a := appendTo(p, replicatest.Batch(-1, 0, 0, 2, 1)); a.Err != nil {
		t.Fatal(a.Err)
	}
	stopped := make(chan struct{})
	n.host.Stop(n.host.All()[0], func() { close(stopped) })
	await(t, stopped, "a stop")
	store.log.Damaged = []wal.Damage{{File: "1", FirstIndex: 9, Reason: "rot"}}
	p = n.lead(0)
	if a := appendTo(p, replicatest.Batch(-1, 0, 0, 1, 1)); !errors.Is(a.Err, kerr.KafkaStorageError) {
		t.Fatalf("an append to a damaged log: %v", a.Err)
	}
	if got := readAll(t, p.View()); len(got) != 2 {
		t.Fatalf("read %d records of a damaged log, want what is whole", len(got))
	}
}

func TestCloseAnswersInFlightRequests(t *testing.T) {
	dir := t.TempDir()
	n := startNode(t, dir)
	p := n.lead(0)
	const count = 50
	r := reply{make(chan *msg.Append, count)}
	for range count {
		_ = p.Post(&msg.Append{Batches: []record.Batch{replicatest.Batch(-1, 0, 0, 1, 1)}, Acks: -1, LeaderEpoch: -1, Sink: r})
	}
	n.stop()
	written := 0
	for range count {
		if a := <-r.c; a.Err == nil {
			written++
		} else if !errors.Is(a.Err, kerr.NotLeaderForPartition) {
			t.Fatal(a.Err)
		}
	}
	n = startNode(t, dir)
	defer n.stop()
	if got := readAll(t, n.lead(0).View()); len(got) != written || written == 0 {
		t.Fatalf("%d records are there, %d were acknowledged", len(got), written)
	}
}

func TestDeleteRecordsIsAnsweredOnce(t *testing.T) {
	n, _ := startFaultyNode(t)
	p := n.lead(0)
	if a := appendTo(p, replicatest.Batch(5, 0, 0, 1, 1)); a.Err != nil {
		t.Fatal(a.Err)
	}
	answers := make(chan error, 2)
	q := &msg.DeleteRecords{Offset: -1, Done: func(_ int64, err error) { answers <- err }}
	if err := p.Post(q); err != nil {
		t.Fatal(err)
	}
	if err := <-answers; err != nil {
		t.Fatal(err)
	}
	q.Refuse(errors.New("the actor panicked later in the same step"))
	if len(answers) != 0 {
		t.Error("a request that was answered was answered again")
	}
}

// The partition fails, as when its disk does, and is opened by a new actor, which gets no new Assign.
func TestAssignmentSurvivesActorRestart(t *testing.T) {
	n, store := startFaultyNode(t)
	moves := make(chan uint64, 10)
	n.host.o.Moved = func(_ msg.TopicPartition, _ []uint64, move uint64) { moves <- move }
	p := n.lead(0)
	if err := p.Post(&msg.Assign{Members: []msg.Placed{{Node: 1, RaftID: 7}}, Move: 3, Self: 7}); err != nil {
		t.Fatal(err)
	}
	for _, when := range []string{"when it was assigned", "when the partition was opened again"} {
		select {
		case got := <-moves:
			if got != 3 {
				t.Fatalf("%s, move %d was reported", when, got)
			}
		case <-time.After(20 * time.Second):
			t.Fatalf("%s, the end of the move was not reported", when)
		}
		store.set(func() { store.write = errors.New("i/o error") })
		_ = appendTo(p, replicatest.Batch(5, 0, 0, 1, 1))
	}
}
