package wal

import (
	"bytes"
	"flag"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe/troupe/test/scratch"
)

// storedDir writes a new directory for testdata. It is used with the last commit that writes a format:
//
//	go test ./wal -run TestStoredLogsOpenWhole -wal.stored testdata/format3
//
// Of format 3 only power-lost is kept, since a clean stop leaves format 2.
var storedDir = flag.String("wal.stored", "", "write stored logs to this `directory`, and test nothing")

// fillStored makes the content of the stored logs: several segments, the first ones dropped, one cut in the middle.
func fillStored(t *testing.T, l *Log) *model {
	t.Helper()
	rng, w := rand.New(rand.NewPCG(7, 1)), newModel()
	add := func(segments int) {
		for range segments {
			for range 10 {
				appendTo(t, l, w.add(rng, 100))
				if w.last() <= 4 { // the commit log begins with cycles that replay skips
					syncLog(t, l, nil)
				}
			}
			if err := l.Roll(); err != nil {
				t.Fatal(err)
			}
		}
	}
	add(6)
	if err := l.TruncateBack(45); err != nil {
		t.Fatal(err)
	}
	w.truncate(45, l)
	add(2)
	first, err := l.DropHead(w.frames[25].BaseOffset())
	if err != nil {
		t.Fatal(err)
	}
	w.drop(t, first, w.frames[25].BaseOffset())
	saved := make(chan struct{})
	l.SaveState(50, []byte("state"), func(err error) {
		if err == nil {
			close(saved)
		}
	})
	<-saved
	last := w.add(rng, 100)
	syncLog(t, l, &HardState{Term: w.term, Vote: 3, Commit: 60})
	appendTo(t, l, last)
	syncLog(t, l, nil) // in the commit log
	return w
}

// Logs that an earlier release stored, after a kill, a power loss or a clean stop, are complete, and can be changed in every way.
func TestStoredLogsOpenWhole(t *testing.T) {
	s := openStore(t, scratch.Dir(t))
	w := fillStored(t, openLog(t, s, "a-0"))
	if *storedDir != "" {
		keepStored(t, s)
		return
	}
	dirs, err := filepath.Glob("testdata/format*/*")
	if err != nil || len(dirs) < 2 {
		t.Fatalf("found %v, %v", dirs, err)
	}
	for _, stored := range dirs {
		t.Run(stored, func(t *testing.T) {
			checkStored(t, copyDir(t, stored), *w)
		})
	}
}

func keepStored(t *testing.T, s *Store) {
	t.Helper()
	killed := copyDir(t, s.opts.Dir)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	cutToRecoveryPoints(t, killed)
	rewriteFile(t, filepath.Join(killed, commitLogFile), func(b []byte) []byte {
		return b[:wholeBlocks(int64(len(bytes.TrimRight(b, "\x00"))))]
	})
	for name, dir := range map[string]string{"power-lost": killed, "stopped": copyDir(t, s.opts.Dir)} {
		if err := os.CopyFS(filepath.Join(*storedDir, name), os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
	}
}

func checkStored(t *testing.T, dir string, w model) {
	t.Helper()
	s := openStore(t, dir)
	l := openLog(t, s, "a-0")
	w.checkLog(t, l)
	if index, state, err := l.LoadState(); index != 50 || string(state) != "state" || err != nil {
		t.Errorf("the state of %d is %q, %v", index, state, err)
	}
	if want := (HardState{Term: w.term, Vote: 3, Commit: 60}); l.HardState() != want {
		t.Errorf("the hard state is %+v, want %+v", l.HardState(), want)
	}
	rng := rand.New(rand.NewPCG(7, 2))
	for range 3 {
		appendTo(t, l, w.add(rng, 100))
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
		syncLog(t, l, nil)
		if err := l.TruncateBack(l.LastIndex() - 1); err != nil {
			t.Fatal(err)
		}
		w.truncate(l.LastIndex(), l)
		offset := w.frames[12].BaseOffset()
		first, err := l.DropHead(offset)
		if err != nil {
			t.Fatal(err)
		}
		w.drop(t, first, offset)
		w.checkLog(t, l)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		s = openStore(t, dir)
		l = openLog(t, s, "a-0")
		w.checkLog(t, l)
	}
}
