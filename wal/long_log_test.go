package wal

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/troupe/troupe/test/scratch"
)

// manifestCounter counts the bytes of all manifests that are written.
type manifestCounter struct {
	realDisk
	bytes atomic.Int64
}

func (d *manifestCounter) WriteAt(f *os.File, p []byte, off int64) (int, error) {
	if filepath.Base(f.Name()) == manifestFileName+tempSuffix {
		d.bytes.Add(int64(len(p)))
	}
	return d.realDisk.WriteAt(f, p, off)
}

// addSegments seals n segments of one record, perSync of them at a time, and waits for their manifests.
func addSegments(t testing.TB, l *Log, n, perSync int) {
	for i := range n {
		appendTo(t, l, recordsFrame(1, l.NextOffset(), 1, 1, make([]byte, 1<<10)))
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
		if (i+1)%perSync == 0 {
			syncLog(t, l, nil)
		}
	}
	syncLog(t, l, nil) // the sync before it has queued its manifest by then
	awaitBackground(l.store)
}

func awaitBackground(s *Store) {
	done := make(chan struct{})
	s.runInBackground(func() { close(done) })
	<-done
}

func reopenLog(t testing.TB, l *Log) *Log {
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	return openLog(t, l.store, l.name)
}

func TestRollsOfALongLogWriteAConstantAmount(t *testing.T) {
	for name, reopens := range map[string]bool{"open": false, "closed between rolls": true} {
		t.Run(name, func(t *testing.T) {
			disk := &manifestCounter{}
			l := openLog(t, openStore(t, scratch.Dir(t), withDisk(disk), noBallast), "a-0")
			addSegments(t, l, 640, 64)
			disk.bytes.Store(0)
			const rolls = 33
			for range rolls {
				if reopens {
					l = reopenLog(t, l)
				}
				addSegments(t, l, 1, 1)
			}
			if got := disk.bytes.Load() / rolls; got < 2000 || got > 6000 {
				t.Errorf("got %d bytes of manifests for each roll, want 2000 to 6000", got)
			}
		})
	}
}

func TestUnlistedSegmentsAreRecoveredAndAMissingOneIsCorruption(t *testing.T) {
	const listed, unlisted = 256, 3
	dir := scratch.Dir(t)
	l := openLog(t, openStore(t, dir, noBallast), "a-0")
	addSegments(t, l, listed, listed)
	addSegments(t, l, unlisted, 1)
	want, sealed := l.Segments()[:listed+unlisted], l.sealed

	killed := openLog(t, openStore(t, copyDir(t, dir), noBallast), "a-0")
	if got, want := killed.unlisted, sealed[listed].seg.number; got != want {
		t.Fatalf("got a manifest up to file %d, want one up to %d", got, want)
	}
	if got := killed.FirstSegments(len(want)); !slices.Equal(got, want) || len(killed.Damage()) > 0 {
		t.Errorf("got the segments %v and the corruption %v, want %v and none", got, killed.Damage(), want)
	}
	for _, sp := range sealed[listed:] {
		copied := copyDir(t, dir)
		path := filepath.Join(copied, partitionsDir, "a-0", sp.seg.name())
		if err := errors.Join(os.Remove(path), os.Remove(path+indexSuffix)); err != nil {
			t.Fatal(err)
		}
		lacking := openLog(t, openStore(t, copied, noBallast), "a-0")
		if got := lacking.Damage(); len(got) == 0 || got[0].FirstIndex != sp.seg.first || lacking.LastIndex() != l.LastIndex() {
			t.Errorf("got the corruption %v and the last entry %d without file %d, want it from entry %d on, and %d",
				got, lacking.LastIndex(), sp.seg.number, sp.seg.first, l.LastIndex())
		}
	}
}
