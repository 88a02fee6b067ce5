package wal

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
)

// twins returns two logs with the same entries in different files.
func twins(t *testing.T) (s *Store, sick, whole *Log, w *model) {
	s, w = openStore(t, t.TempDir()), newModel()
	t.Cleanup(func() { s.Close() })
	sick, whole = openLog(t, s, "sick"), openLog(t, s, "whole")
	rng := rand.New(rand.NewPCG(1, 2))
	for i := 1; i <= 130; i++ {
		f := w.add(rng, 4000)
		for l, every := range map[*Log]int{sick: 50, whole: 37} {
			appendTo(t, l, f)
			if i%every != 0 {
				continue
			}
			if err := l.Roll(); err != nil {
				t.Fatal(err)
			}
		}
	}
	syncLog(t, sick, nil)
	listed := make(chan struct{})
	s.runInBackground(func() { close(listed) })
	<-listed
	return s, sick, whole, w
}

// spoilSegment changes a file, or removes it if change returns nil, and returns what it had.
func spoilSegment(t *testing.T, path string, change func([]byte) []byte) []byte {
	t.Helper()
	was, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if now := change(bytes.Clone(was)); now == nil {
		err = os.Remove(path)
	} else {
		err = os.WriteFile(path, now, 0o640)
	}
	if err != nil {
		t.Fatal(err)
	}
	return was
}

func flipMiddle(b []byte) []byte {
	b[len(b)/2+100] ^= 1
	return b
}

func scrubAll(l *Log) {
	for at, more := int64(0), true; more; {
		at, _, more = l.Reader().Scrub(at, 30_000)
	}
}

// patchAll returns the bytes that it took from another log.
func patchAll(t *testing.T, p *Patcher, from *Log) (fetched int) {
	t.Helper()
	for holes := p.Assess().Holes; len(holes) > 0; holes = p.Assess().Holes {
		entries, err := from.Patcher().Entries(holes[0].EntryRange, 20_000)
		if err == nil {
			err = p.Patch(holes[0], entries)
		}
		if err != nil {
			t.Fatal(err)
		}
		fetched += len(entries)
	}
	return fetched
}

func TestPatchRestoresSegmentFromOtherFiles(t *testing.T) {
	for name, tt := range map[string]struct {
		change func([]byte) []byte
		most   int
	}{
		"flipped bit":    {flipMiddle, 5000},
		"flipped length": {func(b []byte) []byte { b[0] ^= 1; return b }, 20_000},
		"zeroed pages":   {func(b []byte) []byte { clear(b[8192:40960]); return b }, 70_000},
		"truncated":      {func(b []byte) []byte { return b[:len(b)/2] }, 120_000},
		"missing":        {func([]byte) []byte { return nil }, 220_000},
	} {
		for when, restarts := range map[string]bool{"while open": false, "after a restart": true} {
			t.Run(name+" "+when, func(t *testing.T) {
				s, sick, whole, w := twins(t)
				path := sick.sealed[1].seg.path()
				want := spoilSegment(t, path, tt.change)
				p := sick.Patcher()
				scrubAll(sick)
				if got := p.Assess(); got.Structural || got.Last < 51 || got.Last > 100 {
					t.Fatalf("got %+v, want corrupt entries in the second file", got)
				}
				if restarts {
					sick.Close()
					sick = openLog(t, s, "sick")
					p = sick.Patcher()
				}
				fetched := patchAll(t, p, whole)
				if got, _ := os.ReadFile(path); !bytes.Equal(got, want) || fetched > tt.most || len(sick.Damage()) > 0 {
					t.Fatalf("got %d bytes fetched and %v, want the original file for at most %d", fetched, sick.Damage(), tt.most)
				}
				sick.Close()
				w.checkLog(t, openLog(t, s, "sick"))
			})
		}
	}
}

