package wal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// smallDisk mounts a file system of 24 MiB in memory. It requires the permission to mount.
func smallDisk(t *testing.T) string {
	t.Helper()
	long.Test(t)
	dir := t.TempDir()
	if err := syscall.Mount("none", dir, "tmpfs", 0, "size=24m"); err != nil {
		long.Missing(t, fmt.Errorf("mounting a small file system needs root: %w", err))
	}
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	return dir
}

// fillDisk fills the disk to the last byte, like a file of another process.
func fillDisk(path string) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o640)
	for block := make([]byte, 4096); err == nil; {
		_, err = f.Write(block)
	}
	f.Close()
}

// This test fills a real file system.
func TestVotesAndMetadataContinueOnFullDisk(t *testing.T) {
	long.Test(t)
	dir := smallDisk(t)
	s := openStore(t, filepath.Join(dir, "data"), func(o *Options) { o.Reserve = 8 << 20 })
	l, meta := openLog(t, s, "a-0"), openLog(t, s, "meta-0")
	w, m := newModel(), newModel()
	rng := rand.New(rand.NewPCG(1, 91))
	fill := filepath.Join(dir, "others")
	if err := os.WriteFile(fill, make([]byte, 11<<20), 0o640); err != nil {
		t.Fatal(err)
	}
	for s.Room(64<<10) == nil && w.last() < 1000 {
		appendTo(t, l, w.add(rng, 64<<10))
	}
	if err := s.Room(64 << 10); !errors.Is(err, errDiskFull) {
		t.Fatalf("room: %v", err)
	}
	w.checkLog(t, l)
	// Another process uses up the remaining space.
	fillDisk(fill)
	// Metadata, votes and deletions continue, because the ballast is released for them.
	for range 50 {
		appendTo(t, meta, m.add(rng, 500))
	}
	syncLog(t, meta, &HardState{Term: 9, Vote: 1})
	if s.Stats().BallastHeld {
		t.Error("nothing was left, but the ballast is there")
	}
	// When the ballast's space is used up too, an append fails and leaves nothing, not even the frames that were
	// already written separately.
	var full error
	for full == nil && w.last() < 2000 {
		next := *w
		if full = l.Append(l.LastIndex()+1, []Frame{next.add(rng, maxJoinedBytes+1), next.add(rng, maxJoinedBytes+1),
			next.add(rng, maxJoinedBytes+1)}); full == nil {
			*w = next
		}
	}
	if !errors.Is(full, syscall.ENOSPC) {
		t.Fatalf("append: %v", full)
	}
	w.checkLog(t, l)
	if _, err := l.DropHead(w.next); err != nil {
		t.Errorf("dropping the head: %v", err)
	}
	if err := os.Remove(fill); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "there is room", func() bool { return s.Room(64<<10) == nil })
	appendTo(t, l, w.add(rng, 64<<10))
	w.checkLog(t, l)
	m.checkLog(t, meta)
	if !s.Stats().BallastHeld {
		t.Error("there is room, but the ballast was not made again")
	}
}

// Even without a free byte and without the ballast, DropHead must work, because it is what frees space.
func TestDropHeadWorksOnFullDisk(t *testing.T) {
	long.Test(t)
	dir := smallDisk(t)
	s := openStore(t, filepath.Join(dir, "data"), func(o *Options) { o.Reserve = 8 << 20 })
	l, w, rng := openLog(t, s, "a-0"), newModel(), rand.New(rand.NewPCG(1, 92))
	for range 3 {
		appendTo(t, l, w.add(rng, 64<<10))
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
	}
	appendTo(t, l, w.add(rng, 64<<10))
	syncLog(t, l, nil)
	s.space.releaseBallast()
	fillDisk(filepath.Join(dir, "others"))
	if first, err := l.DropHead(w.next); err != nil || first != l.LastIndex() {
		t.Fatalf("the log begins with entry %d of %d, %v", first, l.LastIndex(), err)
	}
	poll.Until(t, "the disk has free space", func() bool {
		free, _, err := s.disk.Space(dir)
		return err == nil && free > 64<<10
	})
}

// openDrivenStore opens a store on the real disk whose checkpoints run when the test says so.
func openDrivenStore(t *testing.T, dir string, commitLogBytes int64) (*Store, *queueDriver) {
	t.Helper()
	d := &queueDriver{}
	return openStore(t, dir, withDisk(realDisk{}), func(o *Options) {
		o.Driver, o.Reserve, o.CommitLogBytes, o.Fatal = d, 1<<20, commitLogBytes, nil
	}), d
}

// writeDriven appends a frame, and returns the result of its sync.
func writeDriven(t *testing.T, d *queueDriver, l *Log, f Frame) error {
	t.Helper()
	appendTo(t, l, f)
	result := errNoResponse
	l.Sync(nil, func(err error) { result = err })
	d.drain(commitEvent, syncEvent, pauseEvent)
	return result
}

func TestCommitLogIsReplayedOnFullDisk(t *testing.T) {
	long.Test(t)
	dir := smallDisk(t)
	data, others := filepath.Join(dir, "data"), filepath.Join(dir, "others")
	s, d := openDrivenStore(t, data, 8<<20)
	l, w, rng := openLog(t, s, "a-0"), newModel(), rand.New(rand.NewPCG(1, 93))
	write := func(entries int) {
		for range entries {
			if err := writeDriven(t, d, l, w.add(rng, 2000)); err != nil {
				t.Fatal(err)
			}
		}
	}
	write(50)
	known, _ := s.journal.lookup("a-0")
	if known.recoveryPoint.last > 10 {
		t.Fatalf("got %d synced entries, want most of the 50 only in the commit log", known.recoveryPoint.last)
	}
	s.Abandon()
	if err := os.Truncate(segmentPath(l.dir, 1), known.recoveryPoint.pos); err != nil { // as after a power failure
		t.Fatal(err)
	}
	fillDisk(others)

	s, d = openDrivenStore(t, data, 8<<20)
	l = openLog(t, s, "a-0")
	w.checkLog(t, l)
	if s.Stats().BallastHeld {
		t.Error("nothing was left, but the ballast is there")
	}
	write(200)
	if got := s.Stats().CommitWrites; got < 150 {
		t.Errorf("got %d writes of the commit log for 200 appends, want at least 150", got)
	}
	w.checkLog(t, l)
}
