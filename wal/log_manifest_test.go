package wal

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/test/fuzzing"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/scratch"
)

// Whenever the process is killed while files are sealed, dropped or truncated, the next start finds the log as it was
// before or as it is afterwards, and so does the start after that if the next one is killed, too.
func TestChangesOfFilesAreAtomic(t *testing.T) {
	long.Test(t)
	t.Parallel()
	for name, change := range map[string]func(*testing.T, *Log, *model) error{
		"drop":                      func(t *testing.T, l *Log, w *model) error { return dropFrames(t, l, w, 9) },
		"drop all":                  func(t *testing.T, l *Log, w *model) error { return dropFrames(t, l, w, 18) },
		"truncate the tail":         func(_ *testing.T, l *Log, w *model) error { return truncateModel(l, w, 17) },
		"truncate a listed segment": func(_ *testing.T, l *Log, w *model) error { return truncateModel(l, w, 10) },
		"truncate between segments": func(_ *testing.T, l *Log, w *model) error { return truncateModel(l, w, 12) },
		"truncate everything":       func(_ *testing.T, l *Log, w *model) error { return truncateModel(l, w, 0) },
		"seal, and drop all": func(t *testing.T, l *Log, w *model) error {
			return errors.Join(dropFrames(t, l, w, 18), sealAndSync(l))
		},
		"seal": func(_ *testing.T, l *Log, _ *model) error { return sealAndSync(l) },
		"seal, truncate, then drop": func(t *testing.T, l *Log, w *model) error {
			return errors.Join(sealAndSync(l), truncateModel(l, w, 14), dropFrames(t, l, w, 6))
		},
	} {
		t.Run(name, func(t *testing.T) {
			after, _ := killedChange(t, change, -1, nil)
			for n, finished := 0, false; !finished; n++ {
				_, finished = killedChange(t, change, n, after)
			}
		})
	}
}

func dropFrames(t *testing.T, l *Log, w *model, frames int) error {
	offset := w.frames[len(w.frames)-1].NextOffset()
	if frames < len(w.frames) {
		offset = w.frames[frames].BaseOffset()
	} else if err := l.Roll(); err != nil {
		return err
	}
	first, err := l.DropHead(offset)
	if err == nil {
		w.drop(t, first, offset)
	}
	return err
}

func truncateModel(l *Log, w *model, index uint64) error {
	err := l.TruncateBack(index)
	if err == nil {
		w.truncate(index, l)
	}
	return err
}

func sealAndSync(l *Log) error {
	done := make(chan error, 1)
	err := l.Roll()
	l.Sync(nil, func(err error) { done <- err })
	return errors.Join(err, <-done)
}

// killedChange kills the process at the n-th step of a change, and reports whether the change was finished before. want
// is the log after the change. With a negative n, nothing is killed, and that log is returned.
func killedChange(t *testing.T, change func(*testing.T, *Log, *model) error, n int, want *model) (after *model, finished bool) {
	disk := newCrashingDisk(-1)
	s := openStore(t, scratch.Dir(t), withDisk(disk), noBallast, func(o *Options) { o.Fatal = func(error) {} })
	rng := rand.New(rand.NewPCG(7, 5))
	l, before := newFilledLog(t, s, "p", rng, 5, 4)
	if err := l.TruncateBack(18); err != nil {
		t.Fatal(err)
	}
	before.truncate(18, l)
	waitForBackground(s)
	after = before.clone()
	disk.left.Store(int64(n))
	err := change(t, l, after)
	waitForBackground(s)
	finished = disk.left.Load() != 0
	if finished && err != nil {
		t.Fatal(err)
	}
	if n < 0 {
		return after, true
	}
	disk.left.Store(0)
	for again := 0; ; again++ {
		dir := copyDir(t, s.opts.Dir)
		opened := killedOpen(dir, again)
		checkChanged(t, dir, before, want, finished, n)
		if opened {
			return after, finished
		}
	}
}

