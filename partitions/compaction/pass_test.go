package compaction

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// scenario is a log of frames with one batch each, which passes rewrite.
type scenario struct {
	t       *testing.T
	frames  []wal.Frame
	next    int64
	now     int64 // milliseconds
	from    int64
	options Options
	// duration is how long a pass takes.
	duration time.Duration
}

func newScenario(t *testing.T) *scenario {
	return &scenario{t: t, now: 10_000, options: Options{MapBytes: 1 << 16}}
}

// write appends a batch. Its records are given as "key=value", "key" for a tombstone, or "=value" without a key.
func (s *scenario) write(stamp func(record.Batch), records ...string) {
	var list []record.Record
	for _, r := range records {
		key, value, hasValue := strings.Cut(r, "=")
		e := record.Record{Timestamp: 1000 + s.next, Value: []byte(value)}
		if key != "" {
			e.Key = []byte(key)
		}
		if !hasValue {
			e.Value = nil
		}
		list = append(list, e)
	}
	s.add(record.Build(list, time.UnixMilli(1)), stamp)
}

func (s *scenario) add(b record.Batch, stamp func(record.Batch)) {
	if stamp != nil {
		stamp(b)
	}
	b.Stamp(s.next, 1)
	f := append(wal.NewFrame(len(b)), b...)
	f.Seal(wal.KindRecords, 1, s.next, uint32(b.Count()), b.MaxTimestamp())
	s.frames, s.next = append(s.frames, f), s.next+int64(b.Count())
}

// end appends the marker of a producer's transaction.
func (s *scenario) end(producer int64, commit bool) {
	s.add(record.BuildMarker(record.Marker{ProducerID: producer, Commit: commit}, time.UnixMilli(1)), nil)
}

func from(producer int64, sequence int32) func(record.Batch) {
	return func(b record.Batch) { b.StampProducer(producer, 0, sequence) }
}

func inTransaction(producer int64, sequence int32) func(record.Batch) {
	return func(b record.Batch) { b.StampProducer(producer, 0, sequence); b.StampTransaction() }
}

// compact makes one pass over the log.
func (s *scenario) compact() {
	s.t.Helper()
	s.options.Now = time.UnixMilli(s.now)
	plan := Plan{From: s.from, To: s.next, groups: []Group{{1, 2, 0, s.next, 1}}, config: Config{DeleteRetention: time.Second}}
	pass := NewPass(plan, s.options)
	for _, f := range s.frames {
		if f.NextOffset() <= s.from {
			continue
		}
		if full, err := pass.Index(f); err != nil {
			s.t.Fatal(err)
		} else if full {
			break
		}
	}
	pass.Groups()
	pass.SetElapsed(s.duration)
	var left []wal.Frame
	for _, f := range s.frames {
		f, err := pass.Rewrite(f)
		if err != nil {
			s.t.Fatal(err)
		}
		if f != nil {
			if err := f.Check(); err != nil {
				s.t.Fatal(err)
			}
			left = append(left, append(wal.Frame(nil), f...))
		}
	}
	s.frames, s.from = left, pass.End()
}

// expect checks what remains: each batch with its first offset and its records, as they are given to write. Markers are
// "commit" and "abort".
func (s *scenario) expect(want ...string) {
	s.t.Helper()
	var got []string
	for _, f := range s.frames {
		err := visitBatches(f, func(b record.Batch) error {
			line := fmt.Sprint(b.BaseOffset(), ":")
			if m, err := b.Marker(); err == nil {
				line += map[bool]string{true: " commit", false: " abort"}[m.Commit]
			} else {
				for r, err := range b.Records() {
					if err != nil {
						return err
					}
					line += " " + string(r.Key)
					if r.Value != nil {
						line += "=" + string(r.Value)
					}
				}
			}
			got = append(got, line)
			return nil
		})
		if err != nil {
			s.t.Fatal(err)
		}
	}
	if g, w := strings.Join(got, "\n"), strings.Join(want, "\n"); g != w {
		s.t.Errorf("these batches are left:\n%s\nwant:\n%s", g, w)
	}
}

func TestLastRecordOfEachKeyStays(t *testing.T) {
	s := newScenario(t)
	s.write(nil, "a=1", "b=1", "a=2")
	s.write(nil, "b=2", "c=1", "b=3")
	s.write(nil, "a=3", "d=1")
	s.compact()
	s.expect("3: c=1 b=3", "6: a=3 d=1")
}

