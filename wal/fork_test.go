package wal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe/troupe/test/scratch"
)

// forkPlan returns a plan for a fork that ends at end. It cuts test frames, whose records are not encoded.
func forkPlan(end int64) ForkPlan {
	return ForkPlan{
		End: end,
		Cut: func(f Frame) (Frame, error) {
			n := end - f.BaseOffset()
			return recordsFrame(f.Term(), f.BaseOffset(), int(n), f.MaxTimestamp(), []byte("cut")), nil
		},
		State: func(last, term uint64) ([]byte, error) {
			return fmt.Appendf(nil, "state at %d of term %d", last, term), nil
		},
	}
}

// offerForFork offers the sealed files with the records before end.
func offerForFork(t testing.TB, l *Log, end int64) *Offer {
	t.Helper()
	last, sealed := l.FileWith(end)
	if !sealed {
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
		syncLog(t, l, nil)
	}
	return newOffer(t, l, last, "")
}

// upTo returns a model of a log's records before end.
func (w *model) upTo(end int64) *model {
	cut := newModel()
	for _, f := range w.frames {
		if f.BaseOffset() >= end {
			break
		}
		if f.NextOffset() > end {
			f, _ = forkPlan(end).Cut(f)
		}
		cut.frames, cut.next, cut.term = append(cut.frames, f), f.NextOffset(), f.Term()
	}
	return cut
}

// checkFork checks that the log is a fork of w that ends at end.
func checkFork(t testing.TB, l *Log, w *model, end int64) {
	t.Helper()
	want := w.upTo(end)
	if l.FirstIndex() != want.last()+1 || l.LastIndex() != want.last() || l.NextOffset() != end {
		t.Errorf("fork at %d: got entries %d to %d, next offset %d; want %d to %d, %d", end, l.FirstIndex(), l.LastIndex(), l.NextOffset(),
			want.last()+1, want.last(), end)
	}
	if got := readAll(t, l.Reader(), 0, end, 50<<10); string(got) != string(want.records(0)) {
		t.Errorf("fork at %d: got %d bytes of records, want %d", end, len(got), len(want.records(0)))
	}
	if term, err := l.Term(l.LastIndex()); err != nil || term != want.term || l.HardState().Term != term {
		t.Errorf("fork at %d: got term %d, %v, hard state %+v; want term %d", end, term, err, l.HardState(), want.term)
	}
	index, state, err := l.LoadState()
	if s := fmt.Sprintf("state at %d of term %d", want.last(), want.term); err != nil || index != want.last() || string(state) != s {
		t.Errorf("fork at %d: got state %q at %d, %v; want %q", end, state, index, err, s)
	}
	if d := l.Damage(); len(d) > 0 {
		t.Errorf("fork at %d is damaged: %+v", end, d)
	}
}

func TestForkHasRecordsBeforeAnyOffset(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 1))
	s := openStore(t, scratch.Dir(t))
	l, w := newFilledLog(t, s, "source", rng, 4, 12)
	for end := int64(1); end <= w.next; end++ {
		o := offerForFork(t, l, end)
		name := fmt.Sprint("fork-", end)
		if _, _, err := s.Fork(name, o, forkPlan(end)); err != nil {
			t.Fatalf("fork at %d: %v", end, err)
		}
		o.Close()
		fork := openLog(t, s, name)
		checkFork(t, fork, w, end)
		if err := errors.Join(fork.Close(), s.Remove(name)); err != nil {
			t.Fatal(err)
		}
	}
	w.checkLog(t, l)
}

func TestForkWithoutRecordsBeginsAtItsEnd(t *testing.T) {
	s := openStore(t, scratch.Dir(t))
	l, _ := newFilledLog(t, s, "source", rand.New(rand.NewPCG(3, 1)), 2, 12)
	if _, _, err := s.Fork("fork", newOffer(t, l, l.LastIndex(), ""), forkPlan(0)); err != nil {
		t.Fatal(err)
	}
	if f := openLog(t, s, "fork"); f.NextOffset() != 0 || f.LastIndex() != 1 || f.FirstIndex() != 2 {
		t.Errorf("got next offset %d, entries %d to %d; want 0, 2 to 1", f.NextOffset(), f.FirstIndex(), f.LastIndex())
	}
}