// killedOpen opens a log on a disk that fails at its n-th step, and reports whether that was completed before.
func killedOpen(dir string, n int) bool {
	disk := newCrashingDisk(n)
	s, err := OpenStore(Options{Dir: dir, Disk: disk, Log: zerolog.Nop(), Reserve: 1 << 50})
	if err != nil {
		return false
	}
	_, err = s.Open("p")
	opened := err == nil && disk.left.Load() > 0
	disk.left.Store(0)
	s.Close()
	return opened
}

func checkChanged(t *testing.T, dir string, before, after *model, finished bool, n int) {
	t.Helper()
	l := openLog(t, openStore(t, dir, noBallast), "p")
	if d := l.Damage(); len(d) > 0 {
		t.Fatalf("killed at step %d: %+v", n, d)
	}
	w := before.clone()
	if first := l.FirstIndex(); finished || first == after.first {
		w.frames, w.first = w.frames[after.first-w.first:], after.first
	}
	if last := l.LastIndex(); finished || last == after.last() {
		w.truncate(after.last(), l)
	}
	w.checkLog(t, l)
	// Entries that were removed don't come back after others.
	rng := rand.New(rand.NewPCG(7, 6))
	w.term += 10
	for range 2 {
		appendTo(t, l, w.add(rng, 50), w.add(rng, 50))
		if err := sealAndSync(l); err != nil {
			t.Fatal(err)
		}
		again := openLog(t, openStore(t, copyDir(t, dir), noBallast), "p")
		w.checkLog(t, again)
	}
}

// wholeDisk is a reserve that leaves no room for a ballast.
const wholeDisk = 1 << 50

// noBallast saves the time to create it, for tests that open very many stores.
func noBallast(o *Options) { o.Reserve = wholeDisk }

func (w *model) clone() *model {
	c := *w
	c.frames = slices.Clone(w.frames)
	return &c
}

// A node of an earlier release must not touch what it can't read, and this one neither.
func TestNewerManifestIsRefusedWithoutChanges(t *testing.T) {
	dir := scratch.Dir(t)
	s := openStore(t, dir)
	l, _ := newFilledLog(t, s, "p", rand.New(rand.NewPCG(7, 7)), 3, 4)
	waitForBackground(s)
	path := filepath.Join(l.dir, manifestFileName)
	if err := os.WriteFile(filepath.Join(l.dir, "x"+tempSuffix), nil, 0o640); err != nil {
		t.Fatal(err)
	}
	s.Close()
	rewriteFile(t, path, func(b []byte) []byte {
		binary.BigEndian.PutUint32(b[8:], logManifestVersion+1)
		binary.BigEndian.PutUint32(b, crc32.Checksum(b[4:], castagnoli))
		return b
	})
	s = openStore(t, dir)
	before := filesIn(t, l.dir)
	if _, err := s.Open("p"); !errors.Is(err, ErrVersion) {
		t.Errorf("opening a log with a newer manifest: %v", err)
	}
	if _, err := Inspect(l.dir, nil); !errors.Is(err, ErrVersion) {
		t.Errorf("inspecting a log with a newer manifest: %v", err)
	}
	if after := filesIn(t, l.dir); !reflect.DeepEqual(after, before) {
		t.Errorf("the log's files were changed:\n got %v\nwant %v", after, before)
	}
}

func filesIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		files[path] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestUnreadableManifestIsDamage(t *testing.T) {
	dir := scratch.Dir(t)
	s := openStore(t, dir)
	l, w := newFilledLog(t, s, "p", rand.New(rand.NewPCG(7, 8)), 3, 4)
	waitForBackground(s)
	s.Close()
	rewriteFile(t, filepath.Join(l.dir, manifestFileName), func(b []byte) []byte { return flipBit(b, 60) })
	l = openLog(t, openStore(t, dir), "p")
	if d := l.Damage(); len(d) != 1 || filepath.Base(d[0].File) != manifestFileName {
		t.Errorf("damage: %+v", d)
	}
	if got := w.checkReadable(t, l); got != len(w.frames) {
		t.Errorf("%d of %d entries can be read", got, len(w.frames))
	}
}