func TestTombstoneStaysForDeleteRetention(t *testing.T) {
	s := newScenario(t)
	s.write(nil, "a=1", "b=1")
	s.write(nil, "a")
	s.write(nil, "c=1")
	s.compact()
	s.expect("0: b=1", "2: a", "3: c=1")
	s.now += 999
	s.compact()
	s.expect("0: b=1", "2: a", "3: c=1")
	s.now++
	s.compact()
	s.expect("0: b=1", "3: c=1")
}

// A pass that has no room for the tombstone's key must not begin its retention, since the older value is still there.
func TestTombstoneStaysBehindSkippedGroup(t *testing.T) {
	s := newScenario(t)
	s.write(nil, "a=1")
	s.write(nil, "a")
	s.write(nil, "b=1")
	for range 2 { // the first pass would set the delete horizon, and the second one remove the tombstone
		s.now += 2000
		s.options.Now = time.UnixMilli(s.now)
		pass := NewPass(Plan{To: s.next, config: Config{DeleteRetention: time.Second}}, s.options)
		pass.Groups()
		pass.Skip()
		kept, err := pass.Rewrite(s.frames[1])
		if err != nil || kept == nil {
			t.Fatalf("got the frame %v and the error %v, want the tombstone", kept, err)
		}
		s.frames[1] = append(wal.Frame(nil), kept...)
	}
	s.expect("0: a=1", "1: a", "2: b=1")
}

func TestTombstoneBeyondPassKeepsItsRetention(t *testing.T) {
	s := newScenario(t)
	s.write(nil, "a=1")
	s.options.MapBytes = 0
	room := NewKeyMap(0, 1).free
	for i := range room - 1 {
		s.write(nil, fmt.Sprintf("k%d=1", i))
	}
	s.write(nil, "x=1", "a")
	s.write(nil, "x=2")
	s.compact()
	if want := int64(room); s.from != want {
		t.Fatalf("the pass covers offsets up to %d, want %d", s.from, want)
	}
	s.now += 5000
	s.compact()
	found := false
	for _, f := range s.frames {
		found = found || f.BaseOffset() == int64(room)
	}
	if !found {
		t.Error("the tombstone is removed together with the value")
	}
}

func TestAbortedRecordsAreRemoved(t *testing.T) {
	s := newScenario(t)
	s.write(nil, "a=1")
	s.write(inTransaction(7, 0), "a=2", "b=2")
	s.end(7, false)
	s.write(inTransaction(7, 2), "b=3")
	s.end(7, true)
	s.write(nil, "c=1")
	s.options.Aborted = []wal.AbortedTransaction{{ProducerID: 7, FirstOffset: 1, LastOffset: 3, LastStable: 4}}
	s.compact()
	s.expect("0: a=1", "3: abort", "4: b=3", "5: commit", "6: c=1")
}

func TestMarkerStaysUntilItsTransactionIsGone(t *testing.T) {
	s := newScenario(t)
	s.write(inTransaction(7, 0), "a=1")
	s.end(7, true)
	s.write(nil, "c=1")
	s.compact()
	s.now += 5000
	s.compact()
	s.expect("0: a=1", "1: commit", "2: c=1")
	s.write(nil, "a=2")
	s.duration = 3 * time.Second
	s.compact() // removes the record, and begins the retention of the marker
	s.expect("1: commit", "2: c=1", "3: a=2")
	s.now += 3999
	s.compact()
	s.expect("1: commit", "2: c=1", "3: a=2")
	s.now++
	s.compact()
	s.expect("2: c=1", "3: a=2")
}

func TestLogOfTinyTransactionsDoesNotGrow(t *testing.T) {
	s := newScenario(t)
	size := func() (n int) {
		for _, f := range s.frames {
			n += len(f)
		}
		return n
	}
	var sizes []int
	for sequence := int32(0); len(sizes) < 20; {
		for clean := size(); size() <= max(2*clean, 10_000); sequence++ { // the default of min.cleanable.dirty.ratio
			s.write(inTransaction(7, sequence), "a=1")
			s.end(7, true)
		}
		s.now += 1000
		s.compact()
		sizes = append(sizes, size())
	}
	if got, want := sizes[len(sizes)-1], sizes[0]; got > want {
		t.Errorf("got %d bytes after the last pass, want at most the %d after the first; all sizes: %v", got, want, sizes)
	}
}

