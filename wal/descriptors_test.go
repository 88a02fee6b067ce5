package wal

import (
	"errors"
	"math"
	"math/rand/v2"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// useUpDescriptors prevents the process from opening files until restore is called.
func useUpDescriptors(t *testing.T) (restore func()) {
	t.Helper()
	var was syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &was); err != nil {
		t.Fatal(err)
	}
	none := was
	none.Cur = 3
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &none); err != nil {
		t.Skip("the limit of descriptors can't be lowered here: ", err)
	}
	return func() {
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &was); err != nil {
			t.Error(err)
		}
	}
}

// A process without free descriptors can't read, but its disk is fine.
func TestMissingDescriptorIsNotDamage(t *testing.T) {
	s := openStore(t, t.TempDir())
	l := openLog(t, s, "a-0")
	appendTo(t, l, recordsFrame(1, 0, 1, 1, []byte("x")))
	restore := useUpDescriptors(t)
	_, _, _, err := l.Reader().Read(0, math.MaxInt64, 100, true)
	restore()
	if !errors.Is(err, syscall.EMFILE) {
		t.Errorf("reading without a descriptor: %v", err)
	}
	if damage := l.Damage(); len(damage) > 0 {
		t.Errorf("the log counts as damaged: %+v", damage)
	}
}

// If there is no descriptor to open a directory for a sync, the sync waits. It must not fail, since that would stop the
// node.
func TestSyncWaitsForDescriptor(t *testing.T) {
	s := openStore(t, t.TempDir())
	l := openLog(t, s, "a-0")
	appendTo(t, l, recordsFrame(1, 0, 1, 1, nil))
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	restore := useUpDescriptors(t)
	time.AfterFunc(50*time.Millisecond, restore)
	syncLog(t, l, nil)
}

// The disk space of a deleted file is freed only when no process has it open.
func TestRemovedLogHasNoOpenFiles(t *testing.T) {
	s := openStore(t, t.TempDir())
	l := openLog(t, s, "a-0")
	w := newModel()
	rng := rand.New(rand.NewPCG(1, 92))
	for range 3 {
		appendTo(t, l, w.add(rng, 1000))
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
	}
	w.checkLog(t, l)
	if s.Stats().ReadFiles == 0 {
		t.Fatal("nothing was read")
	}
	if err := errors.Join(l.Close(), s.Remove("a-0")); err != nil {
		t.Fatal(err)
	}
	if n := s.Stats().ReadFiles; n > 0 {
		t.Errorf("%d files of a removed log are open", n)
	}
}

// renameHookDisk calls then after a file was renamed to name.
type renameHookDisk struct {
	*faultyDisk
	name string
	then func()
}

func (d *renameHookDisk) Rename(from, to string) error {
	err := d.faultyDisk.Rename(from, to)
	if filepath.Base(to) == d.name {
		d.then()
	}
	return err
}

// After the journal was rewritten, only the new file may be used, so opening it waits for a descriptor.
func TestRewrittenJournalWaitsForDescriptor(t *testing.T) {
	useUpDescriptors(t)()
	d := &renameHookDisk{faultyDisk: &faultyDisk{}}
	s := openStore(t, t.TempDir(), withDisk(d))
	l := openLog(t, s, "a-0")
	d.name, d.then = journalFile, func() { time.AfterFunc(50*time.Millisecond, useUpDescriptors(t)) }
	s.journal.liveSize = -minJournalGrowth
	syncLog(t, l, &HardState{Term: 1})
	if s.journal.liveSize < 0 {
		t.Error("the journal was not written anew")
	}
	d.then = func() {}
}

func TestReaderOfAClosedLogLeavesNoDescriptorOpen(t *testing.T) {
	s := openStore(t, t.TempDir())
	l := openLog(t, s, "a-0")
	appendTo(t, l, recordsFrame(1, 0, 1, 1, nil))
	r := l.Reader()
	l.Close()
	_, n, release, err := r.Read(0, 1, 1000, true)
	if release(); n == 0 || err != nil {
		t.Fatalf("got %d bytes and %v, want the record", n, err)
	}
	if got := s.Stats().ReadFiles; got != 0 {
		t.Errorf("got %d open files, want 0", got)
	}
}
