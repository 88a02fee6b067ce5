package wal

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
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
	if strings.HasPrefix(filepath.Base(f.Name()), manifestFileName) {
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
	mustSucceed(t, os.Remove(filepath.Join(l.dir, moreFileName))) // release 0.5.0 does not read it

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

// longLog returns a log whose manifest has 256 segments, and manifest.more three, each of a new term.
func longLog(t *testing.T) *Log {
	l := openLog(t, openStore(t, scratch.Dir(t), noBallast), "a-0")
	addSegments(t, l, 256, 256)
	for term := range uint64(3) {
		appendTo(t, l, recordsFrame(2+term, l.NextOffset(), 1, 1, make([]byte, 1<<10)))
		mustSucceed(t, l.Roll())
		syncLog(t, l, nil)
	}
	syncLog(t, l, nil)
	awaitBackground(l.store)
	return l
}

func TestNewestSegmentsOfALongLogArePatched(t *testing.T) {
	whole := longLog(t)
	for name, spoil := range map[string]func(string) error{
		"truncated": func(path string) error { return os.Truncate(path, 70) },
		"missing":   func(path string) error { return errors.Join(os.Remove(path), os.Remove(path+indexSuffix)) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := copyDir(t, whole.store.opts.Dir)
			mustSucceed(t, spoil(filepath.Join(dir, partitionsDir, "a-0", whole.sealed[257].seg.name())))
			sick := openLog(t, openStore(t, dir), "a-0")
			p := sick.Patcher()
			if got := p.Assess(); len(got.Holes) != 1 {
				t.Fatalf("got %+v, want one hole that another replica can fill", got)
			}
			patchAll(t, p, whole)
			sick.Close()
			sick = openLog(t, sick.store, "a-0")
			if len(sick.Damage()) > 0 || !slices.Equal(sick.terms, whole.terms) {
				t.Errorf("got the corruption %v and the terms %v, want none and %v", sick.Damage(), sick.terms, whole.terms)
			}
		})
	}
}

func TestInvalidOrOutdatedAdditionsToTheManifestAreIgnored(t *testing.T) {
	for name, change := range map[string]func(*testing.T, *Log){
		"torn": func(t *testing.T, l *Log) { mustSucceed(t, os.Truncate(filepath.Join(l.dir, moreFileName), 200)) },
		"corrupt": func(t *testing.T, l *Log) {
			rewriteFile(t, filepath.Join(l.dir, moreFileName), func(b []byte) []byte { return flipBit(b, 250) })
		},
		"truncated log": func(t *testing.T, l *Log) { mustSucceed(t, l.TruncateBack(256)) },
	} {
		t.Run(name, func(t *testing.T) {
			l := longLog(t)
			change(t, l)
			want := l.LastIndex() + 1
			l = reopenLog(t, l)
			appendTo(t, l, recordsFrame(9, l.NextOffset(), 1, 1, nil))
			mustSucceed(t, l.Roll())
			syncLog(t, l, nil)
			syncLog(t, l, nil)
			awaitBackground(l.store)
			l = reopenLog(t, l)
			if l.LastIndex() != want || len(l.Damage()) > 0 || l.unlisted != l.tail.seg.number {
				t.Errorf("got the last entry %d, the corruption %v and a list up to file %d, want %d, none and %d",
					l.LastIndex(), l.Damage(), l.unlisted, want, l.tail.seg.number)
			}
		})
	}
}
