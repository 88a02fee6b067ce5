package wal

import (
	"bytes"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal/record"
)

// rewrite removes frames from the n segments of l from the i-th on, and from the model. It puts the rest in place.
func rewrite(t testing.TB, l *Log, w *model, i, n int, remove func(Frame) bool) error {
	t.Helper()
	first, last := l.sealed[i].seg.first, l.sealed[i+n-1].last
	r, err := l.NewReplacement(first, last)
	if err != nil {
		return err
	}
	from, to := l.sealed[i].seg.base, l.sealed[i+n-1].next
	for f, err := range r.Frames() {
		if err == nil && !remove(f) {
			err = r.Append(f)
		}
		if err != nil {
			return err
		}
	}
	var frames []Frame
	for _, f := range w.frames {
		inside := f.BaseOffset() >= from && f.NextOffset() <= to
		if !inside || f.Kind() == KindRecords && !remove(f) {
			frames = append(frames, f)
		}
	}
	if err := r.Finish(); err != nil {
		return err
	}
	if err := l.Replace(r); err != nil {
		return err
	}
	w.frames = frames
	return nil
}

// checkRecords checks that the log has the model's records, whatever the offset to read from.
func (w *model) checkRecords(t testing.TB, l *Log, rng *rand.Rand) {
	t.Helper()
	r := l.Reader()
	if d := l.Damage(); len(d) > 0 || l.NextOffset() != w.next {
		t.Fatalf("damage %v, next offset %d, want %d", d, l.NextOffset(), w.next)
	}
	for range 50 {
		from := r.start + rng.Int64N(w.next-r.start)
		if got, want := readAll(t, r, from, w.next, 1+rng.IntN(2000)), w.records(from); !bytes.Equal(got, want) {
			t.Fatalf("from offset %d: %d bytes, want %d", from, len(got), len(want))
		}
	}
}

func anyOf(rng *rand.Rand) func(Frame) bool {
	removed := map[int64]bool{}
	return func(f Frame) bool {
		if _, known := removed[f.BaseOffset()]; !known {
			removed[f.BaseOffset()] = rng.IntN(3) > 0
		}
		return removed[f.BaseOffset()]
	}
}

// Records are removed at random. The others keep their offsets, epochs and times, also after a start, and the log can
// still be appended to, truncated and shortened.
func TestRewrittenLogKeepsOtherRecords(t *testing.T) {
	for seed := range uint64(8) {
		rng := rand.New(rand.NewPCG(seed, 71))
		dir := scratch.Dir(t)
		s := openStore(t, dir)
		l, w := newFilledLog(t, s, "p", rng, 9, 10)
		whole := l.Reader()
		for range 6 {
			n := 1 + rng.IntN(2)
			if err := rewrite(t, l, w, rng.IntN(len(l.sealed)-n), n, anyOf(rng)); err != nil {
				t.Fatal(err)
			}
			w.checkRecords(t, l, rng)
		}
		for offset := range w.next {
			if got, want := l.Reader().TermAt(offset), whole.TermAt(offset); got != want {
				t.Fatalf("seed %d: term at offset %d is %d, want %d", seed, offset, got, want)
			}
		}
		if _, err := l.Frames(l.FirstIndex()-1, l.FirstIndex(), 1); !errors.Is(err, ErrCompacted) {
			t.Errorf("seed %d: reading an entry whose index is unknown: %v", seed, err)
		}
		waitForBackground(s)
		s.Close()
		s = openStore(t, dir)
		l = openLog(t, s, "p")
		w.checkRecords(t, l, rng)
		if err := l.TruncateBack(l.FirstIndex() - 1); err != nil {
			t.Fatal(err)
		}
		next := l.NextOffset()
		w.frames = slices.DeleteFunc(w.frames, func(f Frame) bool { return f.BaseOffset() >= next })
		w.next = next
		appendTo(t, l, w.add(rng, 100), w.add(rng, 100))
		base := l.Segments()[1].BaseOffset
		if _, err := l.DropHead(base); err != nil {
			t.Fatal(err)
		}
		w.frames = slices.DeleteFunc(w.frames, func(f Frame) bool { return f.BaseOffset() < base })
		w.checkRecords(t, l, rng)
		syncLog(t, l, nil)
		w.checkRecords(t, openLog(t, openStore(t, copyDir(t, dir)), "p"), rng)
	}
}

