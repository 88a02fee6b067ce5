//troupe:norace

package queue

import (
	"cmp"
	"errors"
	"fmt"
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
	t   testing.TB
	log []Key
	now time.Time
	// The log begins at first, and lacks the compacted offsets. reads counts the records that were read.
	first     int64
	compacted map[int64]bool
	reads     int
	// stored is what the coordinator has, and written the bytes that it has got.
	stored  State
	written int
	// shallow, unless it is 0, replaces keyDepth.
	shallow int
}

func newBench(t testing.TB, s Settings, log []Key) *bench {
	b := &bench{t: t, log: log, now: time.UnixMilli(1e12)}
	b.restore(s, State{})
	return b
}

func (b *bench) restore(s Settings, state State) {
	var err error
	if b.Queue, err = New(s, state, int64(len(b.log))); err != nil {
		b.t.Fatal(err)
	}
	b.ResumeLocks(b.now)
	b.depth = cmp.Or(b.shallow, b.depth)
	b.Trim(b.first)
	for b.Restoring() {
		b.read()
	}
}

func (b *bench) read() {
	b.reads++
	if at := b.Next(); b.compacted[at] {
		b.Skip(at + 1)
	} else {
		b.Add(at, b.log[at], at%10 == 9)
	}
}

func (b *bench) readAgain(batches int) {
	for at, needed := b.NextAgain(); needed && batches != 0; at, needed = b.NextAgain() {
		end := min(at-at%10+10, int64(len(b.log)))
		for at -= at % 10; at < end; at++ {
			b.reads++
			if !b.compacted[at] {
				b.AddAgain(at, b.log[at], false)
			}
		}
		b.SkipAgain(end)
		batches--
	}
}

func (b *bench) check(offset int64) Verdict {
	if b.compacted[offset] {
		return Gone
	}
	return Fits
}

func (b *bench) store(s State) {
	b.written += len(s.Ranges)
	if s.Appends {
		s.Ranges = append(b.stored.Ranges, s.Ranges...)
	}
	b.stored = s
}

// commit does what a node does after each change.
func (b *bench) commit() {
	b.Tick(b.now)
	b.Trim(b.first)
	b.readAgain(-1)
	if b.Changed() {
		b.store(b.SaveChanges())
		b.Saved()
	}
}

