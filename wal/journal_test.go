package wal

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/troupe/troupe/test/fuzzing"
	"github.com/troupe/troupe/test/scratch"
)

func testJournal(t testing.TB, dir string, d Disk) (*journal, error) {
	t.Helper()
	s := &Store{opts: Options{Dir: dir}, disk: d}
	s.opts.setDefaults()
	room := &diskSpace{store: s, ballast: filepath.Join(dir, ballastFile)}
	f, err := os.OpenFile(filepath.Join(dir, journalFile), os.O_CREATE|os.O_RDWR, 0o640)
	if err != nil {
		t.Fatal(err)
	}
	return openJournal(d, f, room)
}

// contents returns what the journal knows, by log name.
func (j *journal) contents() map[string]journalEntry {
	all := map[string]journalEntry{}
	for name, k := range j.entries.byName {
		all[name] = journalEntry{name: name, state: k.state, hasState: k.hasState, owner: k.owner, recoveryPoint: k.recoveryPoint,
			hasRecoveryPoint: k.hasRecoveryPoint}
	}
	return all
}

func mustWrite(t testing.TB, j *journal) {
	t.Helper()
	if err := j.write(); err != nil {
		t.Fatal(err)
	}
	if err := j.file.Sync(); err != nil {
		t.Fatal(err)
	}
	j.durable = j.size
}

func TestJournalKeepsLatestRecords(t *testing.T) {
	dir := t.TempDir()
	j, err := testJournal(t, dir, realDisk{})
	if err != nil {
		t.Fatal(err)
	}
	for i := range uint64(10) {
		j.addState("a-0", HardState{i, 2, i * 10})
		j.addRecoveryPoint("a-0", position{1, int64(i) * 100, i})
		j.addState(fmt.Sprintf("b-%d", i%3), HardState{i, i, i})
		mustWrite(t, j)
	}
	j.forget("b-1")
	mustWrite(t, j)
	want := j.contents()
	if len(want) != 3 || want["a-0"].state != (HardState{9, 2, 90}) || want["a-0"].recoveryPoint != (position{1, 900, 9}) {
		t.Fatalf("contents: %+v", want)
	}
	for range 2 {
		j.close()
		if j, err = testJournal(t, dir, realDisk{}); err != nil {
			t.Fatal(err)
		}
		if got := j.contents(); !maps.Equal(got, want) {
			t.Fatalf("read back %+v, want %+v", got, want)
		}
		before := j.size
		if err := j.rewrite(dir); err != nil {
			t.Fatal(err)
		}
		if j.size > before {
			t.Errorf("rewriting took it from %d to %d bytes", before, j.size)
		}
	}
	j.close()
}

// Wherever the file is cut, the records before that place are kept.
func TestJournalCutsTornEnd(t *testing.T) {
	dir := scratch.Dir(t)
	j, _ := testJournal(t, dir, realDisk{})
	sizes := []int64{j.size}
	for i := range uint64(4) {
		j.addState("a-0", HardState{Term: i + 1})
		if err := j.write(); err != nil {
			t.Fatal(err)
		}
		sizes = append(sizes, j.size)
	}
	j.close()
	whole, _ := os.ReadFile(j.path)
	for cut := range int64(len(whole)) {
		for _, torn := range [][]byte{whole[:cut], append(bytes.Clone(whole[:cut]), make([]byte, 100)...)} {
			if err := os.WriteFile(j.path, torn, 0o640); err != nil {
				t.Fatal(err)
			}
			j, err := testJournal(t, dir, realDisk{})
			if cut < int64(len(journalMagic)) && len(torn) > len(journalMagic) {
				if !errors.Is(err, ErrJournalCorrupt) {
					t.Fatalf("cut at %d, zeros behind: %v", cut, err)
				}
				continue
			}
			if err != nil {
				t.Fatalf("cut at %d: %v", cut, err)
			}
			// The cut may be after a log's name and before its state, or after a state and before the last record of
			// its cycle.
			got := j.contents()["a-0"].state.Term
			least, most := uint64(0), uint64(0)
			for i := range uint64(4) {
				if sizes[i+1] <= cut {
					least = i + 1
				}
				if sizes[i] < cut {
					most = i + 1
				}
			}
			if got < least || got > most {
				t.Fatalf("cut at %d: term %d, want %d to %d", cut, got, least, most)
			}
			j.close()
		}
	}
}