func TestTornPatchIsCompletedAfterRestart(t *testing.T) {
	s, sick, whole, w := twins(t)
	path := sick.sealed[0].seg.path()
	was := spoilSegment(t, path, func(b []byte) []byte { clear(b[8192:40960]); return b })
	scrubAll(sick)
	sick.Patcher().Assess()
	spoilSegment(t, path, func(b []byte) []byte { copy(b, was[:20480]); copy(b[24576:], was[24576:]); return b })
	sick.Close()
	sick = openLog(t, s, "sick")
	patchAll(t, sick.Patcher(), whole)
	w.checkLog(t, sick)
	if _, err := os.Stat(filepath.Join(sick.dir, corruptFile)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want no record of corruption", err)
	}
}

func TestOnlyTheSameIndexAndTermPatchAHole(t *testing.T) {
	_, sick, whole, w := twins(t)
	spoilSegment(t, sick.tail.seg.path(), flipMiddle)
	scrubAll(sick)
	p := sick.Patcher()
	h := p.Assess().Holes[0]
	if _, err := whole.Patcher().Entries(EntryRange{h.First, h.Last, h.Anchor, h.Term + 1}, 1); err == nil {
		t.Error("got entries for another term, want an error")
	}
	right, next := w.frames[h.First-1], w.frames[h.First]
	older := Frame(bytes.Clone(right))
	older.Seal(right.Kind(), right.Term()-1, right.BaseOffset(), uint32(right.NextOffset()-right.BaseOffset()), right.MaxTimestamp())
	for name, entries := range map[string][]byte{
		"another term": entryOf(older), "another index": entryOf(next), "too many": appendEntry(entryOf(right), next),
		"corrupt": flipMiddle(entryOf(right)), "cut off": entryOf(right)[:50], "nothing": nil,
	} {
		if err := p.Patch(h, entries); !errors.Is(err, ErrRefused) {
			t.Errorf("%s: got %v, want %v", name, err, ErrRefused)
		}
	}
}

func TestCompactedLogIsNeverPatched(t *testing.T) {
	_, sick, _, w := twins(t)
	if err := rewrite(t, sick, w, 0, 1, func(f Frame) bool { return f.BaseOffset() < 10 }); err != nil {
		t.Fatal(err)
	}
	p := sick.Patcher()
	if _, err := p.Entries(EntryRange{20, 20, 60, w.frames[59].Term()}, 1); err == nil {
		t.Error("got entries of a compacted segment, want an error")
	}
	spoilSegment(t, sick.sealed[0].seg.path(), flipMiddle)
	scrubAll(sick)
	if got := p.Assess(); len(got.Holes) > 0 || got.Structural || got.Last != 50 {
		t.Errorf("got %+v, want corruption up to entry 50, and no holes", got)
	}
}

func TestCorruptionEndsWithItsSegment(t *testing.T) {
	_, sick, _, _ := twins(t)
	spoilSegment(t, sick.sealed[0].seg.path(), flipMiddle)
	scrubAll(sick)
	if _, err := sick.DropHead(sick.sealed[0].next); err != nil || len(sick.Damage()) != 1 {
		t.Fatalf("got %v and %v, want one corrupt place", err, sick.Damage())
	}
	if got := sick.Patcher().Assess(); got.Structural || len(sick.Damage()) > 0 {
		t.Errorf("got %+v and %v, want an intact log", got, sick.Damage())
	}
}

func TestLastEntryIsPatchedOnlyIfItsChecksumProvesItsTerm(t *testing.T) {
	s, sick, whole, w := twins(t)
	seg, last := sick.tail.seg, w.frames[len(w.frames)-1]
	sick.Close()
	spoilSegment(t, seg.indexPath(), func([]byte) []byte { return nil })
	spoilSegment(t, seg.path(), func(b []byte) []byte { b[len(b)-1] ^= 1; return b })
	sick = openLog(t, s, "sick")
	p := sick.Patcher()
	other := Frame(bytes.Clone(last))
	other.Seal(last.Kind(), last.Term(), last.BaseOffset(), 1, 77)
	if got := p.Assess(); !got.Structural || len(got.Holes) != 1 || p.Patch(got.Holes[0], entryOf(other)) == nil {
		t.Fatalf("got %+v, want a log that can't vote, with a hole that rejects another entry", got)
	}
	patchAll(t, p, whole)
	sick.Close()
	w.checkLog(t, openLog(t, s, "sick"))
}
