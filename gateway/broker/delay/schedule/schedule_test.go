//troupe:norace

package schedule

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/troupe/troupe/gateway/due"
)

// world is a staging partition, and the dumb twin of its cursor: a flag for each record.
type world struct {
	*testing.T
	*Schedule
	random    *rand.Rand
	now       int64
	log       []int64 // due times by offset; 0 for a record that is not committed
	delivered []bool
	logStart  int64
	stored    due.Cursor
	// The target rejects the offsets that are multiples of rejects, unless that is 0.
	rejects int64
}

func keyAt(offset int64) []byte { return [][]byte{nil, {1}, {2}, {3}, {4}}[offset%5] }

func (w *world) restart() {
	w.Schedule = New(w.stored, w.logStart, int64(len(w.log)), 4+w.random.IntN(30))
}

func (w *world) scan(scan Scan, wanted bool) {
	if !wanted {
		return
	}
	if scan.From < w.logStart {
		w.Fatalf("got a scan from offset %d, want at least the log start %d", scan.From, w.logStart)
	}
	next := min(scan.To, scan.From+1+w.random.Int64N(20))
	for offset := scan.From; offset < next; offset++ {
		if w.log[offset] != 0 && w.Covers(keyAt(offset), due.Position{Due: w.log[offset], Offset: offset}) {
			w.Add(scan, Entry{Position: due.Position{Due: w.log[offset], Offset: offset}})
		}
	}
	w.Scanned(scan, next)
}

// deliver takes a round, which is lost with the scheduler unless it is committed.
func (w *world) deliver(committed bool) {
	room := 1 + w.random.IntN(8)
	var taken []Entry
	passed, cursor := w.Take(w.now, func(e Entry) bool {
		room--
		switch {
		case room < 0:
			return false
		case w.Pass(keyAt(e.Offset), e):
		case w.rejects > 0 && e.Offset%w.rejects == 0:
			return w.Hold(keyAt(e.Offset), e, 4)
		default:
			taken = append(taken, e)
		}
		return true
	})
	ended := w.Ended()
	if ended {
		w.Schedule = w.Whole()
	}
	if !committed {
		w.restart()
	}
	if !committed || len(passed) == 0 && !ended {
		return
	}
	for _, e := range taken {
		if e.Due >= w.now || w.delivered[e.Offset] {
			w.Fatalf("at %d: got %+v, delivered before: %t; want a record that is due, once", w.now, e, w.delivered[e.Offset])
		}
		for earlier := e.Offset - 5; earlier >= 0 && keyAt(earlier) != nil; earlier -= 5 {
			if at := w.log[earlier]; at != 0 && at <= e.Due && !w.delivered[earlier] {
				w.Fatalf("got %+v, want offset %d of its key first, which was due at %d", e, earlier, at)
			}
		}
		w.delivered[e.Offset] = true
	}
	w.stored = cursor
	for offset := w.logStart; offset < int64(len(w.log)); offset++ {
		p := due.Position{Due: w.log[offset], Offset: offset}
		if got := cursor.Delivered(p) && !cursor.Held(keyAt(offset), p); w.log[offset] != 0 && got != w.delivered[offset] {
			w.Fatalf("offset %d in cursor %+v: got delivered %t, want %t", offset, cursor, got, w.delivered[offset])
		}
	}
}

func (w *world) step(appends bool) {
	switch n := w.random.IntN(100); {
	case n < 15 && appends:
		for range w.random.IntN(8) {
			w.log = append(w.log, []int64{0, w.now - w.random.Int64N(50), w.now + w.random.Int64N(400), w.now + 100}[w.random.IntN(4)])
			w.delivered = append(w.delivered, false)
		}
	case n < 35:
		w.scan(w.Tail(int64(len(w.log))))
	case n < 55:
		w.scan(w.Refill())
	case n < 80:
		w.deliver(!appends || w.random.IntN(20) > 0)
	case n < 85:
		w.logStart = max(w.logStart, w.Checkpoint())
	case n < 88:
		w.SetCapacity(4 + w.random.IntN(30))
		w.Upcoming(w.now+100, func(Entry) bool { return true })
	case n < 90 && len(w.Holds()) > 0 && !w.Releases():
		w.Schedule = w.Release(w.random.IntN(len(w.Holds())), w.logStart)
	default:
		w.now += w.random.Int64N(15) - 3 // clocks of leaders differ
	}
	if len(w.nearest) > w.capacity {
		w.Fatalf("got %d records in memory, want at most %d", len(w.nearest), w.capacity)
	}
}

