package partitions

import (
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// forkPartition has p forked at end, and waits for the answer.
func forkPartition(t *testing.T, p msg.Partition, fork msg.TopicPartition, end int64) (*msg.ForkPartition, error) {
	t.Helper()
	answered := make(chan error, 1)
	q := &msg.ForkPartition{Fork: fork, End: end, Transactions: true}
	q.Done = func(err error) { answered <- err }
	if err := p.Post(q); err != nil {
		t.Fatal(err)
	}
	return q, <-answered
}

// leadFork starts the partition that q has prepared, and waits until it is led.
func (n *node) leadFork(q *msg.ForkPartition) msg.Partition {
	n.t.Helper()
	spec := replica.Spec{ID: q.Fork, Topic: "fork", Self: 90, Voters: []replica.Voter{{Node: 1, RaftID: 90}},
		Beginning: msg.Beginning{Last: q.Last, End: q.Point.End}, TopicConfig: replicatest.TopicConfig()}
	if err := n.host.Start(spec); err != nil {
		n.t.Fatal(err)
	}
	n.awaitLeader(q.Fork, 0)
	p, _ := n.host.Partition(q.Fork)
	return p
}

// committed returns the offsets that a read_committed consumer sees, which skips the records of aborted transactions.
func committed(t *testing.T, v msg.View) (offsets []int64) {
	t.Helper()
	for next := v.State().LogStart; ; {
		r, err := v.Read(msg.ReadRequest{Offset: next, MaxBytes: 1 << 20, AtLeastOne: true, Isolation: msg.ReadCommitted})
		if miss := msg.MissOf(err); miss.Loading() {
			loaded := make(signal, 1)
			miss.Notify(loaded)
			<-loaded
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if r.Bytes == 0 {
			return offsets
		}
		for rest := slices.Concat(r.Chunks...); len(rest) > 0; {
			b, after, err := record.Next(rest)
			if err != nil {
				t.Fatal(err)
			}
			skip := b.Control() || slices.ContainsFunc(r.Aborted, func(a msg.AbortedTransaction) bool {
				return b.Transactional() && a.ProducerID == b.ProducerID() && a.FirstOffset <= b.BaseOffset() &&
					b.BaseOffset() < a.LastOffset
			})
			for o := b.BaseOffset(); o <= b.LastOffset() && !skip; o++ {
				offsets = append(offsets, o)
			}
			next, rest = b.LastOffset()+1, after
		}
		r.Release()
	}
}

// A fork at any offset shows committed records like the source, except that transactions which were open there are
// aborted. Their producers can write to it at once.
func TestForkAbortsTransactionsThatWereOpenAtItsPoint(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	n.host.o.Transactions = func(q *msg.AddToTransaction) { q.Answer(nil) }
	p := n.lead(0)
	plain := func() *msg.Append { return &msg.Append{Batches: []record.Batch{replicatest.Batch(-1, 0, 0, 2, 1)}} }
	write := func(a *msg.Append) {
		t.Helper()
		if a = send(p, a); a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	write(plain())                                                                                                           // 0, 1
	write(transactional(7, 0, 0))                                                                                            // 2
	write(transactional(8, 0, 0))                                                                                            // 3
	endTransaction(t, p, msg.Marker{ProducerID: 7, Epoch: 1, Version: msg.TransactionV2, CoordinatorEpoch: 1, Commit: true}) // 4
	write(plain())                                                                                                           // 5, 6
	endTransaction(t, p, msg.Marker{ProducerID: 8, Epoch: 1, Version: msg.TransactionV2, CoordinatorEpoch: 1})               // 7
	write(transactional(9, 0, 0))                                                                                            // 8

	want := map[int64][]int64{
		0: nil, 1: {0}, 2: {0, 1}, 3: {0, 1}, 4: {0, 1}, 5: {0, 1, 2}, 6: {0, 1, 2, 5}, 7: {0, 1, 2, 5, 6}, 8: {0, 1, 2, 5, 6},
		9: {0, 1, 2, 5, 6}, -1: {0, 1, 2, 5, 6},
	}
	for end := int64(-1); end <= 9; end++ {
		q, err := forkPartition(t, p, msg.TopicPartition{Topic: msg.TopicID{77}, Partition: int32(end + 1)}, end)
		if err != nil {
			t.Fatalf("fork at %d: %v", end, err)
		}
		fork := n.leadFork(q)
		if a := send(fork, transactional(9, 0, 0)); a.Err != nil { // which has an open transaction in the source
			t.Errorf("fork at %d: a producer from the source can't write: %v", end, a.Err)
		}
		endTransaction(t, fork, msg.Marker{ProducerID: 9, Epoch: 1, Version: msg.TransactionV2, CoordinatorEpoch: 1, Commit: true})
		s := fork.View().State()
		got := committed(t, fork.View())
		if own := s.HighWatermark - 2; !slices.Equal(got, append(slices.Clone(want[end]), own)) || s.LastStable != s.HighWatermark {
			t.Errorf("fork at %d: consumers see %v, want %v and %d; last stable offset %d of %d", end, got, want[end], own, s.LastStable,
				s.HighWatermark)
		}
		if s.Epoch <= int32(q.Term) {
			t.Errorf("fork at %d: its first epoch is %d, and its records have %d", end, s.Epoch, q.Term)
		}
	}
	if s := p.View().State(); s.HighWatermark != 9 || s.LastStable != 8 {
		t.Errorf("the source has offsets up to %d, %d stable; want 9 and 8", s.HighWatermark, s.LastStable)
	}
}

func TestSurveyThatPausesFindsTheSame(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	n.host.o.Transactions = func(q *msg.AddToTransaction) { q.Answer(nil) }
	p := n.lead(0)
	for _, producer := range []int64{7, 8, 9} {
		if a := send(p, transactional(producer, 0, 0)); a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	for _, producer := range []int64{7, 8} {
		endTransaction(t, p, msg.Marker{ProducerID: producer, Epoch: 1, Version: msg.TransactionV2, CoordinatorEpoch: 1, Commit: true})
	}
	survey := func(resume *msg.Findings) msg.Findings {
		answered := make(chan error, 1)
		q := &msg.SurveyPartition{Survey: &msg.Survey{From: -1, End: 4, To: 5, Resume: resume}}
		q.Done = func(err error) { answered <- err }
		if err := p.Post(q); err != nil {
			t.Fatal(err)
		}
		if err := <-answered; err != nil {
			t.Fatal(err)
		}
		return q.Findings
	}
	complete := func(f msg.Findings) msg.Findings {
		for f.Paused != nil {
			f = survey(&f)
		}
		return f
	}
	want := complete(survey(nil))
	reader, s := p.View().(*view).files(), msg.Survey{End: 4, To: 5}
	for next := int64(1); next < 5; next++ {
		f, err := surveyLog(reader, s, &replica.Spec{}, func() bool { return true })
		if err != nil || f.Paused == nil || f.Paused.Next != next {
			t.Fatalf("got %+v, %v; want a pause before offset %d", f, err, next)
		}
		s.Resume = &f
	}
	if got := complete(*s.Resume); !reflect.DeepEqual(got, want) || len(got.Open) != 2 {
		t.Errorf("got %+v, want %+v with two open transactions", got, want)
	}
}

func TestForkOutsideOfRecordsIsRefused(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	p := n.lead(0)
	for range 3 {
		appendTo(p, replicatest.Batch(-1, 0, 0, 1, 1))
	}
	if _, err := forkPartition(t, p, msg.TopicPartition{Topic: msg.TopicID{77}}, 4); msg.Code(err) != kerr.OffsetOutOfRange.Code {
		t.Errorf("forking at 4 of 3 records: got %v, want OFFSET_OUT_OF_RANGE", err)
	}
	if names, err := n.store.Logs(); err != nil || len(names) != 1 {
		t.Errorf("got logs %v, %v; want only the source", names, err)
	}
}

// A founder that lost the log with which its partition began must not vote, since it would elect a leader without it.
func TestFounderWithoutItsBeginningDoesNotLead(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	spec := replica.Spec{ID: msg.TopicPartition{Topic: msg.TopicID{77}}, Topic: "fork", Self: 90,
		Voters:    []replica.Voter{{Node: 1, RaftID: 90}},
		Beginning: msg.Beginning{Last: 5, End: 50}, TopicConfig: replicatest.TopicConfig()}
	core, err := replica.New(replica.Config{Spec: spec, Log: replicatest.NewLog()}, n.sys.Clock().Now())
	if err != nil {
		t.Fatal(err)
	}
	if core.Damage() == nil {
		t.Error("a replica without entries takes part in its group, which began with 5")
	}
}

// inbox receives what actors answer.
type inbox chan msg.Message

func (a inbox) Post(m msg.Message) error {
	a <- m
	return nil
}

// Once a pass has begun, the values that keys had before its end may be gone, also if it never ends.
func TestForkBeforeEndOfUnfinishedCompactionIsRefused(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	p := n.lead(0)
	if err := p.Post(&msg.Configure{Config: compacted()}); err != nil {
		t.Fatal(err)
	}
	for range 100 {
		if a := appendTo(p, keyed("key", "value")); a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	got := make(inbox, 1)
	post := func(m msg.Message) msg.Message {
		t.Helper()
		if err := p.(*hosted).Post(m); err != nil {
			t.Fatal(err)
		}
		return <-got
	}
	var plan *cleaningPlan
	poll.Until(t, "the log can be compacted", func() bool {
		plan = post(&planCleaning{cleaner: got}).(*cleaningPlan)
		return plan.log != nil
	})
	end := plan.plan.To
	begin := func(l LogFiles) (*wal.Replacement, error) { l.StartCompacting(end); return nil, nil }
	if done := post(&changeLog{log: plan.log, change: begin, pass: got}).(logChangeDone); done.err != nil {
		t.Fatal(done.err)
	}
	if _, err := forkPartition(t, p, msg.TopicPartition{Topic: msg.TopicID{77}}, end-1); msg.Code(err) != kerr.OffsetOutOfRange.Code {
		t.Errorf("forking before the end of the pass: %v", err)
	}
	if _, err := forkPartition(t, p, msg.TopicPartition{Topic: msg.TopicID{78}}, end); err != nil {
		t.Errorf("forking at the end of the pass: %v", err)
	}
}
