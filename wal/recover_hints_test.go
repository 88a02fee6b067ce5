package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/troupe/troupe/test/fuzzing"
)

// Entries that recovery finds beyond the recovery point are durable before Open returns.
func TestRecoverySyncsEntriesBeyondRecoveryPoint(t *testing.T) {
	c := newCrashedLog(t, rand.New(rand.NewPCG(11, 11)), 30, 10, 1000)
	d := &faultyDisk{}
	s := openStore(t, c.dir, withDisk(d))
	s.syncer.plan.syncAllUnsupported = true
	d.reset()
	l := openLog(t, s, "a-0")
	if names, _ := d.syncs(); !bytes.Contains([]byte(names), []byte(segmentName(1))) {
		t.Errorf("synced %q", names)
	}
	if k, _ := s.journal.lookup("a-0"); k.recoveryPoint.last != l.LastIndex() {
		t.Errorf("recovery point at %d, the log ends at %d", k.recoveryPoint.last, l.LastIndex())
	}
}

// After a clean stop nothing is scanned, and after a kill only the part after the last index point.
func TestRecoveryReadsOnlyUnsyncedTail(t *testing.T) {
	for _, clean := range []bool{true, false} {
		d := &faultyDisk{}
		s := openStore(t, t.TempDir(), func(o *Options) { o.SegmentBytes = 4 << 20 })
		l := openLog(t, s, "a-0")
		w := newModel()
		rng := rand.New(rand.NewPCG(12, 12))
		for range 1500 {
			appendTo(t, l, w.add(rng, 8000))
		}
		syncLog(t, l, nil)
		dir := s.opts.Dir
		if clean {
			s.Close()
		} else {
			dir = copyDir(t, dir)
		}
		var reads int
		d.failAt = func(name string, write bool) error {
			if !write && len(name) == 20 {
				reads++
			}
			return nil
		}
		s = openStore(t, dir, withDisk(d), func(o *Options) { o.SegmentBytes = 4 << 20 })
		l = openLog(t, s, "a-0")
		if most := 5; reads > most || clean && reads > 0 {
			t.Errorf("clean %v: %d reads of %d KiB", clean, reads, scanWindow>>10)
		}
		d.set(func(d *faultyDisk) { d.failAt = nil })
		w.checkLog(t, l)
	}
}

// A bad sidecar has no effect except for a scan.
func TestBadSidecarOnlyCausesScan(t *testing.T) {
	rng := rand.New(rand.NewPCG(13, 13))
	small := func(o *Options) { o.SegmentBytes, o.Disk = 200<<10, noSyncDisk{} }
	c := newCrashedLog(t, rng, 300, 0, 4000, small)
	logDir := filepath.Join(c.dir, partitionsDir, "a-0")
	files, _ := listLog(logDir)
	for round := range 40 {
		dir := copyDir(t, c.dir)
		for _, first := range files.indexes {
			path := filepath.Join(dir, partitionsDir, "a-0", segmentName(first)+indexSuffix)
			switch rng.IntN(4) {
			case 0:
				os.Remove(path)
			case 1:
				rewriteFile(t, path, func(b []byte) []byte { return corrupt(rng, b, rng.Int64N(int64(len(b)))) })
			case 2: // the sidecar of another segment
				other, _ := os.ReadFile(segmentPath(logDir, files.indexes[rng.IntN(len(files.indexes))]) + indexSuffix)
				os.WriteFile(path, other, 0o640)
			case 3: // a point with a correct checksum and a wrong position
				rewriteFile(t, path, func(b []byte) []byte { return shiftLastPoint(b, first) })
			}
		}
		l := openLog(t, openStore(t, dir, small), "a-0")
		if len(l.Damage()) > 0 {
			t.Fatalf("round %d: %+v", round, l.Damage())
		}
		if l.LastIndex() != 300 {
			t.Fatalf("round %d: last index %d", round, l.LastIndex())
		}
	}
}

// shiftLastPoint moves the last point of a sidecar by one byte.
func shiftLastPoint(b []byte, first uint64) []byte {
	points, _, _, _ := parseSidecar(b, first)
	if len(points) < 2 {
		return b
	}
	points[len(points)-1].pos++
	var out []byte
	for _, p := range points {
		out = appendPoint(out, first, p)
	}
	return out
}

func TestReadersFindLaterDamage(t *testing.T) {
	s := openStore(t, t.TempDir())
	l := openLog(t, s, "a-0")
	w := newModel()
	rng := rand.New(rand.NewPCG(14, 14))
	for range 100 {
		appendTo(t, l, w.add(rng, 3000))
	}
	at := w.entryAt(1, 50)
	f, _ := os.OpenFile(segmentPath(l.dir, 1), os.O_RDWR, 0)
	defer f.Close()
	f.WriteAt([]byte{0xff, 0xff}, at+60)
	_, _, _, err := l.Reader().Read(w.frames[49].BaseOffset(), w.next, 100, true)
	if !errors.As(err, new(*DamagedError)) || len(l.Damage()) != 1 {
		t.Errorf("read: %v, damage %v", err, l.Damage())
	}
	if d := l.Damage(); len(d) == 1 && (d[0].From != at || d[0].FirstIndex > 50) {
		t.Errorf("damage %+v, want it at %d", d[0], at)
	}
	w.checkReadable(t, l)
}

