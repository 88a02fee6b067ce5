package wal

import (
	"math/rand/v2"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/troupe/troupe/test/long"
)

func TestFullDiskFailsAnAppendAndNoFlush(t *testing.T) {
	long.Test(t)
	dir := smallDisk(t)
	data := filepath.Join(dir, "data")
	s, d := openDrivenStore(t, data, 1<<20)
	l, w, rng := openLog(t, s, "a-0"), newModel(), rand.New(rand.NewPCG(1, 94))
	l.AllowBuffering(true)
	for i := 0; unwrittenBytes(t, l) < 16<<10; i++ {
		if err := writeDriven(t, d, l, w.add(rng, 2000)); err != nil || i > 100 {
			t.Fatalf("append %d: got error %v and %d buffered bytes, want a buffer that fills", i, err, unwrittenBytes(t, l))
		}
	}
	s.space.releaseBallast()
	fillDisk(filepath.Join(dir, "others"))
	for {
		acknowledged := *w
		if err := l.Append(l.LastIndex()+1, []Frame{w.add(rng, 2000)}); err != nil {
			if failure := s.syncer.failure(); !outOfSpace(err) || failure != nil {
				t.Fatalf("got %v from the append and %v from the store, want only the append to lack space", err, failure)
			}
			*w = acknowledged
			break
		}
		l.Sync(nil, func(error) {})
		d.drain(commitEvent, syncEvent, pauseEvent)
	}
	s.Abandon()
	if err := syscall.Truncate(filepath.Join(dir, "others"), 0); err != nil {
		t.Fatal(err)
	}
	s, _ = openDrivenStore(t, data, 1<<20)
	w.checkLog(t, openLog(t, s, "a-0"))
}

func TestReservationEndsWithTheTailOrAfterACrash(t *testing.T) {
	long.Test(t)
	for _, crash := range []bool{false, true} {
		dir := smallDisk(t)
		s, d := openDrivenStore(t, dir, 1<<20)
		l, w, rng := openLog(t, s, "a-0"), newModel(), rand.New(rand.NewPCG(1, 95))
		l.AllowBuffering(true)
		for range 80 {
			if err := writeDriven(t, d, l, w.add(rng, 2000)); err != nil {
				t.Fatal(err)
			}
		}
		stat := func() (spare int64, modified syscall.Timespec) {
			var st syscall.Stat_t
			if err := syscall.Stat(l.tail.seg.path(), &st); err != nil {
				t.Fatal(err)
			}
			return st.Blocks*512 - l.tail.end, st.Mtim
		}
		d.run(tickEvent)
		before, written := stat()
		if crash {
			s.Abandon()
			s, _ = openDrivenStore(t, dir, 1<<20)
			w.checkLog(t, openLog(t, s, "a-0"))
		} else {
			l.CloseFiles()
		}
		after, modified := stat()
		if page := int64(syscall.Getpagesize()); before < page || after >= page {
			t.Errorf("crash %v: got %d spare bytes and then %d, want a reservation and then less than a page", crash, before, after)
		}
		if !crash && modified != written {
			t.Errorf("got the modification time %v, want that of the last write, %v", modified, written)
		}
	}
}