func TestRecordsOfRewrittenLogAreFoundByTime(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 80))
	l, w := openLog(t, openStore(t, scratch.Dir(t)), "p"), newModel()
	for i := range int64(60) {
		f := timedFrame(1, i, []int64{100 + rng.Int64N(50) + i})
		w.frames, w.next = append(w.frames, f), i+1
		appendTo(t, l, f)
		if i%10 == 9 {
			if err := l.Roll(); err != nil {
				t.Fatal(err)
			}
		}
	}
	syncLog(t, l, nil)
	if err := errors.Join(rewrite(t, l, w, 0, 2, anyOf(rng)), rewrite(t, l, w, 1, 1, anyOf(rng))); err != nil {
		t.Fatal(err)
	}
	for ts := range int64(220) {
		from, want := rng.Int64N(w.next), int64(-1)
		for _, f := range w.frames {
			if want < 0 && f.BaseOffset() >= from && f.MaxTimestamp() >= ts {
				want = f.BaseOffset()
			}
		}
		got, _, ok, err := l.Reader().ForTime(ts, from, w.next)
		if err != nil || ok != (want >= 0) || ok && got != want {
			t.Fatalf("time %d from offset %d: offset %d, %v, %v; want %d", ts, from, got, ok, err, want)
		}
	}
}

// The header of a batch without records still has the timestamp of the removed ones.
func TestRemovedRecordDoesNotHaveGreatestTimestamp(t *testing.T) {
	l := openLog(t, openStore(t, scratch.Dir(t)), "p")
	appendTo(t, l, timedFrame(1, 0, []int64{100}), timedFrame(1, 1, []int64{300}), timedFrame(1, 2, []int64{200}))
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	syncLog(t, l, nil)
	r, err := l.NewReplacement(1, 3)
	if err != nil {
		t.Fatal(err)
	}
	for f, err := range r.Frames() {
		if err != nil {
			t.Fatal(err)
		}
		if f.BaseOffset() == 1 {
			var filter record.Filter
			filter.SelectNone(record.Batch(f.Payload()))
			b, _ := filter.AppendTo(nil, 0)
			f = append(NewFrame(len(b)), b...)
			f.Seal(KindRecords, 1, 1, 1, -1)
		}
		if err := r.Append(f); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(r.Finish(), l.Replace(r)); err != nil {
		t.Fatal(err)
	}
	for _, from := range []int64{0, 1} {
		offset, ts, ok, err := l.Reader().MaxTimestamp(from, 3)
		if offset != 2 || ts != 200 || !ok || err != nil {
			t.Errorf("from offset %d, the greatest timestamp is %d at offset %d, %v, %v; want 200 at offset 2", from, ts, offset, ok, err)
		}
	}
}

func TestSegmentWithoutRecordsIsSkipped(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 72))
	s := openStore(t, scratch.Dir(t))
	l, w := newFilledLog(t, s, "p", rng, 4, 10)
	if err := rewrite(t, l, w, 1, 1, func(Frame) bool { return true }); err != nil {
		t.Fatal(err)
	}
	w.checkRecords(t, l, rng)
	waitForBackground(s) // until then, a start finds the old files
	w.checkRecords(t, openLog(t, openStore(t, copyDir(t, s.opts.Dir)), "p"), rng)
}

