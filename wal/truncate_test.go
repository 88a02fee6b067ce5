package wal

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe/troupe/test/scratch"
)

// A log is written, truncated, given new segments, shortened, stopped and killed at random. It must always match a
// simple model.
func TestLogMatchesModel(t *testing.T) {
	t.Parallel()
	for seed := range uint64(12) {
		rng := rand.New(rand.NewPCG(seed, 31))
		small := func(o *Options) { o.SegmentBytes, o.Disk, o.Reserve = 20<<10, noSyncDisk{}, wholeDisk }
		s := openStore(t, scratch.Dir(t), small)
		l := openLog(t, s, "a-0")
		w := newModel()
		numbers, tail := map[uint64]bool{1: true}, uint64(1)
		for round := range 150 {
			switch rng.IntN(12) {
			default:
				var frames []Frame
				for range 1 + rng.IntN(3) {
					frames = append(frames, w.add(rng, 2500))
				}
				appendTo(t, l, frames...)
			case 0:
				index := w.first - 1 + uint64(rng.IntN(len(w.frames)+1))
				if err := l.TruncateBack(index); err != nil {
					t.Fatal(err)
				}
				w.truncate(index, l)
			case 1:
				if err := l.Roll(); err != nil {
					t.Fatal(err)
				}
			case 2:
				offset := rng.Int64N(w.next + 1)
				first, err := l.DropHead(offset)
				if err != nil {
					t.Fatal(err)
				}
				w.drop(t, first, offset)
			case 3:
				syncLog(t, l, nil)
			case 4:
				dir := s.opts.Dir
				if rng.IntN(2) == 0 {
					s.Close()
				} else {
					syncLog(t, l, nil)
					dir = copyDir(t, dir)
				}
				s = openStore(t, dir, small)
				l = openLog(t, s, "a-0")
				if d := l.Damage(); len(d) > 0 {
					t.Fatalf("seed %d: damage %+v", seed, d)
				}
			}
			if round%10 == 0 || len(w.frames) < 20 {
				w.checkLog(t, l)
			}
			if number := l.tail.seg.number; number != tail {
				if numbers[number] {
					t.Fatalf("seed %d: the number %d is used for another file", seed, number)
				}
				numbers[number], tail = true, number
			}
		}
		w.checkLog(t, l)
	}
}

func (w *model) truncate(index uint64, l *Log) {
	w.frames = w.frames[: index+1-w.first : index+1-w.first]
	w.next = l.NextOffset()
	if n := len(w.frames); n > 0 {
		w.next = w.frames[n-1].NextOffset()
	}
}

// drop removes the entries before first, and checks that all their offsets are below offset.
func (w *model) drop(t *testing.T, first uint64, offset int64) {
	t.Helper()
	for w.first < first {
		if w.frames[0].NextOffset() > offset {
			t.Fatalf("entry %d with offsets up to %d was dropped below offset %d", w.first, w.frames[0].NextOffset(), offset)
		}
		w.frames = w.frames[1:]
		w.first++
	}
}