// After a clean stop nothing is read again, so the first write finds the damage, because tidwall/wal reads the tail's
// file when it opens it.
func TestAppendContinuesAfterZeroedPage(t *testing.T) {
	dir, rng, w := t.TempDir(), rand.New(rand.NewPCG(14, 16)), newModel()
	s := openStore(t, dir)
	l := openLog(t, s, "a-0")
	for range 50 {
		appendTo(t, l, w.add(rng, 3000))
	}
	syncLog(t, l, nil)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	at := w.entryAt(1, 25)
	rewriteFile(t, segmentPath(l.dir, 1), func(b []byte) []byte {
		clear(b[at : at+4096])
		return b
	})
	s = openStore(t, dir)
	l = openLog(t, s, "a-0")
	notified := make(chan Damage, 100)
	l.OnDamage(func(d Damage) { notified <- d })
	for range 10 {
		appendTo(t, l, w.add(rng, 3000))
	}
	if d := <-notified; d.From != at || d.FirstIndex != 25 {
		t.Errorf("reported damage: got byte %d, entry %d; want byte %d, entry 25", d.From, d.FirstIndex, at)
	}
	w.checkReadable(t, l)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	l = openLog(t, openStore(t, dir), "a-0")
	if got := l.LastIndex(); got != w.last() {
		t.Errorf("after another start the log ends with entry %d, want %d", got, w.last())
	}
	appendTo(t, l, w.add(rng, 3000))
}

// badSector is a disk that can't read segments from a certain byte on.
type badSector struct {
	realDisk
	from int64
}

func (d badSector) ReadAt(f *os.File, p []byte, off int64) (int, error) {
	if len(filepath.Base(f.Name())) == 20 && off+int64(len(p)) > d.from {
		n, _ := d.realDisk.ReadAt(f, p[:max(0, d.from-off)], off)
		return n, syscall.EIO
	}
	return d.realDisk.ReadAt(f, p, off)
}

// Data that the disk fails to read is not a torn end, even beyond the recovery point.
func TestUnreadableDataIsDamageAndNotCut(t *testing.T) {
	c := newCrashedLog(t, rand.New(rand.NewPCG(15, 15)), 30, 10, 3000)
	for _, from := range []int64{0, c.model.entryAt(1, 10), c.model.entryAt(1, 25) + 100} {
		dir := copyDir(t, c.dir)
		before, _ := os.ReadFile(c.path(1))
		l := openLog(t, openStore(t, dir, withDisk(badSector{from: from})), "a-0")
		if after, _ := os.ReadFile(l.tail.seg.path()); !bytes.Equal(before, after) || len(l.Damage()) == 0 {
			t.Errorf("a file that can't be read from %d on was cut from %d to %d bytes; damage %v", from, len(before), len(after),
				l.Damage())
		}
		c.model.checkReadable(t, l)
	}
}

// memoryDisk returns text as the content of every file.
type memoryDisk struct {
	realDisk
	text []byte
}

func (d memoryDisk) ReadAt(_ *os.File, p []byte, off int64) (int, error) {
	return bytes.NewReader(d.text).ReadAt(p, off)
}

// FuzzScan checks that everything the scanner accepts as an entry is a valid one.
func FuzzScan(f *testing.F) {
	rng := rand.New(rand.NewPCG(16, 16))
	w := newModel()
	var seed []byte
	for range 4 {
		fr := w.add(rng, 60)
		seed = append(binary.AppendUvarint(seed, uint64(len(fr))), fr...)
	}
	f.Add(seed)
	f.Add(seed[:len(seed)-5])
	f.Add(append(bytes.Clone(seed), 0, 0, 0))
	f.Add([]byte{0x28, 'T', 'F', 1, 1})
	f.Fuzz(func(t *testing.T, text []byte) {
		// The window holds no more than the file has, whatever length an entry claims.
		fuzzing.CheckMemory(t, 4*len(text)+2<<10, func() {
			sc := newScanner(memoryDisk{text: text}, nil, 0, int64(len(text)))
			for err := error(nil); err == nil; {
				_, _, err = sc.next()
			}
		})
		sc := newScanner(memoryDisk{text: text}, nil, 0, int64(len(text)))
		for at := 0; ; {
			e, _, err := sc.next()
			if err != nil {
				break
			}
			size, n := binary.Uvarint(text[at:])
			if int64(at) != e.pos || int64(n)+int64(size) != e.size || Frame(text[at+n:at+n+int(size)]).Check() != nil {
				t.Fatalf("the scanner takes bytes %d to %d for an entry", e.pos, e.pos+e.size)
			}
			at += n + int(size)
		}
	})
}