// If the process is killed while segments are replaced, the old or the new ones are there, and nothing else.
func TestReplacementIsAtomic(t *testing.T) {
	t.Parallel()
	for n, finished := 0, false; !finished; n++ {
		disk := newCrashingDisk(-1)
		s := openStore(t, scratch.Dir(t), withDisk(disk), noBallast, func(o *Options) { o.Fatal = func(error) {} })
		rng := rand.New(rand.NewPCG(1, 73))
		l, before := newFilledLog(t, s, "p", rng, 5, 10)
		list := []AbortedTransaction{{1, 2, before.frames[25].NextOffset() - 1, before.frames[25].NextOffset()}}
		addAborted(l, list)
		saveState(t, l, 40)
		after := before.clone()
		remove := anyOf(rng)
		disk.left.Store(int64(n))
		err := rewrite(t, l, after, 1, 2, remove)
		waitForBackground(s)
		if finished = disk.left.Load() > 0; finished && err != nil {
			t.Fatal(err)
		}
		disk.left.Store(0)
		k := openLog(t, openStore(t, copyDir(t, s.opts.Dir), noBallast), "p")
		want := before
		if k.FirstIndex() > 1 {
			want = before.clone()
			from, to := l.sealed[1].seg.base, before.frames[29].NextOffset()
			want.frames = slices.DeleteFunc(want.frames, func(f Frame) bool {
				return f.BaseOffset() >= from && f.NextOffset() <= to && (f.Kind() != KindRecords || remove(f))
			})
		} else if finished {
			t.Fatal("the segments were replaced, and the old ones are there")
		}
		want.checkRecords(t, k, rng)
		checkAborted(t, k, list)
		if files, err := listLog(k.dir); err != nil || len(files.segments)+len(files.rewritten)/2 != len(k.sealed)+1 {
			t.Errorf("killed at step %d: %d segments, and the files %+v, %v", n, len(k.sealed)+1, files, err)
		}
	}
}

// segmentFiles returns the number of segments in a directory.
func segmentFiles(t *testing.T, dir string) (n int) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		if name := filepath.Base(path); len(name) == 20 || len(name) == 29 && !strings.Contains(name, ".") {
			n++
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// A reader goes on with the segments that it was created with, and a transfer with those that it offers. Their files are
// deleted after that.
func TestReplacedSegmentsStayWhileTheyAreNeeded(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 74))
	l, w := newFilledLog(t, openStore(t, scratch.Dir(t)), "p", rng, 4, 10)
	old := w.clone()
	r, o := l.Reader(), newOffer(t, l, 40, "state")
	for range 2 {
		if err := rewrite(t, l, w, 0, 1, anyOf(rng)); err != nil {
			t.Fatal(err)
		}
	}
	runtime.GC()
	waitForBackground(l.store)
	if got := readAll(t, r, 0, old.next, 1000); !bytes.Equal(got, old.records(0)) {
		t.Errorf("an earlier reader reads %d bytes, want %d", len(got), len(old.records(0)))
	}
	runtime.KeepAlive(r)
	to := openStore(t, scratch.Dir(t))
	in := newIncoming(t, to, "p", o.Manifest)
	if err := errors.Join(transfer(o, in, 4096, everything), in.Seal(), to.Install("p", o.Manifest, HardState{Term: 1})); err != nil {
		t.Fatal(err)
	}
	old.checkLog(t, openLog(t, to, "p"))
	o.Close()
	o.segments = nil
	poll.Until(t, "four segment files", func() bool { runtime.GC(); return segmentFiles(t, l.dir) == 4 })
	w.checkRecords(t, l, rng)
}

// A reader keeps the garbage collector from reporting the segments.
func TestClosingDeletesReplacedSegments(t *testing.T) {
	for name, closeLog := range map[string]func(*Log) error{
		"stopped": (*Log).Close,
		"idle":    func(l *Log) error { return l.CloseIdle(&ClosedLog{}) },
	} {
		rng := rand.New(rand.NewPCG(1, 74))
		l, w := newFilledLog(t, openStore(t, scratch.Dir(t)), "p", rng, 4, 10)
		r := l.Reader()
		if err := rewrite(t, l, w, 0, 2, anyOf(rng)); err != nil {
			t.Fatal(err)
		}
		waitForBackground(l.store)
		if err := closeLog(l); err != nil {
			t.Fatal(err)
		}
		waitForBackground(l.store)
		if got := segmentFiles(t, l.dir); got != 3 {
			t.Errorf("%s: got %d segment files, want 3", name, got)
		}
		runtime.KeepAlive(r)
		w.checkRecords(t, openLog(t, l.store, "p"), rng)
	}
}