func (b *bench) acquire(d Demand) []Range {
	b.Tick(b.now)
	b.Trim(b.first)
	for b.Next() < int64(len(b.log)) && (b.Wants(d) || b.Next()%10 != 0 && !b.Full()) {
		b.read()
	}
	d.Unread = int64(len(b.log)) - b.Next()
	return b.Acquire(d, b.now, b.check)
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
	if got := b.Save(); got.Start != 0 || got.Finished != 3*maxUnfinished || len(got.Ranges) > 16 || len(b.blocks) > 1 {
		t.Errorf("got %+v and %d blocks, want a small state in which all but the first record are finished", got, len(b.blocks))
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

func TestLastHolderMayAcceptLateUntilTheRecordIsDeliveredAgainOrGivenUp(t *testing.T) {
	s := defaults
	s.Backoff, s.DeadLetters, s.DeliveryLimit = time.Second, true, 3
	wait := func(d time.Duration) func(*bench) { return func(b *bench) { b.now = b.now.Add(d); b.Tick(b.now) } }
	take := func(member string) func(*bench) { return func(b *bench) { b.acquire(Demand{Member: member, Max: 1}) } }
	ack := func(member string, o Outcome) func(*bench) { return func(b *bench) { b.ack(member, 0, 0, o) } }
	expire, pause := wait(s.Lock), wait(time.Minute)
	for name, c := range map[string]struct {
		steps   []func(*bench)
		outcome Outcome
		asKafka bool
		want    error
	}{
		"in its backoff":          {[]func(*bench){expire}, Accept, false, nil},
		"after its backoff":       {[]func(*bench){expire, pause}, Accept, false, nil},
		"over Kafka's protocol":   {[]func(*bench){expire}, Accept, true, ErrNotHeld},
		"with another outcome":    {[]func(*bench){expire}, Renew, false, ErrNotHeld},
		"after its own release":   {[]func(*bench){ack("a", Release)}, Accept, false, ErrNotHeld},
		"while another holds it":  {[]func(*bench){expire, pause, take("b")}, Accept, false, ErrNotHeld},
		"after another's lock":    {[]func(*bench){expire, pause, take("b"), expire}, Accept, false, ErrNotHeld},
		"after another's release": {[]func(*bench){expire, pause, take("b"), ack("b", Release)}, Accept, false, ErrNotHeld},
		"after its last attempt":  {[]func(*bench){expire, pause, take("a"), expire, pause, take("a"), expire}, Accept, false, ErrNotHeld},
	} {
		b := newBench(t, s, make([]Key, 1))
		b.wantTaken("a", 1, "[{0 0 1}]")
		for _, step := range c.steps {
			step(b)
		}
		err := b.Acknowledge("a", []Ack{{Outcome: c.outcome}}, c.asKafka, b.now)
		if finished := b.Save().Start == 1; !errors.Is(err, c.want) || finished != (c.want == nil) {
			t.Errorf("%s: got %v, and finished is %v, want %v", name, err, finished, c.want)
		}
	}
}

func TestOnlyARecordThatWasAlwaysReleasedHasCrashedNoMember(t *testing.T) {
	release := func(b *bench) { b.ack("a", 0, 0, Release) }
	expire := func(b *bench) { b.now = b.now.Add(defaults.Lock); b.Tick(b.now) }
	leave := func(b *bench) { b.Leave("a", b.now) }
	for name, c := range map[string]struct {
		ends []func(*bench)
		want bool
	}{
		"never delivered":  {nil, false},
		"released twice":   {[]func(*bench){release, release}, true},
		"expired at first": {[]func(*bench){expire, release}, false},
		"expired at last":  {[]func(*bench){release, expire}, false},
		"its member gone":  {[]func(*bench){release, leave}, false},
		"after a failover": {[]func(*bench){func(b *bench) { release(b); b.restore(defaults, b.Save()) }, release}, false},
	} {
		b := newBench(t, defaults, make([]Key, 1))
		for _, end := range c.ends {
			b.acquire(Demand{Member: "a", Max: 1})
			end(b)
		}
		if got := b.WereReleased(b.acquire(Demand{Member: "a", Max: 1})); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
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

func TestStateInTheOldFormatContinuesInTheNewOne(t *testing.T) {
	s := defaults
	s.Ordered = true
	b := newBench(t, s, []Key{1, 1, 1, 2})
	b.first = 1
	b.restore(s, State{Start: 1, Ranges: []byte{1, 1, 0, 1, 1, 0}}) // offset 1 has failed once
	b.wantTaken("a", 10, "[{1 1 2} {3 3 1}]")
	b.ack("a", 1, 1, Accept)
	b.commit()
	b.restore(s, b.stored)
	b.wantTaken("a", 10, "[{2 3 1}]")
}

func everybody(string) bool { return true }

func TestLockKeepsItsRemainingTimeThroughAHandover(t *testing.T) {
	for later, want := range map[time.Duration]time.Duration{
		-time.Hour: defaults.Lock, time.Minute: defaults.Lock, longestPause + defaults.Lock: 0,
	} {
		b := newBench(t, defaults, make([]Key, 2))
		b.wantTaken("kept", 1, "[{0 0 1}]")
		b.wantTaken("other", 1, "[{1 1 1}]")
		state := b.HandOver(func(member string) bool { return member == "kept" }, b.now)
		b.now = b.now.Add(later)
		b.restore(defaults, state)
		if got := b.Deadline().Sub(b.now); got != want || !b.Holds("kept") || b.Holds("other") {
			t.Errorf("%v later: got %d locks for %v, want one for %v", later, b.Counts().Locked, got, want)
		}
	}
}

// The bytes are those of release 9afeb794. Never change them: see docs/CONTRIBUTING.md.
func TestStateKeepsItsBytes(t *testing.T) {
	s := defaults
	s.Ordered, s.DeadLetters, s.Backoff = true, true, time.Second
	b := newBench(t, s, []Key{1, 2, 3, 4, 1, 1, 1})
	b.depth = 1
	b.wantTaken("a", 10, "[{0 3 1}]")
	b.ack("a", 0, 0, Release)
	b.ack("a", 1, 1, Accept)
	b.ack("a", 2, 2, Reject)
	const want = "0207" + "010024d0cfa8ca9a3a" + "0101350000000000000003" + "01003390c5030000000000000004000161" + "80a094a58d1d" +
		"010002" + "00" + "01" + "0000000000000001050204"
	if got := fmt.Sprintf("%x", b.HandOver(everybody, b.now).Ranges); got != want {
		t.Errorf("stored states must stay readable\n got %s\nwant %s", got, want)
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

func TestReopenedRecordComesAfterThoseOfItsKeyThatWait(t *testing.T) {
	s := defaults
	s.Ordered = true
	for seed := range 10 * *seeds {
		r := rand.New(rand.NewPCG(seed, 0))
		b := newBench(t, s, nil)
		b.shallow = 1 + r.IntN(6)
		b.depth = b.shallow
		var want, dead []int64
		for step := 0; step < 80 || len(want) > 0; step++ {
			switch n := r.IntN(10); {
			case step < 80 && n < 4:
				want, b.log = append(want, int64(len(b.log))), append(b.log, 1, Key(0))
				for b.Next() < int64(len(b.log)) {
					b.read()
				}
				if n < 2 && len(dead) > 0 {
					b.Reopen(dead[0], 1)
					want, dead = append(want, dead[0]), dead[1:]
				}
			case n == 4:
				b.commit()
				b.restore(s, b.stored)
			case n == 5:
				b.store(b.SaveChanges())
				b.Saved()
			case n > 6 && len(want) > 0:
				b.commit()
				var got []int64
				for _, taken := range b.acquire(Demand{Member: "a", Max: 1000}) {
					b.ack("a", taken.First, taken.Last, Reject)
					for offset := taken.First + taken.First%2; offset <= taken.Last; offset += 2 {
						got = append(got, offset)
					}
				}
				if !slices.Equal(got, want[:1]) {
					t.Fatalf("seed %d, step %d: got %v, want the first of %v", seed, step, got, want)
				}
				want, dead = want[1:], append(dead, want[0])
			}
		}
	}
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

func FuzzState(f *testing.F) {
	f.Add(int64(5), []byte{1, 9, 0, 2, 1, 0, 3, 1, 2, 99})
	f.Add(int64(5), []byte("\x01\t\x03\x02\x01\xe3\xe3\xe3\xe3\xe3\xe3\xe3\xe3c")) // a time beyond latestTime
	f.Add(int64(0), []byte{2, 9, 2, 1, 35, 8, 0, 1, 97, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 5, 2, 4, 9, 1, 1, 0, 0, 0})
	f.Fuzz(func(t *testing.T, start int64, ranges []byte) {
		var q *Queue
		var err error
		fuzzing.CheckMemory(t, 128*len(ranges)+512<<10, func() { q, err = New(defaults, State{Start: start, Ranges: ranges}, 1000) })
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