// Damage in the durable part must not be mistaken for a torn end, since a vote would be forgotten.
func TestJournalRefusesDamage(t *testing.T) {
	dir := scratch.Dir(t)
	j, _ := testJournal(t, dir, realDisk{})
	for i := range uint64(4) {
		j.addState("a-0", HardState{Term: i + 1})
		mustWrite(t, j)
	}
	durable := j.size
	j.addState("a-0", HardState{Term: 9})
	mustWrite(t, j)
	j.close()
	whole, _ := os.ReadFile(j.path)
	for at := int64(0); at < durable; at++ {
		flipped := bytes.Clone(whole)
		flipped[at] ^= 0x10
		if err := os.WriteFile(j.path, flipped, 0o640); err != nil {
			t.Fatal(err)
		}
		if j, err := testJournal(t, dir, realDisk{}); err == nil {
			t.Fatalf("a flipped bit at %d of %d went unnoticed: %+v", at, len(whole), j.contents())
		} else if at >= int64(len(journalMagic)) && !strings.Contains(err.Error(), "corrupt at byte") {
			t.Fatalf("flipped at %d: %v", at, err)
		}
	}
}

func TestFailedWriteLeavesJournalUnchanged(t *testing.T) {
	dir := t.TempDir()
	d := &faultyDisk{}
	j, err := testJournal(t, dir, d)
	if err != nil {
		t.Fatal(err)
	}
	j.addState("a-0", HardState{Term: 1})
	mustWrite(t, j)
	d.failAt = func(name string, write bool) error {
		if write {
			return syscall.ENOSPC
		}
		return nil
	}
	j.addState("b-0", HardState{Term: 2})
	if err := j.write(); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("write: %v", err)
	}
	d.failAt = nil
	// The hard state that could not be written is still in memory, and is used when b-0 is opened. So the next write
	// must include it.
	j.addState("c-0", HardState{Term: 1})
	mustWrite(t, j)
	want := j.contents()
	j.close()
	if j, err = testJournal(t, dir, d); err != nil {
		t.Fatal(err)
	}
	if got := j.contents(); !maps.Equal(got, want) || got["b-0"].state.Term != 2 || got["a-0"].state.Term != 1 {
		t.Errorf("read back %+v, want %+v", got, want)
	}
	j.close()
}

// The ballast is reserved so that the journal can be written when the disk is full.
func TestBallastLetsJournalWriteOnFullDisk(t *testing.T) {
	d := &faultyDisk{}
	dir := t.TempDir()
	s := openStore(t, dir, withDisk(d))
	if !s.Stats().BallastHeld {
		t.Skip("no room for ballast here")
	}
	l := openLog(t, s, "a-0")
	full := func() bool { _, err := os.Stat(filepath.Join(dir, ballastFile)); return err == nil }
	d.set(func(d *faultyDisk) {
		d.failAt = func(name string, write bool) error {
			if write && full() {
				return syscall.ENOSPC
			}
			return nil
		}
	})
	syncLog(t, l, &HardState{Term: 5})
	if s.Stats().BallastHeld || s.Room(1) == nil {
		t.Error("the ballast is still there, or producers may still write")
	}
	d.set(func(d *faultyDisk) { d.failAt = nil })
}

