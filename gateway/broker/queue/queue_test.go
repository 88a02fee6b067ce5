package queue

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/test/fuzzing"
)

var defaults = Settings{Lock: 30 * time.Second, MaxLocks: 2000, DeliveryLimit: 5, MaxBackoff: time.Minute, Renews: true}

// bench is a queue on a log in which each record is its key, and a batch has ten.
type bench struct {
	*Queue
	t   *testing.T
	log []Key
	now time.Time
}

func newBench(t *testing.T, s Settings, log []Key) *bench {
	b := &bench{t: t, log: log, now: time.UnixMilli(1e12)}
	b.restore(s, State{})
	return b
}

func (b *bench) restore(s Settings, state State) {
	var err error
	if b.Queue, err = New(s, state, int64(len(b.log))); err != nil {
		b.t.Fatal(err)
	}
	for b.Restoring() {
		b.read()
	}
}

func (b *bench) read() { b.Add(b.Next(), b.log[b.Next()], b.Next()%10 == 9) }

func (b *bench) acquire(d Demand) []Range {
	b.Tick(b.now)
	for b.Next() < int64(len(b.log)) && (b.Wants(d) || b.Next()%10 != 0 && !b.Full()) {
		b.read()
	}
	d.Unread = int64(len(b.log)) - b.Next()
	return b.Acquire(d, b.now, func(int64) Verdict { return Fits })
}

func (b *bench) wantTaken(member string, n int, want string) {
	b.t.Helper()
	if got := fmt.Sprint(b.acquire(Demand{Member: member, Max: n})); got != want {
		b.t.Fatalf("%s takes %d: got %s, want %s", member, n, got, want)
	}
}

func (b *bench) ack(member string, first, last int64, o Outcome) {
	b.t.Helper()
	if err := b.Acknowledge(member, []Ack{{First: first, Last: last, Outcome: o}}, false, b.now); err != nil {
		b.t.Fatal(err)
	}
}

func size(all []Range) (n int) {
	for _, r := range all {
		n += int(r.Last-r.First) + 1
	}
	return n
}

func TestTwentyMembersThatComeOneAfterTheOtherAllGetRecords(t *testing.T) {
	b := newBench(t, defaults, make([]Key, 100_000))
	for n := range 20 {
		d := Demand{Member: fmt.Sprint(n), Max: 500, New: true}
		if got := b.acquire(d); got == nil {
			t.Fatalf("member %d: got nothing, want records", n)
		}
		b.acquire(d) // clients fetch ahead
	}
}

func TestRequestsThatWaitTogetherGetEqualParts(t *testing.T) {
	b := newBench(t, defaults, make([]Key, 100))
	for waiting := 20; waiting > 0; waiting-- {
		if got := size(b.acquire(Demand{Member: fmt.Sprint(waiting), Max: 500, Waiting: waiting, WholeBatches: true})); got != 5 {
			t.Fatalf("with %d waiting: got %d records, want 5", waiting, got)
		}
	}
}

func TestOnlyWholeBatchesExceedTheNumberOfRecords(t *testing.T) {
	for whole, want := range map[bool]int{false: 13, true: 20} {
		if got := size(newBench(t, defaults, make([]Key, 100)).acquire(Demand{Member: "a", Max: 13, WholeBatches: whole})); got != want {
			t.Errorf("whole batches %v: got %d records, want %d", whole, got, want)
		}
	}
}

func TestSlowRecordHoldsNothingUp(t *testing.T) {
	b := newBench(t, defaults, make([]Key, 3*maxUnfinished+1))
	b.wantTaken("slow", 1, "[{0 0 1}]")
	for got := b.acquire(Demand{Member: "a", Max: 500}); got != nil; got = b.acquire(Demand{Member: "a", Max: 500}) {
		b.ack("a", got[0].First, got[0].Last, Accept)
	}
	if got := b.Save(); got.Start != 0 || got.Finished != 3*maxUnfinished || len(got.Ranges) > 16 || len(b.entries) > 2 {
		t.Errorf("got %+v and %d entries, want a small state in which all but the first record are finished", got, len(b.entries))
	}
}

