package wal

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/test/scratch"
)

func fileLength(t testing.TB, path string) int64 {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return info.Size()
}

// writeOften writes a log often enough for its tail to get space in advance.
func writeOften(t testing.TB, l *Log) *model {
	t.Helper()
	rng, w := rand.New(rand.NewPCG(31, 31)), newModel()
	for range writesBeforeAllocation + 2 {
		appendTo(t, l, w.add(rng, 100))
	}
	syncLog(t, l, nil)
	return w
}

func TestFileKeepsItsLengthWhileItIsAppendedTo(t *testing.T) {
	l := openLog(t, openStore(t, scratch.Dir(t)), "a-0")
	w := writeOften(t, l)
	before := fileLength(t, l.tail.seg.path())
	appendTo(t, l, w.add(rand.New(rand.NewPCG(32, 32)), 100))
	if got := fileLength(t, l.tail.seg.path()); got != before || got < l.tail.end {
		t.Errorf("the file has %d bytes after another append, want %d as before", got, before)
	}
	w.checkLog(t, l)
}

func TestLogThatIsRarelyWrittenAllocatesNothing(t *testing.T) {
	l := openLog(t, openStore(t, scratch.Dir(t)), "a-0")
	appendTo(t, l, newModel().add(rand.New(rand.NewPCG(33, 33)), 100))
	if got := fileLength(t, l.tail.seg.path()); got != l.tail.end {
		t.Errorf("the file has %d bytes, want the %d of its entry", got, l.tail.end)
	}
}

func TestAllocatedSpaceIsGivenBack(t *testing.T) {
	for name, end := range map[string]func(*Log) error{
		"by a new segment":        (*Log).Roll,
		"when the log is closed":  (*Log).Close,
		"when its files are idle": func(l *Log) error { l.CloseFiles(); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			l := openLog(t, openStore(t, scratch.Dir(t)), "a-0")
			writeOften(t, l)
			path, want := l.tail.seg.path(), l.tail.end
			if err := end(l); err != nil {
				t.Fatal(err)
			}
			if got := fileLength(t, path); got != want {
				t.Errorf("the file has %d bytes, want the %d of its entries", got, want)
			}
		})
	}
}

// A torn write is logged. Space that was allocated in advance is none.
func TestKilledLogOpensWithoutItsAllocatedSpace(t *testing.T) {
	s := openStore(t, scratch.Dir(t))
	w := writeOften(t, openLog(t, s, "a-0"))
	var log bytes.Buffer
	dir := copyDir(t, s.opts.Dir)
	l := openLog(t, openStore(t, dir, func(o *Options) { o.Log = zerolog.New(&log) }), "a-0")
	w.checkLog(t, l)
	if got := fileLength(t, l.tail.seg.path()); got != l.tail.end {
		t.Errorf("the file has %d bytes, want the %d of its entries", got, l.tail.end)
	}
	if bytes.Contains(log.Bytes(), []byte("torn")) {
		t.Errorf("logged %s", &log)
	}
}

// After a power failure, a sealed segment can be as long as before it was sealed, although the next one was synced.
func TestEntriesAfterAllocatedSpaceOfSealedSegmentStay(t *testing.T) {
	for name, extend := range map[string]func(path string, size int64) error{
		"a hole": os.Truncate,
		"zeros": func(path string, size int64) error {
			b, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			return os.WriteFile(path, append(b, make([]byte, size-int64(len(b)))...), 0o640)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := openStore(t, scratch.Dir(t))
			l := openLog(t, s, "a-0")
			w := writeOften(t, l)
			sealed := filepath.Base(l.tail.seg.path())
			if err := l.Roll(); err != nil {
				t.Fatal(err)
			}
			appendTo(t, l, w.add(rand.New(rand.NewPCG(34, 34)), 100))
			syncLog(t, l, nil)
			syncLog(t, l, &HardState{Term: 1}) // writes the recovery point
			waitForBackground(s)
			dir := copyDir(t, s.opts.Dir)
			logDir := filepath.Join(dir, partitionsDir, "a-0")
			if err := os.Remove(filepath.Join(logDir, manifestFileName)); err != nil {
				t.Fatal(err)
			}
			if err := extend(filepath.Join(logDir, sealed), 64<<10); err != nil {
				t.Fatal(err)
			}
			if done := repairLog(t, copyDir(t, dir)); len(done.Damage) > 0 {
				t.Errorf("a repair found %+v", done)
			}
			found := openLog(t, openStore(t, dir), "a-0")
			if d := found.Damage(); len(d) > 0 {
				t.Errorf("damage: %+v", d)
			}
			w.checkLog(t, found)
		})
	}
}

func TestAllocatedSpaceIsNoDamage(t *testing.T) {
	s := openStore(t, scratch.Dir(t))
	w := writeOften(t, openLog(t, s, "a-0"))
	dir, entries := copyDir(t, s.opts.Dir), 0
	damages, err := Inspect(filepath.Join(dir, partitionsDir, "a-0"), func(Entry) error { entries++; return nil })
	if err != nil || len(damages) > 0 {
		t.Errorf("Inspect found %+v, %v; want no damage", damages, err)
	}
	if entries != len(w.frames) {
		t.Errorf("Inspect found %d entries, want %d", entries, len(w.frames))
	}
}

// fullDisk has no space to allocate.
type fullDisk struct{ realDisk }

func (fullDisk) Allocate(*os.File, int64, int64) error { return syscall.ENOSPC }

func TestLogIsWrittenWhenNothingCanBeAllocated(t *testing.T) {
	l := openLog(t, openStore(t, scratch.Dir(t), withDisk(fullDisk{})), "a-0")
	writeOften(t, l).checkLog(t, l)
}