func TestForkAndSourceDoNotAffectEachOther(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 1))
	dir := scratch.Dir(t)
	s := openStore(t, dir)
	l, w := newFilledLog(t, s, "source", rng, 4, 12)
	end := w.next
	if _, _, err := s.Fork("fork", offerForFork(t, l, end), forkPlan(end)); err != nil {
		t.Fatal(err)
	}
	fork := openLog(t, s, "fork")
	forked := w.upTo(end)
	for range 10 {
		appendTo(t, l, w.add(rng, 500))
		appendTo(t, fork, forked.add(rng, 500))
	}
	syncLog(t, fork, nil)
	w.checkLog(t, l)
	if err := errors.Join(l.Close(), s.Remove("source")); err != nil {
		t.Fatal(err)
	}
	waitForBackground(s)
	if err := errors.Join(fork.Close(), s.Close()); err != nil {
		t.Fatal(err)
	}
	fork = openLog(t, openStore(t, dir), "fork")
	if got := readAll(t, fork.Reader(), 0, forked.next, 50<<10); string(got) != string(forked.records(0)) {
		t.Errorf("after the source was deleted, the fork has %d bytes of records, want %d", len(got), len(forked.records(0)))
	}
}

// An interrupted fork leaves files that are shared with the source. If the log is then received from another node, these
// files must not be cut or overwritten.
func TestReceivingDoesNotWriteToSharedFiles(t *testing.T) {
	s := openStore(t, scratch.Dir(t))
	l, w := newFilledLog(t, s, "source", rand.New(rand.NewPCG(5, 1)), 2, 12)
	o := newOffer(t, l, l.LastIndex(), "")
	if err := os.MkdirAll(s.incomingPath("fork"), 0o750); err != nil {
		t.Fatal(err)
	}
	if err := os.Link(o.segments[0].path(), filepath.Join(s.incomingPath("fork"), segmentName(o.Files[0].First))); err != nil {
		t.Fatal(err)
	}
	in := newIncoming(t, s, "fork", o.Manifest)
	if n := in.Received(); n != 0 {
		t.Errorf("continued with %d bytes of a shared file, want a new file", n)
	}
	if err := in.Write(make([]byte, 10)); err != nil {
		t.Fatal(err)
	}
	w.checkLog(t, l)
}

func TestCrashLeavesWholeForkOrNone(t *testing.T) {
	for step := 0; ; step++ {
		dir := scratch.Dir(t)
		s := openStore(t, dir)
		l, w := newFilledLog(t, s, "source", rand.New(rand.NewPCG(7, 1)), 3, 8)
		end := w.next - 1
		if err := errors.Join(l.Roll(), l.Close(), s.Close()); err != nil {
			t.Fatal(err)
		}
		disk := newCrashingDisk(-1)
		s = openStore(t, dir, withDisk(disk), func(o *Options) { o.Fatal = func(error) {} })
		l = openLog(t, s, "source")
		last, _ := l.FileWith(end)
		o := newOffer(t, l, last, "")
		disk.left.Store(int64(step))
		_, _, failed := s.Fork("fork", o, forkPlan(end))
		crashed := disk.left.Load() == 0
		s.Close() // fails, as the disk is dead
		disk.left.Store(-1)

		s = openStore(t, dir)
		names, err := s.Logs()
		if err != nil {
			t.Fatal(err)
		}
		if left, err := os.ReadDir(filepath.Join(dir, incomingDir)); err != nil || len(left) > 0 {
			t.Errorf("crash at step %d: %v is left of the fork, %v", step, left, err)
		}
		if len(names) == 2 {
			checkFork(t, openLog(t, s, "fork"), w, end)
		} else if failed == nil {
			t.Errorf("crash at step %d: the fork was made, and is gone", step)
		}
		if got := readAll(t, openLog(t, s, "source").Reader(), 0, w.next, 50<<10); string(got) != string(w.records(0)) {
			t.Fatalf("crash at step %d: the source has %d bytes of records, want %d", step, len(got), len(w.records(0)))
		}
		if !crashed {
			return
		}
	}
}