func TestBackoffDoublesUpToItsLimitAndSurvivesAFailover(t *testing.T) {
	s := defaults
	s.Backoff, s.MaxBackoff = time.Second, 3*time.Second
	b := newBench(t, s, make([]Key, 1))
	b.wantTaken("a", 1, "[{0 0 1}]")
	for n, pause := range []time.Duration{time.Second, 2 * time.Second, 3 * time.Second} {
		b.ack("a", 0, 0, Release)
		b.restore(s, b.Save())
		b.now = b.now.Add(pause - time.Millisecond)
		b.wantTaken("a", 1, "[]")
		b.now = b.now.Add(time.Millisecond)
		b.wantTaken("a", 1, fmt.Sprintf("[{0 0 %d}]", n+2))
	}
}

func TestRenewedLockLastsAndExpiredOneEnds(t *testing.T) {
	b := newBench(t, defaults, make([]Key, 2))
	b.wantTaken("a", 2, "[{0 1 1}]")
	b.now = b.now.Add(20 * time.Second)
	b.ack("a", 0, 0, Renew)
	b.now = b.now.Add(20 * time.Second)
	b.wantTaken("b", 2, "[{1 1 2}]")
	if err := b.Acknowledge("a", []Ack{{First: 0, Last: 1, Outcome: Accept}}, false, b.now); !errors.Is(err, ErrNotHeld) {
		t.Errorf("got %v, want %v", err, ErrNotHeld)
	}
	b.ack("a", 0, 0, Return)
	b.wantTaken("b", 2, "[{0 0 1}]")
}

func TestLastAttemptComesAloneAndThenTheRecordIsGivenUp(t *testing.T) {
	for _, letters := range []bool{false, true} {
		s := defaults
		s.DeadLetters = letters
		b := newBench(t, s, make([]Key, 2))
		for n := range 4 {
			b.wantTaken("a", 10, fmt.Sprintf("[{0 1 %d}]", n+1))
			b.Leave("a", b.now)
		}
		b.wantTaken("a", 10, "[{0 0 5}]")
		b.Leave("a", b.now)
		b.restore(s, b.Save())
		b.Archive(b.Dying(10))
		want := map[bool]Totals{false: {Dropped: 1}, true: {DeadLettered: 1}}[letters]
		if got := b.Save(); got.Start != 1 || got.Totals != want {
			t.Errorf("dead letters %v: got %+v, want the start 1 and %+v", letters, got, want)
		}
	}
}

func TestSecondOfTwoAttemptsComesAlone(t *testing.T) {
	s := defaults
	s.DeliveryLimit = 2
	b := newBench(t, s, make([]Key, 5))
	b.wantTaken("a", 10, "[{0 4 1}]")
	b.Leave("a", b.now)
	b.wantTaken("a", 10, "[{0 0 2}]")
}

func TestNextRecordOfAKeyWaitsUntilThePreviousOneIsSaved(t *testing.T) {
	s := defaults
	s.Ordered = true
	b := newBench(t, s, []Key{1, 1, 2, 0, 0})
	b.wantTaken("a", 10, "[{0 0 1} {2 4 1}]")
	b.Save()
	b.ack("a", 0, 0, Accept)
	b.Saved() // of the state before
	b.wantTaken("b", 10, "[]")
	b.Save()
	b.Saved()
	b.wantTaken("b", 10, "[{1 1 1}]")
}

func TestHotKeyFillsOnlyABoundedLookAhead(t *testing.T) {
	s := defaults
	s.Ordered = true
	b := newBench(t, s, slices.Repeat([]Key{1}, 2*maxUnfinished))
	b.wantTaken("a", 10, "[{0 0 1}]")
	if got := b.Unfinished(); got > maxUnfinished || !b.Full() || b.Save().Ranges != nil {
		t.Errorf("got %d records and the state %v, want at most %d, none of them saved", got, b.Save(), maxUnfinished)
	}
}

func TestReopenedRecordComesOnceMoreAlsoAfterAFailover(t *testing.T) {
	b := newBench(t, defaults, make([]Key, 5))
	b.wantTaken("a", 5, "[{0 4 1}]")
	b.ack("a", 0, 4, Reject)
	for _, offset := range []int64{3, 1, 3} {
		b.Reopen(offset, 0)
	}
	b.restore(defaults, b.Save())
	b.wantTaken("a", 5, "[{1 1 1} {3 3 1}]")
}

