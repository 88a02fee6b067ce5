//troupe:norace

package delay

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/delay/schedule"
	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/wal/record"
)

var firstDue = time.UnixMilli(2_000_000_000_000)

// memoryView is a log whose batches have perBatch records each.
type memoryView struct {
	msg.View
	batches []record.Batch
	// bytesRead counts what Read has returned.
	bytesRead int
}

const perBatch = 100

func (v *memoryView) State() *msg.State {
	return &msg.State{LastStable: int64(len(v.batches) * perBatch)}
}

func (v *memoryView) Read(q msg.ReadRequest) (msg.ReadResult, error) {
	got := msg.ReadResult{Release: func() {}}
	for _, b := range v.batches[q.Offset/perBatch:] {
		if got.Bytes > 0 && got.Bytes+len(b) > q.MaxBytes {
			break
		}
		got.Chunks, got.Bytes = append(got.Chunks, b), got.Bytes+len(b)
	}
	v.bytesRead += got.Bytes
	return got, nil
}

// scattered returns a scheduler that has scanned a log in which a record is due after each interval, in random order.
func scattered(t testing.TB, records int, interval time.Duration) (*scheduler, *memoryView) {
	v, batch := &memoryView{}, []record.Record{}
	for offset, n := range rand.New(rand.NewPCG(1, 2)).Perm(records) {
		at := fmt.Append(nil, firstDue.Add(time.Duration(n)*interval).UnixMilli())
		headers := []record.Header{{Key: due.AtHeader, Value: at}}
		batch = append(batch, record.Record{Value: fmt.Appendf(nil, "%100d", offset), Headers: headers})
		if len(batch) == perBatch {
			b := record.Build(batch, firstDue)
			b.Stamp(int64(offset+1-perBatch), 1)
			v.batches, batch = append(v.batches, b), nil
		}
	}
	s := &scheduler{schedule: schedule.New(due.Cursor{}, 0, int64(records), maxScheduled), copies: copies{limit: enoughCopyBytes}}
	for tail, wanted := s.schedule.Tail(int64(records)); wanted; tail, wanted = s.schedule.Tail(int64(records)) {
		if err := s.scan(stagedLog{view: v, memory: new(expand.Turn)}, tail, firstDue.Add(-time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	return s, v
}

// readAhead makes a plan if one is needed, and reads it.
func (s *scheduler) readAhead(t testing.TB, v *memoryView, now time.Time) {
	if s.copies.stale(s.schedule, now) {
		s.copies.plan(s.schedule, now)
	}
	for len(s.copies.missing) > 0 {
		if err := s.readCopies(stagedLog{view: v, memory: new(expand.Turn)}, now); err != nil {
			t.Fatal(err)
		}
	}
}

// deliverFor takes a round every 10 ms, in which each record that is due has to be ready.
func (s *scheduler) deliverFor(t testing.TB, v *memoryView, d time.Duration) {
	for now := firstDue; now.Before(firstDue.Add(d)); now = now.Add(roundInterval) {
		s.readAhead(t, v, now)
		s.schedule.Take(now.UnixMilli(), func(e schedule.Entry) bool {
			if got, want := string(s.copies.byOffset[e.Offset].Value), fmt.Sprintf("%100d", e.Offset); got != want {
				t.Fatalf("offset %d: got the value %q, want %q", e.Offset, got, want)
			}
			s.copies.remove(e)
			return true
		})
	}
}

func TestScatteredRecordsCostOnePassOverTheLogInTwoSeconds(t *testing.T) {
	s, v := scattered(t, 10_000, 10*time.Millisecond)
	scanned := v.bytesRead
	s.deliverFor(t, v, 10*time.Second)
	if got := float64(v.bytesRead-scanned) / float64(scanned); got > 5.5 {
		t.Errorf("got %.1f passes in 10 s, want 5", got)
	}
}

func TestReadingAheadDecodesOnlyTheRecordsThatAreDueSoon(t *testing.T) {
	const records = 10_000
	s, v := scattered(t, records, 10*time.Millisecond)
	allocations := testing.AllocsPerRun(1, func() {
		s.copies = copies{limit: enoughCopyBytes}
		s.readAhead(t, v, firstDue)
	})
	if got := len(s.copies.byOffset); got != 400 || allocations > records/2 {
		t.Errorf("got %d copies with %.0f allocations, want 400 with far fewer than one for each of the log's %d records", got, allocations,
			records)
	}
}

// BenchmarkReadAhead delivers from a million scattered records for 10 s of virtual time, without the cost of reading files.
func BenchmarkReadAhead(b *testing.B) {
	for b.Loop() {
		b.StopTimer()
		s, v := scattered(b, 1_000_000, 100*time.Microsecond)
		b.StartTimer()
		s.deliverFor(b, v, 10*time.Second)
	}
}

func TestScanContinuesAtTheRecordThatHadNoMemory(t *testing.T) {
	const first, second = 40, 70
	records := slices.Repeat([]record.Record{{Headers: []record.Header{{Key: due.DelayHeader, Value: []byte("0")}}}}, perBatch)
	records[first].Headers = append(make([]record.Header, 30_000), records[0].Headers...)
	records[second].Headers = append(make([]record.Header, 60_000), records[0].Headers...)
	memory := budget.New(1 << 20)
	client := memory.For(auth.Principal{Name: "ann"})
	client.GrowAtOnce(1 << 30)
	log := stagedLog{view: &memoryView{batches: []record.Batch{record.Build(records, firstDue)}},
		memory: expand.NewTurn(memory, expand.Background, func(granted func()) { granted() })}
	s := &scheduler{schedule: schedule.New(due.Cursor{}, 0, perBatch, maxScheduled), copies: copies{limit: 1 << 20}}
	scan := func(want int64) {
		t.Helper()
		tail, _ := s.schedule.Tail(perBatch)
		if err := s.scan(log, tail, firstDue); err != nil || s.schedule.Pending() != want {
			t.Fatalf("got %d pending records and error %v, want %d", s.schedule.Pending(), err, want)
		}
	}
	scan(first)
	scan(first)
	client.Release()
	scan(perBatch)
	if got := len(s.copies.byOffset); got != perBatch-2 {
		t.Errorf("got %d copies, want all %d but the two whose headers exceed the limit", got, perBatch)
	}
}
