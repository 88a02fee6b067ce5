package wal

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// inBoot makes the store see the given boot of the kernel.
func inBoot(boot string) func(*Options) { return func(o *Options) { o.Boot = boot } }

// copyAsKilled returns a copy of the store's directory as a killed process would leave it.
func copyAsKilled(t *testing.T, s *Store) string {
	t.Helper()
	s.syncer.promoteDelayed()
	dir := filepath.Join(t.TempDir(), "killed")
	if err := os.CopyFS(dir, os.DirFS(s.opts.Dir)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// Only the logs that may have lost data when the kernel went down are marked.
func TestNextBootMarksLogsWithPossibleLosses(t *testing.T) {
	for _, tt := range []struct {
		name                 string
		cached, clean, again bool
		boot                 string
		forgot               bool
	}{
		{name: "another boot", cached: true, boot: "two", forgot: true},
		{name: "the same boot: the page cache is still there", cached: true, boot: "one"},
		{name: "a clean stop before it", cached: true, clean: true, boot: "two"},
		{name: "every append was synced", boot: "two"},
		{name: "the process is killed before anything is done about it", cached: true, boot: "two", again: true, forgot: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			s := openStore(t, dir, inBoot("one"))
			l := openLog(t, s, "a-0")
			was := Owner{Replica: 7, Cached: tt.cached}
			l.SetOwner(was)
			syncLog(t, l, &HardState{Term: 1})
			if tt.clean {
				if err := s.Close(); err != nil {
					t.Fatal(err)
				}
			} else {
				dir = copyAsKilled(t, s)
			}
			s = openStore(t, dir, inBoot(tt.boot))
			if tt.again {
				s = openStore(t, copyAsKilled(t, s), inBoot(tt.boot))
			}
			l = openLog(t, s, "a-0")
			was.Cached, was.Forgot = tt.cached && !tt.clean, tt.forgot
			if got := l.Owner(); got != was || l.HardState().Term != 1 {
				t.Errorf("%+v, %+v; want %+v", got, l.HardState(), was)
			}
		})
	}
}

func TestFailedSyncMarksOnlyLogsWrittenWithoutSyncs(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir, inBoot("one"), func(o *Options) { o.Fatal = func(error) {} })
	for name, cached := range map[string]bool{"cached-0": true, "synced-0": false} {
		l := openLog(t, s, name)
		l.SetOwner(Owner{Replica: 7, Cached: cached})
		syncLog(t, l, nil)
	}
	s.syncer.fail(syscall.EIO)
	s.Close()

	s = openStore(t, dir, inBoot("one"))
	for name, want := range map[string]Owner{"cached-0": {Replica: 7, Cached: true, Forgot: true}, "synced-0": {Replica: 7}} {
		if got := openLog(t, s, name).Owner(); got != want {
			t.Errorf("owner of %s: got %+v, want %+v", name, got, want)
		}
	}
}

// A clean stop has synced everything. So nothing is lost if the machine starts only briefly, and the power fails again
// before anything new is written.
func TestPowerFailureAfterCleanStopLosesNothing(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir, inBoot("one"))
	l := openLog(t, s, "a-0")
	l.SetOwner(Owner{Replica: 7, Cached: true})
	syncLog(t, l, nil)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = openStore(t, dir, inBoot("two"))
	if l = openLog(t, openStore(t, copyAsKilled(t, s), inBoot("three")), "a-0"); l.Owner() != (Owner{Replica: 7}) {
		t.Errorf("what was stopped cleanly, and not written since, belongs to %+v", l.Owner())
	}
}

// The mark of a clean stop is removed only after the boot id was stored. A start that fails in between leaves the mark
// in place.
func TestCleanMarkIsKeptUntilBootIsStored(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir, inBoot("one"))
	l := openLog(t, s, "a-0")
	l.SetOwner(Owner{Replica: 7, Cached: true})
	syncLog(t, l, nil)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenStore(Options{Dir: dir, Boot: "two", Disk: noRenameDisk{realDisk{}, bootFile}}); err == nil {
		t.Fatal("the boot could not be noted, and nobody was told")
	}
	if l = openLog(t, openStore(t, dir, inBoot("three")), "a-0"); l.Owner().Forgot {
		t.Error("what was stopped cleanly is taken for lost")
	}
}

// noRenameDisk fails to rename files to name.
type noRenameDisk struct {
	Disk
	name string
}

func (d noRenameDisk) Rename(from, to string) error {
	if filepath.Base(to) == d.name {
		return os.ErrPermission
	}
	return d.Disk.Rename(from, to)
}

func TestOwnerSurvivesRestart(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	l := openLog(t, s, "a-0")
	if l.Owner() != (Owner{}) {
		t.Fatalf("a new log belongs to %+v", l.Owner())
	}
	want := Owner{Replica: 1 << 40, Forgot: true}
	l.SetOwner(want)
	syncLog(t, l, nil)
	l.Close()
	if err := s.Close(); err != nil { // this rewrites the journal
		t.Fatal(err)
	}
	s = openStore(t, dir)
	if l = openLog(t, s, "a-0"); l.Owner() != want {
		t.Errorf("after a rewrite it belongs to %+v, want %+v", l.Owner(), want)
	}
	l.SetOwner(Owner{Replica: 8})
	want = l.Owner()
	syncLog(t, l, &HardState{Term: 2})
	dir = copyAsKilled(t, s)
	s = openStore(t, dir)
	if l = openLog(t, s, "a-0"); l.Owner() != want {
		t.Errorf("it belongs to %+v, want %+v", l.Owner(), want)
	}
	l.Close()
	if err := s.Remove("a-0"); err != nil {
		t.Fatal(err)
	}
	if l = openLog(t, s, "a-0"); l.Owner() != (Owner{}) {
		t.Errorf("a log of the same name belongs to %+v", l.Owner())
	}
}

func TestVersion1JournalIsUpgraded(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	syncLog(t, openLog(t, s, "a-0"), &HardState{Term: 5})
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, journalFile)
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	copy(text, oldJournalMagic)
	mustSucceed(t, dropJournalChecksum(realDisk{}, dir))
	if err := os.WriteFile(path, text, 0o640); err != nil {
		t.Fatal(err)
	}
	s = openStore(t, dir)
	l := openLog(t, s, "a-0")
	l.SetOwner(Owner{Replica: 3})
	syncLog(t, l, nil)
	s.Close()
	text, err = os.ReadFile(path)
	if err != nil || string(text[:len(journalMagic)]) != journalMagic || l.HardState().Term != 5 {
		t.Errorf("it begins with %q, %v; hard state %+v", text[:len(journalMagic)], err, l.HardState())
	}
}
