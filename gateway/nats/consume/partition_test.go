package consume

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// testTopic is the id of topic t.
var testTopic = msg.TopicID{2}

// fakePartition is the only partition of topic t, and also a Directory in which node 1 leads everything. Its log has
// the batch for each offset.
type fakePartition struct {
	mu      sync.Mutex
	log     []record.Batch
	start   int64 // the log start
	waiting []msg.Waiter
	broken  bool         // reads panic
	frame   int          // the memory that a read reserves
	moved   bool         // another node leads it
	leader  msg.NodeID   // the new leader, if moved
	misses  atomic.Int64 // how many more reads return nothing
	lapses  atomic.Int64 // how many more reads find that the lease has just lapsed
	// load, if it is set, makes reads wait for object storage, and receives their waiters.
	load chan msg.Waiter
}

// fakeView is a view of a fakePartition.
type fakeView struct {
	msg.View
	log    []record.Batch
	start  int64
	broken bool
	frame  int
	moved  bool
	misses *atomic.Int64
	lapses *atomic.Int64
	load   chan msg.Waiter
}

func (s *fakePartition) Partition(id msg.TopicPartition) (msg.Partition, bool) {
	return s, id == msg.TopicPartition{Topic: testTopic}
}

func (s *fakePartition) Leadership(id msg.TopicPartition) (msg.Leadership, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if id.Topic == testTopic && s.moved {
		return msg.Leadership{Leader: s.leader, Epoch: 1}, true
	}
	return msg.Leadership{Leader: 1, Epoch: 1}, true
}

func (s *fakePartition) View() msg.View {
	s.mu.Lock()
	defer s.mu.Unlock()
	return fakeView{log: s.log, start: s.start, broken: s.broken, frame: s.frame, moved: s.moved, misses: &s.misses, lapses: &s.lapses,
		load: s.load}
}

// Post handles msg.Wait.
func (s *fakePartition) Post(m msg.Message) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w := m.(*msg.Wait); w.Offset < int64(len(s.log)) {
		w.Waiter.Wake()
	} else {
		s.waiting = append(s.waiting, w.Waiter)
	}
	return nil
}

// put appends a record.
func (s *fakePartition) put(value string) {
	s.append(record.Build([]record.Record{{Value: []byte(value)}}, time.UnixMilli(1)))
}

// mark appends a transaction marker.
func (s *fakePartition) mark() {
	b := record.Build([]record.Record{{Value: []byte{}}}, time.UnixMilli(1))
	b[22] |= 0x30 // transactional, control
	s.append(b)
}

func (s *fakePartition) append(b record.Batch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b.Stamp(int64(len(s.log)), 1)
	for range b.Count() {
		s.log = append(s.log, b)
	}
	for _, w := range s.waiting {
		w.Wake()
	}
	s.waiting = nil
}

// putDeleted appends records that retention deletes, with all earlier ones, before anybody can read them.
func (s *fakePartition) putDeleted(count int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.log = append(s.log, make([]record.Batch, count)...)
	s.start = int64(len(s.log))
}

func (s *fakePartition) setBroken(broken bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.broken = broken
}

func (s *fakePartition) moveTo(to msg.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.moved, s.leader = to != 1, to
}

func (v fakeView) State() *msg.State {
	end := int64(len(v.log))
	if v.moved {
		return &msg.State{Role: msg.Follower, Leader: 2, Epoch: 1, HighWatermark: end, LastStable: end, LogEnd: end}
	}
	return &msg.State{Role: msg.Leader, Leader: 1, Epoch: 1, LogStart: v.start, HighWatermark: end, LastStable: end, LogEnd: end}
}

func (v fakeView) Read(q msg.ReadRequest) (msg.ReadResult, error) {
	if v.broken {
		panic("the partition is broken")
	}
	r := msg.ReadResult{Release: func() {}}
	if v.load != nil {
		return r, &msg.Miss{Notify: func(w msg.Waiter) { v.load <- w }}
	}
	if v.lapses.Add(-1) >= 0 {
		return r, kerr.NotLeaderForPartition
	}
	if v.misses.Add(-1) >= 0 || v.frame > 0 && !q.Memory.ReserveFrame(v.frame) {
		return r, nil
	}
	r.Bytes = v.frame
	for at := q.Offset; at < int64(len(v.log)); at = v.log[at].LastOffset() + 1 {
		r.Chunks = append(r.Chunks, v.log[at])
	}
	return r, nil
}

// OffsetForTime finds every time at the last record.
func (v fakeView) OffsetForTime(int64, msg.Isolation) (found msg.TimedOffset, err error) {
	found.Offset = int64(len(v.log)) - 1
	return found, nil
}
