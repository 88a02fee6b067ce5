package partitions

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

type noFrameMemory struct{}

func (noFrameMemory) ReserveFrame(int) bool { return false }

// logWithGap returns a log with a small record at offset 1, a large one at 2, and none at 0 and 3.
func logWithGap(t *testing.T) Reader {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	store, err := wal.OpenStore(wal.Options{Dir: t.TempDir(), Reserve: 1})
	must(err)
	t.Cleanup(func() { store.Close() })
	l, err := store.Open("a-0")
	must(err)
	var frames []wal.Frame
	for offset, size := range []int{1, 1, msg.LargeFrame, 1} {
		b := record.Build([]record.Record{{Value: make([]byte, size)}}, time.UnixMilli(1))
		b.Stamp(int64(offset), 1)
		frames = append(frames, append(wal.NewFrame(len(b)), b...))
		frames[offset].Seal(wal.KindRecords, 1, int64(offset), 1, 1)
	}
	must(errors.Join(l.Append(1, frames), l.Roll()))
	synced := make(chan error, 1)
	l.Sync(nil, func(err error) { synced <- err })
	must(<-synced)
	r, err := l.NewReplacement(1, 4)
	must(err)
	for f, err := range r.Frames() {
		must(err)
		if f.BaseOffset()%3 != 0 {
			must(r.Append(f))
		}
	}
	must(errors.Join(r.Finish(), l.Replace(r)))
	return DiskReader{l.Reader()}
}

func TestWalkTellsTheEndFromDeletedAndUnreadableRecords(t *testing.T) {
	state := msg.State{LogStart: 1, LastStable: 4, HighWatermark: 4, LogEnd: 4}
	open, idle := &view{state: state, reader: logWithGap(t)}, &view{state: state, idle: &hosted{}}
	for name, c := range map[string]struct {
		log        *view
		from, next int64
		err        error
	}{
		"before the log start": {open, 0, 0, kerr.OffsetOutOfRange},
		"a record":             {open, 1, 2, nil},
		"no memory":            {open, 2, 2, msg.ErrNotReadable},
		"compacted":            {open, 3, 4, nil},
		"the end":              {open, 4, 4, nil},
		"idle":                 {idle, 1, 1, msg.ErrNotReadable},
		"idle at the end":      {idle, 4, 4, nil},
	} {
		next, failed := c.from, error(nil)
		for run, err := range (msg.Walk{Offset: c.from, MaxBytes: 1, Later: true, Memory: noFrameMemory{}}).Runs(c.log) {
			next, failed = max(next, run.Next), err
		}
		if next != c.next || !errors.Is(failed, c.err) {
			t.Errorf("%s: got offset %d and %v, want %d and %v", name, next, failed, c.next, c.err)
		}
	}
}
