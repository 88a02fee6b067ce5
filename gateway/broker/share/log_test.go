package share

import (
	"errors"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/wal/record"
)

// scriptedLog ends at offset 5, and returns read and err.
type scriptedLog struct {
	msg.View
	read msg.ReadResult
	err  error
}

func (scriptedLog) State() *msg.State { return &msg.State{HighWatermark: 5, LastStable: 5} }

func (l scriptedLog) Read(msg.ReadRequest) (msg.ReadResult, error) {
	l.read.Release = func() {}
	return l.read, l.err
}

func TestQueueWaitsForUnreadableRecordsAndSkipsDeletedOnes(t *testing.T) {
	q, err := queue.New(queue.Settings{MaxLocks: 10, DeliveryLimit: 1}, queue.State{}, 5)
	if err != nil {
		t.Fatal(err)
	}
	tick := clock.NewVirtual(time.Time{}).AfterFunc(tickSpacing, func() {})
	a, p := &actor{Shares: &Shares{o: Options{Memory: budget.New(1 << 20)}}, timer: tick}, &partition{queue: q}
	for _, miss := range []error{nil, msg.ErrNotReadable} {
		p.unread = false
		if _, err := a.addBatch(p, scriptedLog{err: miss}); !errors.Is(err, errLater) || q.Next() != 0 || !p.unread || p.stirred {
			t.Fatalf("got %v at offset %d, unread %v, stirred %v, want a retry of offset 0 at a tick", err, q.Next(), p.unread, p.stirred)
		}
	}
	b := record.Build(make([]record.Record, 2), time.Unix(1, 0))
	for _, read := range []msg.ReadResult{{Chunks: [][]byte{b}, Bytes: len(b)}, {GapEnd: 5}} {
		if _, err := a.addBatch(p, scriptedLog{read: read}); err != nil {
			t.Fatal(err)
		}
	}
	if ready := q.Counts().Ready; ready != 2 || q.Next() != 5 {
		t.Errorf("got %d records before offset %d, want 2 before 5", ready, q.Next())
	}
}

func TestLargeBatchIsReadAgainOnlyWhenItsResponseHasRoom(t *testing.T) {
	tick := clock.NewVirtual(time.Time{}).AfterFunc(tickSpacing, func() {})
	a, p := &actor{Shares: &Shares{o: Options{Memory: budget.New(1 << 20)}}, timer: tick}, &partition{}
	b := record.Build([]record.Record{{Value: make([]byte, 2*windowBytes)}}, time.Unix(1, 0))
	transit := budget.New(windowBytes)
	other, own := transit.For(p.principal), transit.For(p.principal)
	other.GrowAtOnce(len(b))
	try := func(want queue.Verdict, wantsRead bool) {
		t.Helper()
		p.cache = cache{} // as when memory is tight
		log := scriptedLog{read: msg.ReadResult{Chunks: [][]byte{b}, Bytes: len(b)}}
		g := gatherer{actor: a, partition: p, view: log, call: &call{Request: &Request{Memory: &own}}}
		if got := g.check(0); got != want || (p.cache.size() > 0) != wantsRead {
			t.Fatalf("got the verdict %v after reading %d bytes, want %v, and a read: %v", got, p.cache.size(), want, wantsRead)
		}
	}
	try(queue.Stop, true)
	try(queue.Stop, false)
	other.Release()
	try(queue.Fits, true)
	if own.Held() != len(b) {
		t.Errorf("got %d bytes reserved, want %d", own.Held(), len(b))
	}
}

func TestSlowObjectStoreIsReportedAndKeepsNoFetchWaiting(t *testing.T) {
	for name, state := range map[string]queue.State{"serving": {}, "restoring": stateWithAnUnfinishedRecord(t)} {
		q, err := queue.New(queue.Settings{MaxLocks: 10, DeliveryLimit: 3}, state, 5)
		if err != nil || q.Restoring() != (name == "restoring") {
			t.Fatalf("%s: got %v, want a queue in that state", name, err)
		}
		began := time.Unix(1, 0)
		tick := clock.NewVirtual(began).AfterFunc(tickSpacing, func() {})
		a, p := &actor{Shares: &Shares{o: Options{Memory: budget.New(1 << 20)}}, timer: tick}, &partition{queue: q}
		c := &call{member: &member{}, fetching: true, from: []*partition{p}, done: func(*Response) {}}
		a.late = []*call{c}
		for _, waited := range []time.Duration{0, loadWait / 2, loadWait} {
			a.now = began.Add(waited)
			_, err := a.addBatch(p, scriptedLog{err: &msg.Miss{}})
			a.endLate()
			if want := waited == loadWait; !errors.Is(err, errLater) || c.responded != want || (p.explain() != "") != want {
				t.Errorf("%s, after %v: got %v, a response %v and the problem %q, want both %v", name, waited, err, c.responded,
					p.explain(), want)
			}
		}
		if _, err := a.addBatch(p, scriptedLog{read: msg.ReadResult{GapEnd: 5}}); err != nil || p.isStalledBy(&msg.Miss{}, a.now) {
			t.Errorf("%s: got %v, or a stall at the first miss after a read, want neither", name, err)
		}
	}
}

func stateWithAnUnfinishedRecord(t *testing.T) queue.State {
	q, err := queue.New(queue.Settings{MaxLocks: 10, DeliveryLimit: 3, Lock: time.Minute}, queue.State{}, 5)
	if err != nil {
		t.Fatal(err)
	}
	q.Add(0, 0, true)
	q.Acquire(queue.Demand{Member: "m", Max: 1, Waiting: 1}, time.Unix(1, 0), func(int64) queue.Verdict { return queue.Fits })
	return q.Save()
}