func TestEveryRecordIsTakenOnceAndNotEarlyThroughRestartsAndHolds(t *testing.T) {
	for seed := range uint64(100) {
		w := &world{T: t, random: rand.New(rand.NewPCG(seed, 0)), now: 1000}
		w.restart()
		for n := range int64(1000) {
			w.rejects = int64(seed%2) * (7 + n/100)
			w.step(true)
		}
		w.rejects = 0
		for n := 0; n < 1_000_000 && (!w.Empty() || len(w.Holds()) > 0 || w.scanned < int64(len(w.log))); n++ {
			w.step(false)
		}
		for offset, at := range w.log {
			if at != 0 && !w.delivered[offset] {
				t.Fatalf("seed %d: got offset %d pending at %d, want it delivered since %d", seed, offset, w.now, at)
			}
		}
		if got := w.Checkpoint(); got != int64(len(w.log)) || !w.Empty() {
			t.Fatalf("seed %d: got checkpoint %d and %d pending, want the log's end %d and none", seed, got, w.Pending(), len(w.log))
		}
	}
}

func TestABacklogBeyondTheCapacityIsTakenInOrder(t *testing.T) {
	w := &world{T: t, random: rand.New(rand.NewPCG(1, 0)), now: 1000}
	for range 500 {
		w.log = append(w.log, 1+w.random.Int64N(100))
	}
	w.restart()
	var last due.Position
	for count := 0; count < len(w.log); {
		w.scan(w.Tail(int64(len(w.log))))
		w.scan(w.Refill())
		taken, _ := w.Take(w.now, func(Entry) bool { return true })
		for _, e := range taken {
			if !last.Before(e.Position) {
				t.Fatalf("got %+v after %+v, want ascending positions", e.Position, last)
			}
			last, count = e.Position, count+1
		}
	}
}

func TestUpcomingRecordsComeInOrderAndStayWhereTheyAre(t *testing.T) {
	s, random := New(due.Cursor{}, 0, 500, 500), rand.New(rand.NewPCG(1, 0))
	scan, _ := s.Tail(500)
	for offset := range int64(500) {
		s.Add(scan, Entry{Position: due.Position{Due: 1 + random.Int64N(100), Offset: offset}, Size: random.IntN(1000)})
	}
	s.Scanned(scan, 500)
	before := slices.Clone(s.nearest)
	var all, first []Entry
	s.Upcoming(50, func(e Entry) bool { all = append(all, e); return true })
	s.Upcoming(50, func(e Entry) bool { first = append(first, e); return len(first) < 10 })
	if !slices.Equal(s.nearest, before) {
		t.Error("got a heap whose entries have moved, want it only read")
	}
	if want, _ := s.Take(50, func(Entry) bool { return true }); !slices.Equal(all, want) || !slices.Equal(first, want[:10]) {
		t.Errorf("got %v, and at first %v, want %v", all, first, want)
	}
}

func TestARecordWithoutADueTimeKeepsTheLog(t *testing.T) {
	s := New(due.Cursor{}, 5, 7, 4)
	scan, _ := s.Tail(7)
	s.Skip(scan, 5)
	s.Add(scan, Entry{Position: due.Position{Due: 10, Offset: 6}})
	s.Scanned(scan, 7)
	taken, cursor := s.Take(11, func(Entry) bool { return true })
	if got := s.Checkpoint(); len(taken) != 1 || got != 5 || cursor.Start > 5 {
		t.Errorf("got %v, %+v and checkpoint %d, want one record, and offset 5 kept", taken, cursor, got)
	}
}

func TestACursorBeyondARewoundLogHidesNoNewRecord(t *testing.T) {
	s := New(due.Cursor{Start: 8, End: 9, Last: due.Position{Due: 20, Offset: 8}}, 0, 5, 4)
	scan, _ := s.Tail(6)
	if pending, _ := s.Add(scan, Entry{Position: due.Position{Due: 10, Offset: 5}}); scan.From != 5 || !pending {
		t.Errorf("got a scan from %d and pending %t, want 5 and true", scan.From, pending)
	}
}