// Without its last marker, the group coordinator would accept epochs of a producer that the log refuses.
func TestLastMarkerOfActiveProducerStays(t *testing.T) {
	for name, end := range map[string]int64{"known offset": 3, "unknown offset": -1} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t)
			s.write(inTransaction(7, -1), "a=1")
			s.write(nil, "a=2")
			s.write(nil, "b=1")
			s.end(7, true)
			s.write(nil, "c=1")
			s.options.Producers = map[int64]ProducerEnd{7: {LastOffset: end}}
			s.compact() // removes the record, and begins the retention of the marker
			s.now += 1000
			s.compact()
			s.expect("1: a=2", "2: b=1", "3: commit", "4: c=1")
			s.options.Producers = nil
			s.compact()
			s.expect("1: a=2", "2: b=1", "4: c=1")
		})
	}
}

func TestRecordsWithoutKeyAreRemoved(t *testing.T) {
	s := newScenario(t)
	s.write(nil, "=1", "a=1")
	s.write(nil, "b=1")
	s.compact()
	s.expect("0: a=1", "2: b=1")
}

func TestLastBatchOfActiveProducerStaysEmpty(t *testing.T) {
	s := newScenario(t)
	s.write(from(7, 0), "a=1")
	s.write(from(7, 1), "a=2", "a=3")
	s.write(from(8, 0), "b=1")
	s.write(nil, "a=4", "b=2")
	s.options.Producers = map[int64]ProducerEnd{7: {LastOffset: 2}}
	s.compact()
	s.expect("1:", "4: a=4 b=2")
	b, _, err := record.Next(s.frames[0].Payload())
	if err != nil || b.ProducerID() != 7 || b.LastSequence() != 2 || b.LastOffset() != 2 {
		t.Errorf("the empty batch is of producer %d, up to sequence %d and offset %d, want 7, 2 and 2; %v", b.ProducerID(),
			b.LastSequence(),
			b.LastOffset(), err)
	}
}

func TestLastBatchOfLogStaysEmpty(t *testing.T) {
	s := newScenario(t)
	s.write(nil, "a=1")
	s.write(inTransaction(7, 0), "a=2", "b=2")
	s.options.Aborted = []wal.AbortedTransaction{{ProducerID: 7, FirstOffset: 1, LastOffset: 9}}
	s.compact()
	s.expect("0: a=1", "1:")
}

func TestUnchangedFrameIsReturnedAsItIs(t *testing.T) {
	s := newScenario(t)
	s.write(nil, "a=1", "b=1")
	pass := NewPass(Plan{To: s.next, groups: []Group{{1, 1, 0, s.next, 1}}}, s.options)
	if _, err := pass.Index(s.frames[0]); err != nil {
		t.Fatal(err)
	}
	pass.Groups()
	f, err := pass.Rewrite(s.frames[0])
	if err != nil || &f[0] != &s.frames[0][0] {
		t.Errorf("the frame was copied, %v", err)
	}
}

func TestTombstoneDoesNotAgeWhileTheTimeIsUnknown(t *testing.T) {
	s := newScenario(t)
	s.write(nil, "a=1", "a", "b=1")
	for _, s.now = range []int64{time.Time{}.UnixMilli(), 5000, time.Time{}.UnixMilli()} {
		s.compact()
		s.expect("0: a b=1")
	}
}

// The first frame stands for a group that an earlier pass has skipped.
func TestResumedPassKeepsTombstoneOfKeyThatItHasNotIndexed(t *testing.T) {
	s := newScenario(t)
	s.write(nil, "a=1")
	s.write(nil, "a")
	s.write(nil, "b=1")
	plan := Plan{To: s.next}
	plan.Resume(2)
	pass := NewPass(plan, Options{Now: time.UnixMilli(5000), MapBytes: 1 << 10})
	if _, err := pass.Index(s.frames[2]); err != nil {
		t.Fatal(err)
	}
	pass.Groups()
	got, err := pass.Rewrite(s.frames[1])
	if err != nil || len(got) == 0 || &got[0] != &s.frames[1][0] || !pass.Partial() {
		t.Errorf("got %x, %v, partial: %v, want the tombstone without a delete horizon, and a partial pass", got, err, pass.Partial())
	}
}