func TestStateIsCutWhereTheLogEnds(t *testing.T) {
	b := newBench(t, defaults, make([]Key, 10))
	b.wantTaken("a", 10, "[{0 9 1}]")
	b.ack("a", 1, 9, Accept)
	b.log = b.log[:4]
	b.restore(defaults, b.Save())
	b.log = b.log[:6]
	b.wantTaken("a", 10, "[{0 0 1} {4 5 1}]")
}

// model is the simplest statement of what may be delivered.
type model struct {
	holder           map[int64]string
	done, doneSaved  map[int64]bool
	pending, durable State
	donePending      map[int64]bool
}

func TestRandomMembersAndFailoversKeepAllPromises(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		s := Settings{Lock: time.Hour, MaxLocks: 1 + r.IntN(20), DeliveryLimit: 200, Ordered: seed%2 == 0, DeadLetters: r.IntN(2) == 0,
			Renews: true, Backoff: time.Duration(r.IntN(2)) * time.Millisecond}
		log := make([]Key, 60)
		for i := range log {
			log[i] = Key(r.IntN(6))
		}
		b, m := newBench(t, s, log), &model{holder: map[int64]string{}, done: map[int64]bool{}, doneSaved: map[int64]bool{}}
		for step := 0; m.durable.Start < int64(len(log)); step++ {
			if step > 100_000 {
				t.Fatalf("seed %d: got stuck at %+v, want all records finished", seed, m.durable)
			}
			b.now = b.now.Add(time.Millisecond)
			m.step(b, r, s)
		}
		if len(m.doneSaved) != len(log) {
			t.Fatalf("seed %d: got %d records acknowledged, want all %d", seed, len(m.doneSaved), len(log))
		}
	}
}

func (m *model) step(b *bench, r *rand.Rand, s Settings) {
	switch member, n := fmt.Sprint(r.IntN(3)), r.IntN(100); {
	case n < 25:
		for _, taken := range b.acquire(Demand{Member: member, Max: 1 + r.IntN(8), Waiting: r.IntN(3)}) {
			for offset := taken.First; offset <= taken.Last; offset++ {
				m.deliver(b, s, member, offset)
			}
		}
	case n < 85:
		for offset := range int64(len(b.log)) {
			if outcome := Accept + Outcome(r.IntN(5)); m.holder[offset] == member && r.IntN(4) == 0 {
				if b.ack(member, offset, offset, outcome); outcome != Renew {
					delete(m.holder, offset)
				}
				if outcome == Accept || outcome == Reject {
					m.done[offset] = true
				}
			}
		}
	case n < 90:
		b.Archive(b.Dying(2))
	case n < 94:
		m.pending, m.donePending = b.Save(), maps.Clone(m.done)
	case n < 99 && m.donePending != nil:
		m.durable, m.doneSaved, m.donePending = m.pending, m.donePending, nil
		b.Saved()
	case n == 99:
		b.restore(s, m.durable)
		m.holder, m.done, m.donePending = map[int64]string{}, maps.Clone(m.doneSaved), nil
	}
}

func (m *model) deliver(b *bench, s Settings, member string, offset int64) {
	if m.done[offset] || m.holder[offset] != "" || len(m.holder) >= s.MaxLocks {
		b.t.Fatalf("got offset %d, which is done (%v) or held (%q), beside %d locks", offset, m.done[offset], m.holder[offset],
			len(m.holder))
	}
	for before, key := range b.log[:offset] {
		if s.Ordered && key != 0 && key == b.log[offset] && !m.doneSaved[int64(before)] {
			b.t.Fatalf("got offset %d, want it only after %d with the same key is saved", offset, before)
		}
	}
	m.holder[offset] = member
}

func FuzzState(f *testing.F) {
	f.Add(int64(5), []byte{1, 9, 0, 2, 1, 0, 3, 1, 2, 99})
	f.Fuzz(func(t *testing.T, start int64, ranges []byte) {
		var q *Queue
		var err error
		fuzzing.CheckMemory(t, 128*len(ranges)+4<<10, func() { q, err = New(defaults, State{Start: start, Ranges: ranges}, 1000) })
		if err != nil {
			return
		}
		for q.Restoring() {
			q.Add(q.Next(), 0, true)
		}
		if _, err := New(defaults, q.Save(), 1000); err != nil {
			t.Errorf("got %v for a state that was saved, want no error", err)
		}
	})
}