func FuzzJournal(f *testing.F) {
	dir := f.TempDir()
	j, _ := testJournal(f, dir, noSyncDisk{})
	j.addState("a-0", HardState{1, 2, 3})
	j.addRecoveryPoint("a-0", position{1, 2, 3})
	j.forget("b")
	j.write()
	j.close()
	whole, _ := os.ReadFile(j.path)
	f.Add(whole)
	f.Add(whole[:len(whole)-3])
	f.Fuzz(func(t *testing.T, text []byte) {
		dir := scratch.Dir(t)
		var j *journal
		var err error
		// A record of about 15 bytes can add a log to two maps.
		fuzzing.CheckMemory(t, 48*len(text)+16<<10, func() {
			if j != nil {
				j.close()
			}
			if err := os.WriteFile(filepath.Join(dir, journalFile), text, 0o640); err != nil {
				t.Fatal(err)
			}
			j, err = testJournal(t, dir, noSyncDisk{})
		})
		if err != nil {
			return
		}
		want := j.contents()
		if err := j.rewrite(dir); err != nil {
			t.Fatal(err)
		}
		j.close()
		if j, err = testJournal(t, dir, noSyncDisk{}); err != nil || !maps.Equal(j.contents(), want) {
			t.Fatalf("rewritten it says %+v, %v; want %+v", j.contents(), err, want)
		}
		j.close()
	})
}

// If a hard state could not be written, the log uses it from memory when it is opened again. The vote in it then
// depends on no other request, so it must be durable by then.
func TestOpenMakesHardStateDurable(t *testing.T) {
	d := &faultyDisk{}
	dir := t.TempDir()
	s := openStore(t, dir, withDisk(d))
	l := openLog(t, s, "a-0")
	appendTo(t, l, emptyFrame(1, 0))
	syncLog(t, l, nil) // the recovery point is not durable yet
	d.set(func(d *faultyDisk) {
		d.failAt = func(name string, write bool) error {
			if write && name == journalFile {
				return syscall.ENOSPC
			}
			return nil
		}
	})
	failed := make(chan error, 1)
	l.Sync(&HardState{Term: 5, Vote: 2}, func(err error) { failed <- err })
	if err := <-failed; !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("sync: %v", err)
	}
	l.Close()
	if l, err := s.Open("a-0"); err == nil {
		t.Errorf("it goes on from %+v, which is nowhere", l.HardState())
		l.Close()
	}
	d.set(func(d *faultyDisk) { d.failAt = nil })
	l = openLog(t, s, "a-0")
	if s.journal.hasUnsynced() {
		t.Errorf("it goes on from %+v, which a power failure may take", l.HardState())
	}
}

// failingSyncDisk fails to sync the directory with that name.
type failingSyncDisk struct {
	*faultyDisk
	name string
}

func (d *failingSyncDisk) Sync(f *os.File) error {
	if filepath.Base(f.Name()) == d.name {
		return errDead
	}
	return d.faultyDisk.Sync(f)
}

// If it is unknown whether the new journal has replaced the old one, the next start may not find what is written next.
func TestNodeStopsIfJournalRenameMayNotBeDurable(t *testing.T) {
	dir := t.TempDir()
	d := &failingSyncDisk{faultyDisk: &faultyDisk{}}
	var fatal error
	s := openStore(t, dir, withDisk(d), func(o *Options) { o.Fatal = func(err error) { fatal = err } })
	l := openLog(t, s, "a-0")
	s.journal.liveSize, d.name = -minJournalGrowth, filepath.Base(dir) // so that the journal is rewritten
	asked := make(chan error, 1)
	l.Sync(&HardState{Term: 1}, func(err error) { asked <- err })
	if err := <-asked; !errors.Is(err, errDead) {
		t.Errorf("a sync was answered with %v", err)
	}
	if !errors.Is(fatal, errDead) {
		t.Errorf("the node goes on: %v", fatal)
	}
}

// Once there are logs, the journal is never shorter than its first line.
func TestEmptyJournalIsRefused(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	syncLog(t, openLog(t, s, "a-0"), &HardState{Term: 7, Vote: 2})
	dir = copyDir(t, dir)
	if err := os.Truncate(filepath.Join(dir, journalFile), 0); err != nil {
		t.Fatal(err)
	}
	if s, err := OpenStore(Options{Dir: dir}); err == nil {
		t.Errorf("the node starts, and has forgotten its votes: %+v", openLog(t, s, "a-0").HardState())
		s.Close()
	}
}
