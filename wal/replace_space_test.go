package wal

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/troupe/troupe/test/scratch"
)

func TestReplacementLeavesRoomToThoseWhoNeedIt(t *testing.T) {
	const reserve = 20
	for name, test := range map[string]struct {
		free, lacked, want int64 // MiB
		oldStay            bool
	}{
		"producers have much room":     {free: 166, want: 126},
		"producers have little room":   {free: 30, want: 5},
		"the disk is full":             {free: 20, want: 15},
		"it is full for large batches": {free: 24, lacked: 6, want: 19},
		"the reserve is used up":       {free: 5, want: 0},
		"the old files stay":           {free: 50, oldStay: true, want: 10},
		"they stay on a full disk":     {free: 20, oldStay: true, want: 0},
	} {
		d := &faultyDisk{free: test.free << 20}
		s := openStore(t, scratch.Dir(t), withDisk(d), func(o *Options) { o.Reserve = reserve << 20 })
		_ = s.Room(int(test.lacked << 20))
		room := &replacementRoom{store: s, oldStay: test.oldStay}
		for room.check(1<<20) == nil {
			d.set(func(d *faultyDisk) { d.free -= 1 << 20 })
		}
		if got := room.taken >> 20; got != test.want {
			t.Errorf("%s: the file got %d MiB, want %d", name, got, test.want)
		}
	}
}

func TestReplacementUsesReserveOnlyIfItFreesOldFile(t *testing.T) {
	for name, prepare := range map[string]func(*Log, *model){
		"freed": func(*Log, *model) {},
		"linked": func(l *Log, _ *model) {
			mustSucceed(t, os.Link(l.sealed[1].seg.path(), filepath.Join(l.store.opts.Dir, "fork")))
		},
		"read": func(l *Log, w *model) { mustSucceed(t, rewrite(t, l, w, 0, 1, func(Frame) bool { return true })) },
	} {
		s := openStore(t, scratch.Dir(t), withDisk(&faultyDisk{free: minReserve}), func(o *Options) { o.Reserve = minReserve })
		l, w := newFilledLog(t, s, "p", rand.New(rand.NewPCG(1, 91)), 4, 10)
		reader := l.Reader()
		prepare(l, w)
		r, err := l.NewReplacement(11, 20)
		mustSucceed(t, err)
		r.LeaveRoom()
		for f, err := range r.Frames() {
			mustSucceed(t, errors.Join(err, r.Append(f)))
			break
		}
		var noSpace *NoSpaceError
		if err := r.Finish(); errors.As(err, &noSpace) != (name != "freed") {
			t.Errorf("%s: got %v, want a NoSpaceError only if the old file stays", name, err)
		}
		r.Discard()
		runtime.KeepAlive(reader)
	}
}

func TestReplacedSegmentsAreFreedAtOnceUnlessOffered(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 92))
	l, w := newFilledLog(t, openStore(t, scratch.Dir(t)), "p", rng, 4, 10)
	old, r, o := w.clone(), l.Reader(), newOffer(t, l, 40, "state")
	free := func() (files int) {
		done := make(chan struct{})
		l.FreeReplaced(func() { close(done) })
		<-done
		trashed, _ := os.ReadDir(filepath.Join(l.store.opts.Dir, trashDir))
		return segmentFiles(t, l.dir) + len(trashed)
	}
	mustSucceed(t, rewrite(t, l, w, 0, 1, anyOf(rng)))
	if got := free(); got != 5 || !l.HasReplaced() {
		t.Errorf("with an offer: got %d files, want 5", got)
	}
	o.Close()
	var read []byte
	for f, err := range r.Frames(0, old.next) {
		mustSucceed(t, err)
		if read == nil {
			if got := free(); got != 4 || l.HasReplaced() {
				t.Errorf("without an offer: got %d files, want 4", got)
			}
		}
		read = append(read, f.Payload()...)
	}
	if want := old.records(0); !bytes.Equal(read, want) {
		t.Errorf("a read in progress got %d bytes, want %d", len(read), len(want))
	}
	if _, _, _, err := r.Read(0, old.next, 1000, true); !errors.Is(err, ErrCutOff) || len(l.Damage()) > 0 {
		t.Errorf("a later read: got %v and the damage %v, want %v and none", err, l.Damage(), ErrCutOff)
	}
	w.checkRecords(t, openLog(t, openStore(t, copyDir(t, l.store.opts.Dir)), "p"), rng)
}