func TestReplacementOfDroppedSegmentsIsDiscarded(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 75))
	l, w := newFilledLog(t, openStore(t, scratch.Dir(t)), "p", rng, 4, 10)
	r, err := l.NewReplacement(1, 20)
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Append(w.frames[0]); err != nil {
		t.Fatal(err)
	}
	if _, err := l.DropHead(w.frames[10].BaseOffset()); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(r.Finish(), l.Replace(r)); !errors.Is(err, ErrCutOff) {
		t.Errorf("replacing dropped segments: %v", err)
	}
	poll.Until(t, "three segment files", func() bool { return segmentFiles(t, l.dir) == 3 })
	for _, c := range [][2]uint64{{11, 19}, {12, 20}, {11, 40}, {1, 10}} {
		if _, err := l.NewReplacement(c[0], c[1]); !errors.Is(err, ErrOutOfRange) {
			t.Errorf("rewriting entries %d to %d: %v", c[0], c[1], err)
		}
	}
}

// Two replicas have removed different records. A transfer that begins with one and continues with the other reuses only
// files with the same content.
func TestTransferReusesOnlyFilesWithSameChecksum(t *testing.T) {
	var offers []*Offer
	var models []*model
	for replica := range uint64(2) {
		l, w := newFilledLog(t, openStore(t, scratch.Dir(t)), "p", rand.New(rand.NewPCG(1, 76)), 5, 10)
		rng := rand.New(rand.NewPCG(1, 77))
		if err := rewrite(t, l, w, 0, 1, anyOf(rng)); err != nil {
			t.Fatal(err)
		}
		if err := rewrite(t, l, w, 2, 1, anyOf(rand.New(rand.NewPCG(replica, 78)))); err != nil {
			t.Fatal(err)
		}
		if err := l.SetCompacted(7); err != nil {
			t.Fatal(err)
		}
		offers, models = append(offers, newOffer(t, l, 50, "state")), append(models, w)
	}
	dir := scratch.Dir(t)
	to := openStore(t, dir)
	in := newIncoming(t, to, "p", offers[0].Manifest)
	if err := transfer(offers[0], in, 100, offers[0].Bytes()-10); err != nil {
		t.Fatal(err)
	}
	in.Close()
	m, err := ParseManifest(offers[1].Manifest.Append(nil))
	if err != nil {
		t.Fatal(err)
	}
	in = newIncoming(t, to, "p", m)
	if file, off, _, _ := in.At(); file != 21 || off != 0 {
		t.Errorf("the transfer continues at byte %d of file %d, want the start of file 21", off, file)
	}
	if err := errors.Join(transfer(offers[1], in, 100, everything), in.Seal(), to.Install("p", m, HardState{Term: 1})); err != nil {
		t.Fatal(err)
	}
	rng := rand.New(rand.NewPCG(1, 79))
	l := openLog(t, to, "p")
	models[1].checkRecords(t, l, rng)
	if got := l.FirstIndex(); got != 31 {
		t.Errorf("the first index is %d, want 31", got)
	}
	if got := l.Compacted(); got != 7 {
		t.Errorf("the log is compacted up to offset %d, want 7", got)
	}
	if _, err := os.Stat(filepath.Join(dir, incomingDir, "p")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("received files are left: %v", err)
	}
}

// A segment that was rewritten before has the same content after it is joined with one of which nothing remains.
func TestSegmentsWithSameContentHaveOwnFiles(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 81))
	l, w := newFilledLog(t, openStore(t, scratch.Dir(t)), "p", rng, 4, 10)
	if err := rewrite(t, l, w, 0, 1, anyOf(rng)); err != nil {
		t.Fatal(err)
	}
	old, next := l.Reader(), l.sealed[0].next
	want := w.clone()
	if err := rewrite(t, l, w, 0, 2, func(f Frame) bool { return f.BaseOffset() >= next }); err != nil {
		t.Fatal(err)
	}
	runtime.GC()
	waitForBackground(l.store)
	if got := readAll(t, old, 0, want.next, 1000); !bytes.Equal(got, want.records(0)) {
		t.Errorf("an earlier reader reads %d bytes, want %d", len(got), len(want.records(0)))
	}
	runtime.KeepAlive(old)
	old = nil
	poll.Until(t, "three segment files", func() bool { runtime.GC(); return segmentFiles(t, l.dir) == 3 })
	w.checkRecords(t, l, rng)
	w.checkRecords(t, openLog(t, openStore(t, copyDir(t, l.store.opts.Dir)), "p"), rng)
}

