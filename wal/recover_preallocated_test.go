package wal

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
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

// writePreallocated leaves a log as an earlier release has it while it runs: with zeros after its entries.
func writePreallocated(t testing.TB, l *Log) *model {
	t.Helper()
	rng, w := rand.New(rand.NewPCG(31, 31)), newModel()
	for range 10 {
		appendTo(t, l, w.add(rng, 100))
	}
	syncLog(t, l, nil)
	if err := os.Truncate(l.tail.seg.path(), l.tail.end+16<<10); err != nil {
		t.Fatal(err)
	}
	return w
}

// A torn write is logged. Space that was allocated in advance is none.
func TestKilledLogOpensWithoutItsAllocatedSpace(t *testing.T) {
	s := openStore(t, scratch.Dir(t))
	w := writePreallocated(t, openLog(t, s, "a-0"))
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
			w := writePreallocated(t, l)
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
	w := writePreallocated(t, openLog(t, s, "a-0"))
	dir, entries := copyDir(t, s.opts.Dir), 0
	damages, err := Inspect(filepath.Join(dir, partitionsDir, "a-0"), func(Entry) error { entries++; return nil })
	if err != nil || len(damages) > 0 {
		t.Errorf("Inspect found %+v, %v; want no damage", damages, err)
	}
	if entries != len(w.frames) {
		t.Errorf("Inspect found %d entries, want %d", entries, len(w.frames))
	}
}