func TestTermBeforeFirstEntryIsKept(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	l := openLog(t, s, "a-0")
	appendTo(t, l, recordsFrame(3, 0, 10, 1, nil), recordsFrame(4, 10, 10, 1, nil))
	l.Roll()
	appendTo(t, l, recordsFrame(6, 20, 10, 1, nil))
	l.Roll()
	if first, err := l.DropHead(29); err != nil || first != 3 {
		t.Fatal(first, err)
	}
	check := func(l *Log) {
		t.Helper()
		for index, want := range map[uint64]uint64{2: 4, 3: 6} {
			if term, err := l.Term(index); err != nil || term != want {
				t.Errorf("term of %d is %d, %v; want %d", index, term, err, want)
			}
		}
		if _, err := l.Term(1); !errors.Is(err, ErrCompacted) {
			t.Errorf("term of 1: %v", err)
		}
		if _, err := l.Term(4); !errors.Is(err, ErrOutOfRange) {
			t.Errorf("term of 4: %v", err)
		}
		if _, err := l.Frames(1, 2, 1); !errors.Is(err, ErrCompacted) {
			t.Errorf("frames from 1: %v", err)
		}
	}
	check(l)
	s.Close()
	s = openStore(t, dir)
	l = openLog(t, s, "a-0")
	check(l)
	// Everything is dropped. The log is empty, but keeps its position.
	if first, err := l.DropHead(30); err != nil || first != 4 || l.LastIndex() != 3 || l.NextOffset() != 30 {
		t.Fatal(first, err, l.LastIndex(), l.NextOffset())
	}
	s.Close()
	l = openLog(t, openStore(t, dir), "a-0")
	if term, err := l.Term(3); err != nil || term != 6 || l.NextOffset() != 30 || l.FirstIndex() != 4 {
		t.Errorf("term %d, %v, next offset %d, first index %d", term, err, l.NextOffset(), l.FirstIndex())
	}
	appendTo(t, l, recordsFrame(6, 30, 1, 1, nil))
}

// The process crashes after the manifest was written and before the dropped files were deleted.
func TestStartDeletesDroppedFiles(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	l := openLog(t, s, "a-0")
	for i := range int64(3) {
		appendTo(t, l, recordsFrame(1, i, 1, 1, nil))
		l.Roll()
	}
	keep, _ := os.ReadFile(segmentPath(l.dir, 1))
	l.DropHead(1)
	s.Close()
	path := filepath.Join(dir, partitionsDir, "a-0", segmentName(1))
	os.WriteFile(path, keep, 0o640)
	l = openLog(t, openStore(t, dir), "a-0")
	if _, err := os.Stat(path); err == nil || l.FirstIndex() != 2 || len(l.Damage()) > 0 {
		t.Errorf("first index %d, damage %v, file there: %v", l.FirstIndex(), l.Damage(), err == nil)
	}
}

// After a truncation, an earlier reader finds what it had, or gets an error, but never the entries written since.
func TestReaderNeverSeesEntriesWrittenAfterTruncation(t *testing.T) {
	s := openStore(t, t.TempDir())
	l := openLog(t, s, "a-0")
	for i := range int64(20) {
		appendTo(t, l, recordsFrame(1, i, 1, 1, bytes.Repeat([]byte("a"), 500)))
	}
	old := l.Reader()
	if err := l.TruncateBack(10); err != nil {
		t.Fatal(err)
	}
	for i := range int64(20) {
		appendTo(t, l, recordsFrame(2, 10+i, 1, 1, bytes.Repeat([]byte("b"), 300+int(i))))
	}
	for i := range int64(20) {
		chunks, n, release, err := old.Read(i, i+1, 1000, true)
		if i < 10 && (err != nil || n == 0) || err != nil && !errors.Is(err, ErrCutOff) {
			t.Errorf("offset %d: %d bytes, %v", i, n, err)
		}
		if n > 0 && bytes.Contains(chunks[0], []byte("b")) {
			t.Errorf("offset %d: what came instead was served", i)
		}
		release()
	}
	if len(l.Damage()) > 0 {
		t.Errorf("a truncation was taken for damage: %v", l.Damage())
	}
}

// The recovery point is moved back before the log is cut. Otherwise, a crash in between would look like lost data.
func TestTruncationMovesRecoveryPointBack(t *testing.T) {
	s := openStore(t, t.TempDir())
	l := openLog(t, s, "a-0")
	w := newModel()
	rng := rand.New(rand.NewPCG(1, 43))
	for range 50 {
		appendTo(t, l, w.add(rng, 300))
	}
	syncLog(t, l, nil)
	syncLog(t, l, &HardState{Term: 1})
	if err := l.TruncateBack(20); err != nil {
		t.Fatal(err)
	}
	k := openLog(t, openStore(t, copyDir(t, s.opts.Dir)), "a-0")
	if len(k.Damage()) > 0 || k.LastIndex() != 20 {
		t.Errorf("after a kill: last index %d, damage %v", k.LastIndex(), k.Damage())
	}
	w.truncate(20, l)
	w.checkLog(t, k)
}