func TestUnchangedSegmentIsNotWritten(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 82))
	disk := newCrashingDisk(-1)
	l, w := newFilledLog(t, openStore(t, scratch.Dir(t), withDisk(disk)), "p", rng, 4, 10)
	if err := rewrite(t, l, w, 1, 1, anyOf(rng)); err != nil {
		t.Fatal(err)
	}
	waitForBackground(l.store)
	before, first := disk.left.Load(), l.FirstIndex()
	if err := rewrite(t, l, w, 1, 1, func(Frame) bool { return false }); err != nil {
		t.Fatal(err)
	}
	waitForBackground(l.store)
	if n := before - disk.left.Load(); n != 0 || l.FirstIndex() != first {
		t.Errorf("%d writes and first index %d, want none and %d", n, l.FirstIndex(), first)
	}
	w.checkRecords(t, l, rng)
}

func TestAbortedTransactionsWithoutRecordsAreForgotten(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 83))
	s := openStore(t, scratch.Dir(t))
	l, w := newFilledLog(t, s, "p", rng, 4, 10)
	var list []AbortedTransaction
	for i := 2; i < 40; i += 9 {
		list = append(list, AbortedTransaction{int64(i), w.frames[i].BaseOffset(), w.frames[i].NextOffset() - 1, w.frames[i].NextOffset()})
	}
	addAborted(l, list)
	saveState(t, l, 40)
	r, err := l.NewReplacement(11, 30)
	if err != nil {
		t.Fatal(err)
	}
	r.SetAborted(list[2:3])
	if err := errors.Join(r.Finish(), l.Replace(r)); err != nil {
		t.Fatal(err)
	}
	want := slices.Concat(list[:1], list[2:3], list[4:])
	if list[1].LastOffset < l.sealed[1].seg.base || list[3].LastOffset >= l.sealed[1].next {
		t.Fatal("the test needs transactions 1 to 3 in the replaced segments")
	}
	checkAborted(t, l, want)
	waitForBackground(s)
	checkAborted(t, openLog(t, openStore(t, copyDir(t, s.opts.Dir)), "p"), want)
}

func TestCompactedOffsetSurvivesRestart(t *testing.T) {
	dir := scratch.Dir(t)
	s := openStore(t, dir)
	l, w := newFilledLog(t, s, "p", rand.New(rand.NewPCG(1, 84)), 4, 10)
	if err := l.SetCompacted(w.frames[25].BaseOffset()); err != nil {
		t.Fatal(err)
	}
	waitForBackground(s)
	s.Close()
	l = openLog(t, openStore(t, dir), "p")
	if got, want := l.Compacted(), w.frames[25].BaseOffset(); got != want {
		t.Fatalf("compacted up to %d, want %d", got, want)
	}
	if err := l.TruncateBack(15); err != nil {
		t.Fatal(err)
	}
	if got, want := l.Compacted(), l.NextOffset(); got != want {
		t.Errorf("after a truncation, compacted up to %d, want the end, %d", got, want)
	}
}