// After the sync that makes a sealed segment durable, the manifest lists it. Nothing else writes the manifest.
func TestManifestListsSealedSegments(t *testing.T) {
	d := &faultyDisk{}
	s := openStore(t, scratch.Dir(t), withDisk(d))
	l := openLog(t, s, "p")
	written := func() (n int) {
		waitForBackground(s)
		names, _ := d.syncs()
		for _, name := range strings.Fields(names) {
			if name == manifestFileName+tempSuffix {
				n++
			}
		}
		return n
	}
	w, rng := newModel(), rand.New(rand.NewPCG(7, 9))
	for segment := range 4 {
		for range 5 {
			appendTo(t, l, w.add(rng, 100))
			syncLog(t, l, &HardState{Term: w.term, Commit: w.last()})
		}
		if got := written(); got != segment {
			t.Fatalf("%d segments are sealed, and the manifest was written %d times", segment, got)
		}
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
	}
	syncLog(t, l, nil)
	waitForBackground(s)
	files, err := listLog(l.dir)
	if err != nil {
		t.Fatal(err)
	}
	m, err := readLogManifest(l.dir, &files)
	if err != nil || len(m.files) != 4 || m.unlisted != 21 {
		t.Fatalf("the manifest lists %d files, the next one is %d, %v", len(m.files), m.unlisted, err)
	}
	for i, sp := range m.files {
		own := l.sealed[i]
		if sp.seg.number != own.seg.number || sp.end != own.end || sp.last != own.last || sp.next != own.next || sp.maxTS != own.maxTS ||
			sp.seg.sum.Load() != own.seg.sum.Load() || sp.seg.sum.Load() == 0 {
			t.Errorf("file %d:\n got %+v\nwant %+v", i, sp, own)
		}
	}
}

func FuzzLogManifest(f *testing.F) {
	seg := newSegment("", 21, 18, 40, time.UnixMilli(5))
	m := logManifest{head: logHead{18, 2, 40, 60, 70}, unlisted: 31, terms: []termStart{{2, 18, 40}},
		files: []span{{seg: seg, end: 100, last: 25, next: 60, maxTS: 9}}}
	f.Add(m.encode())
	f.Add((&logManifest{head: logHead{first: 1}, unlisted: 1}).encode())
	unknown := m.encode()
	unknown[len(unknown)-logManifestFile+15] |= 2
	f.Add(unknown)
	f.Fuzz(func(t *testing.T, p []byte) {
		if len(p) > 4 {
			binary.BigEndian.PutUint32(p, crc32.Checksum(p[4:], castagnoli))
		}
		// Each file gets a segment with its path.
		fuzzing.CheckMemory(t, 16*len(p)+2<<10, func() { _, _ = parseLogManifest("", p) })
		m, err := parseLogManifest("", p)
		if err != nil {
			return
		}
		if again := m.encode(); string(again) != string(p) {
			t.Errorf("read and written again:\n%x\n%x", p, again)
		}
	})
}

// After a crash, a segment is continued from its last index point. Its checksum must still cover all of it.
func TestSegmentContinuedAfterCrashHasChecksum(t *testing.T) {
	s := openStore(t, scratch.Dir(t))
	l := openLog(t, s, "p")
	w, rng := newModel(), rand.New(rand.NewPCG(7, 10))
	for range 100 { // more than the index is flushed for
		appendTo(t, l, w.add(rng, 60<<10))
	}
	syncLog(t, l, nil)
	dir := copyDir(t, s.opts.Dir)
	sums := map[string]uint32{}
	for name, l := range map[string]*Log{"whole": l, "continued": openLog(t, openStore(t, dir), "p")} {
		if err := sealAndSync(l); err != nil {
			t.Fatal(err)
		}
		waitForBackground(l.store)
		files, err := listLog(l.dir)
		if err != nil {
			t.Fatal(err)
		}
		m, err := readLogManifest(l.dir, &files)
		if err != nil || len(m.files) != 1 {
			t.Fatalf("%s: the manifest lists %d files, %v", name, len(m.files), err)
		}
		sums[name] = m.files[0].seg.sum.Load()
	}
	if sums["whole"] == 0 || sums["continued"] != sums["whole"] {
		t.Errorf("checksums: %v, want the same", sums)
	}
}