// truncateHookDisk calls onCut before a manifest is replaced.
type truncateHookDisk struct {
	noSyncDisk
	onCut func()
}

func (d *truncateHookDisk) Rename(from, to string) error {
	if d.onCut != nil && filepath.Base(to) == manifestFileName {
		d.onCut()
	}
	return d.noSyncDisk.Rename(from, to)
}

// The change must also be durable by then, since a power failure undoes unsynced writes to the journal.
func TestMovedRecoveryPointIsDurableBeforeCut(t *testing.T) {
	d := &truncateHookDisk{}
	s := openStore(t, scratch.Dir(t), withDisk(d))
	l := openLog(t, s, "a-0")
	for i := range int64(50) {
		appendTo(t, l, recordsFrame(1, i, 1, 1, nil))
	}
	syncLog(t, l, nil)
	cut := false
	d.onCut = func() {
		cut = true
		text, err := os.ReadFile(s.journal.path)
		if err != nil {
			t.Fatal(err)
		}
		j := &journal{disk: d, entries: newJournalEntries()}
		if err := j.load(text[:s.journal.durable]); err != nil {
			t.Fatal(err)
		}
		if k := j.entries.byName["a-0"]; k == nil || k.recoveryPoint.last > 20 {
			t.Errorf("the journal on disk says %+v", k)
		}
	}
	if err := l.TruncateBack(20); err != nil || !cut {
		t.Fatal(err, cut)
	}
}

func TestNewestReadableStateIsLoaded(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	l := openLog(t, s, "a-0")
	w := newModel()
	rng := rand.New(rand.NewPCG(1, 44))
	for range 50 {
		appendTo(t, l, w.add(rng, 300))
	}
	load := func(l *Log, want uint64) {
		t.Helper()
		index, state, err := l.LoadState()
		if err != nil || index != want || want > 0 && len(state) != int(want) {
			t.Fatalf("state of %d with %d bytes, %v; want that of %d", index, len(state), err, want)
		}
	}
	save := func(index uint64) {
		l.SaveState(index, make([]byte, index), nil)
		done := make(chan struct{})
		s.runInBackground(func() { close(done) })
		<-done
	}
	load(l, 0)
	for _, index := range []uint64{10, 20, 30, 40} {
		save(index)
	}
	load(l, 40)
	if files, _ := listLog(l.dir); len(files.states) != statesKept {
		t.Errorf("%d states are kept", len(files.states))
	}
	rewriteFile(t, l.states.path(40), func(b []byte) []byte { return flipBit(b, 30) })
	load(l, 30)
	if err := l.TruncateBack(25); err != nil {
		t.Fatal(err)
	}
	load(l, 0)
	save(22)
	s.Close()
	// A power failure removes entries that are included in the state.
	rewriteFile(t, segmentPath(l.dir, 1), func(b []byte) []byte { return b[:w.entryAt(1, 15)] })
	s = openStore(t, dir)
	l = openLog(t, s, "a-0")
	if len(l.Damage()) == 0 {
		t.Error("the log is shorter than its recovery point")
	}
	load(l, 22)
}