// A pass over a log is late: another owner has opened the log and replaced the same segment with the same content.
func TestLateReplacementLeavesFilesOfNextOwner(t *testing.T) {
	dir := scratch.Dir(t)
	s := openStore(t, dir)
	l, w := newFilledLog(t, s, "p", rand.New(rand.NewPCG(1, 85)), 3, 10)
	replacement := func(l *Log, first uint64) *Replacement {
		r, err := l.NewReplacement(first, first+9)
		if err != nil {
			t.Fatal(err)
		}
		if err := r.Append(w.frames[first]); err != nil {
			t.Fatal(err)
		}
		return r
	}
	unfinished, late := replacement(l, 11), replacement(l, 1)
	if err := late.Finish(); err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	l = openLog(t, s, "p")
	r := replacement(l, 1)
	if err := errors.Join(r.Finish(), l.Replace(r)); err != nil {
		t.Fatal(err)
	}
	late.Discard()
	if err := unfinished.Finish(); !errors.Is(err, ErrClosed) {
		t.Errorf("finishing a file for a closed log: %v", err)
	}
	unfinished.Discard()
	w.frames = slices.Concat(w.frames[1:2], w.frames[10:])
	w.checkRecords(t, l, rand.New(rand.NewPCG(1, 86)))
	waitForBackground(s)
	w.checkRecords(t, openLog(t, openStore(t, copyDir(t, dir)), "p"), rand.New(rand.NewPCG(1, 86)))
}

func TestDiscardedReplacementLeavesSegmentWithSameContent(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 87))
	l, w := newFilledLog(t, openStore(t, scratch.Dir(t)), "p", rng, 3, 10)
	if err := rewrite(t, l, w, 0, 1, anyOf(rng)); err != nil {
		t.Fatal(err)
	}
	r, err := l.NewReplacement(1, 10)
	if err != nil {
		t.Fatal(err)
	}
	for f := range r.Frames() {
		if err := r.Append(slices.Clone(f)); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.Finish(); err != nil {
		t.Fatal(err)
	}
	r.Discard()
	w.checkRecords(t, l, rng)
}

// A pass may end after the first segments. Their keys may have lost values because of records in later ones.
func TestBegunCompactionIsKnownAfterCrash(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 88))
	l, w := newFilledLog(t, openStore(t, scratch.Dir(t)), "p", rng, 4, 10)
	end := l.sealed[2].next
	l.StartCompacting(end)
	if err := rewrite(t, l, w, 0, 1, anyOf(rng)); err != nil {
		t.Fatal(err)
	}
	waitForBackground(l.store)
	l = openLog(t, openStore(t, copyDir(t, l.store.opts.Dir)), "p")
	if l.CompactingTo() != end || l.Compacted() != 0 {
		t.Errorf("compaction has covered the log up to %d and begun to up to %d, want 0 and %d", l.Compacted(), l.CompactingTo(), end)
	}
}

// Without the manifest, nothing says that rewritten segments belong to the log. They are kept until it is restored.
func TestRewrittenSegmentsOutliveLossOfManifest(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 89))
	l, w := newFilledLog(t, openStore(t, scratch.Dir(t)), "p", rng, 4, 10)
	if err := rewrite(t, l, w, 0, 2, anyOf(rng)); err != nil {
		t.Fatal(err)
	}
	waitForBackground(l.store)
	s := openStore(t, copyDir(t, l.store.opts.Dir))
	k := openLog(t, s, "p") // deletes the originals
	k.Close()
	s.Close()
	path := filepath.Join(k.dir, manifestFileName)
	if err := os.Rename(path, path+".away"); err != nil {
		t.Fatal(err)
	}
	s = openStore(t, s.opts.Dir)
	k = openLog(t, s, "p")
	if d := k.Damage(); len(d) == 0 || d[0].File != path {
		t.Errorf("without its manifest, the log has the damage %v, want the manifest", d)
	}
	k.Close()
	s.Close()
	if err := os.Rename(path+".away", path); err != nil {
		t.Fatal(err)
	}
	w.checkRecords(t, openLog(t, openStore(t, s.opts.Dir), "p"), rng)
}

// Once the store is closing, background work runs on the goroutine that asks for it: the log's owner, or the garbage collector's.
func TestEachReplacedFileIsTakenOnceByConcurrentCallers(t *testing.T) {
	const callers, files = 4, 2000
	var r replacedFiles
	taken := make(chan int)
	for range callers {
		go func() {
			n := 0
			for range files {
				r.add(replacedFile{seg: &segment{}})
				n += len(r.take(0, nil))
			}
			taken <- n
		}()
	}
	got := 0
	for range callers {
		got += <-taken
	}
	if got != callers*files {
		t.Errorf("got %d files, want %d", got, callers*files)
	}
}