// If the start of the log was dropped, the newest state can't be rebuilt from an older one.
func TestUnreadableStateIsDamageIfLogCannotReplaceIt(t *testing.T) {
	for name, c := range map[string]struct {
		states []uint64
		first  uint64 // of the log
		damage bool
	}{
		"the log reaches back to the one before":  {[]uint64{20, 40}, 21, false},
		"it begins behind it":                     {[]uint64{20, 40}, 31, true},
		"there is no other, and the log is whole": {[]uint64{40}, 1, false},
		"there is no other":                       {[]uint64{40}, 11, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := openStore(t, t.TempDir())
			l := openLog(t, s, "a-0")
			w, rng := newModel(), rand.New(rand.NewPCG(1, 46))
			for range 50 {
				if w.last()+1 == c.first {
					if err := l.Roll(); err != nil {
						t.Fatal(err)
					}
				}
				appendTo(t, l, w.add(rng, 300))
			}
			for _, index := range c.states {
				saved := make(chan struct{})
				l.SaveState(index, []byte("state"), func(err error) {
					if err == nil {
						close(saved)
					}
				})
				<-saved
			}
			if first, err := l.DropHead(w.frames[c.first-1].BaseOffset()); err != nil || first != c.first {
				t.Fatal(first, err)
			}
			rewriteFile(t, l.states.path(40), func(b []byte) []byte { return flipBit(b, 18) })
			index, _, err := l.LoadState()
			if damage := l.Damage(); err != nil || index == 40 || (len(damage) > 0) != c.damage {
				t.Errorf("the state of %d is taken, %v, and this is damage: %v", index, err, damage)
			}
		})
	}
}

func TestStateBeyondLogEndIsRemoved(t *testing.T) {
	c := newCrashedLog(t, rand.New(rand.NewPCG(1, 45)), 30, 10, 1000)
	s := openStore(t, c.dir)
	l := openLog(t, s, "a-0")
	l.SaveState(25, []byte("state"), nil)
	s.background.stop()
	dir := copyDir(t, s.opts.Dir)
	// On this disk, the state was stored, and the entries that it includes were lost.
	logDir := filepath.Join(dir, partitionsDir, "a-0")
	fresh := newCrashedLog(t, rand.New(rand.NewPCG(1, 45)), 30, 10, 1000)
	state, _ := os.ReadFile(filepath.Join(logDir, segmentName(25)+stateSuffix))
	target := filepath.Join(fresh.dir, partitionsDir, "a-0", segmentName(25)+stateSuffix)
	if err := os.WriteFile(target, state, 0o640); err != nil {
		t.Fatal(err)
	}
	rewriteFile(t, fresh.path(1), func(b []byte) []byte { return b[:fresh.synced.pos] })
	l = openLog(t, openStore(t, fresh.dir), "a-0")
	if index, _, _ := l.LoadState(); index != 0 {
		t.Errorf("the state of index %d is loaded, the log ends at %d", index, l.LastIndex())
	}
	if _, err := os.Stat(target); err == nil {
		t.Error("the state is still there, for a new history to reach its index")
	}
}

// If a truncation could not be synced, the removed entries may come back after a crash. So the node must not append
// anything after it.
func TestFailedSyncOfTruncationStopsNode(t *testing.T) {
	for _, cut := range []uint64{1, 2} { // within a file, and between two
		d := &failingSyncDisk{faultyDisk: &faultyDisk{}}
		var fatal error
		s := openStore(t, t.TempDir(), withDisk(d), func(o *Options) { o.Fatal = func(err error) { fatal = err } })
		l := openLog(t, s, "a-0")
		appendTo(t, l, recordsFrame(1, 0, 1, 1, nil), recordsFrame(1, 1, 1, 1, nil))
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
		appendTo(t, l, recordsFrame(1, 2, 1, 1, nil))
		syncLog(t, l, nil)
		waitForBackground(s)
		d.name = "a-0"
		if err := l.TruncateBack(cut); !errors.Is(err, errDead) {
			t.Errorf("cutting behind %d: %v", cut, err)
		}
		if !errors.Is(fatal, errDead) {
			t.Errorf("cutting behind %d: the node goes on: %v", cut, fatal)
		}
	}
}

// manifestWritten reports whether the latest manifest of a log is written.
func manifestWritten(l *Log) bool {
	l.manifest.mu.Lock()
	defer l.manifest.mu.Unlock()
	return l.manifest.written >= l.manifest.latest
}
