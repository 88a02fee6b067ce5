package wal

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/scratch"
)

// crashingDisk makes a limited number of changes and then fails every operation, as if the process was killed. Earlier
// changes are kept.
type crashingDisk struct {
	realDisk
	left atomic.Int64 // there is no limit if it is negative
}

func newCrashingDisk(left int) *crashingDisk {
	d := &crashingDisk{}
	d.left.Store(int64(left))
	return d
}

var errDead = errors.New("the process was killed")

func (d *crashingDisk) step() error {
	for {
		n := d.left.Load()
		if n == 0 {
			return errDead
		}
		if d.left.CompareAndSwap(n, n-1) {
			return nil
		}
	}
}

func (d *crashingDisk) Sync(f *os.File) error {
	if err := d.step(); err != nil {
		return err
	}
	return d.realDisk.Sync(f)
}

func (d *crashingDisk) SyncAll(*os.File) error { return ErrNoSyncAll }

func (d *crashingDisk) WriteAt(f *os.File, p []byte, off int64) (int, error) {
	if err := d.step(); err != nil {
		return 0, err
	}
	return d.realDisk.WriteAt(f, p, off)
}

func (d *crashingDisk) Rename(from, to string) error {
	if err := d.step(); err != nil {
		return err
	}
	return d.realDisk.Rename(from, to)
}

// newReceivedLog returns a data directory with a closed log of its own, and with the sealed files of another one that
// is not yet installed.
func newReceivedLog(t testing.TB, rng *rand.Rand, own, other int) (dir string, o *Offer, mine, theirs *model) {
	t.Helper()
	from := openStore(t, scratch.Dir(t))
	l, theirs := newFilledLog(t, from, "p", rng, other, 20)
	o = newOffer(t, l, l.LastIndex(), "state")
	dir = scratch.Dir(t)
	to := openStore(t, dir)
	m, mine := newFilledLog(t, to, "p", rng, own, 20)
	m.SaveState(3, []byte("mine"), nil)
	m.Close()
	in := newIncoming(t, to, "p", o.Manifest)
	if err := errors.Join(transfer(o, in, 4096, everything), in.Seal()); err != nil {
		t.Fatal(err)
	}
	if err := to.Close(); err != nil {
		t.Fatal(err)
	}
	return dir, o, mine, theirs
}

// If the process is killed before any step of an installation, either the old or the new log is there, complete and
// with its hard state. The same holds if it is killed again while the next start completes the installation. The new
// log may be longer or shorter than the old one.
func TestInstallIsAtomic(t *testing.T) {
	t.Parallel()
	for _, sizes := range [][2]int{{1, 3}, {3, 1}} {
		rng := rand.New(rand.NewPCG(3, uint64(sizes[0])))
		dir, o, mine, theirs := newReceivedLog(t, rng, sizes[0], sizes[1])
		oldState, newState := HardState{Term: mine.term, Commit: mine.last()}, HardState{Term: 77, Vote: 2, Commit: o.Last}
		for n, finished := 0, false; !finished; n++ {
			at := copyDir(t, dir)
			finished = killedInstall(t, at, o.Manifest, newState, n)
			for again := 0; ; again++ {
				copied := copyDir(t, at)
				if killedStart(t, copied, again) {
					break
				}
				checkInstalled(t, copied, mine, theirs, oldState, newState, n)
			}
			isNew := checkInstalled(t, at, mine, theirs, oldState, newState, n)
			if finished && !isNew {
				t.Fatal("it was installed, and the old log is there")
			}
			if n == 0 && isNew {
				t.Fatal("it was not begun, and the new log is there")
			}
		}
	}
}

// killedInstall runs Install on a disk that fails at its n-th step. It returns true if Install was completed.
func killedInstall(t *testing.T, dir string, m Manifest, hs HardState, n int) bool {
	disk := newCrashingDisk(-1)
	s := openStore(t, dir, withDisk(disk), noBallast, func(o *Options) { o.Fatal = func(error) {} })
	defer func() { disk.left.Store(0); s.Close() }()
	poll.Until(t, "a sync succeeds", func() bool { return s.syncer.requestAndWait(&logSyncs{name: "p"}, syncRequest{}) == nil })
	disk.left.Store(int64(n))
	err := s.Install("p", m, hs)
	if err != nil && !errors.Is(err, errDead) {
		t.Fatalf("killed at step %d: %v", n, err)
	}
	return err == nil
}

// killedStart opens the store on a disk that fails at its n-th step. It returns true if the start was completed.
func killedStart(t *testing.T, dir string, n int) bool {
	disk := newCrashingDisk(n)
	s, err := OpenStore(Options{Dir: dir, Disk: disk, Reserve: wholeDisk})
	if err != nil {
		return false
	}
	disk.left.Store(0)
	s.Close()
	return true
}

func checkInstalled(t *testing.T, dir string, mine, theirs *model, oldState, newState HardState, n int) (isNew bool) {
	t.Helper()
	s := openStore(t, dir)
	defer s.Close()
	l := openLog(t, s, "p")
	if d := l.Damage(); len(d) > 0 {
		t.Fatalf("killed at step %d: %+v", n, d)
	}
	_, state, err := l.LoadState()
	if err != nil {
		t.Fatal(err)
	}
	switch hs := l.HardState(); {
	case hs == newState && string(state) == "state":
		theirs.checkLog(t, l)
		isNew = true
	case hs == oldState && string(state) == "mine":
		mine.checkLog(t, l)
	default:
		t.Fatalf("killed at step %d: hard state %v with state %q", n, hs, state)
	}
	l.Close()
	if left, _ := os.ReadDir(filepath.Join(dir, incomingDir)); isNew && len(left) > 0 {
		t.Errorf("killed at step %d: %v is left over", n, left)
	}
	return isNew
}

// An installation that fails halfway, without a restart of the process, is completed when the log is opened.
func TestOpenCompletesFailedInstall(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 9))
	dir, o, _, theirs := newReceivedLog(t, rng, 2, 2)
	disk := &faultyDisk{}
	s := openStore(t, dir, withDisk(&failingRenameDisk{faultyDisk: disk, to: partitionsDir, times: 2}))
	if err := s.Install("p", o.Manifest, HardState{Term: 5}); err == nil {
		t.Fatal("it was installed without its rename")
	}
	if _, err := s.Open("p"); err == nil {
		t.Fatal("a log that is half installed was opened")
	}
	theirs.checkLog(t, openLog(t, s, "p"))
}

// failingRenameDisk fails the first renames into a directory.
type failingRenameDisk struct {
	*faultyDisk
	to    string
	times int
}

func (d *failingRenameDisk) Rename(from, to string) error {
	if filepath.Base(filepath.Dir(to)) == d.to && d.times > 0 {
		d.times--
		return errDead
	}
	return d.faultyDisk.Rename(from, to)
}

// The old log's recovery point doesn't apply to the new files. It is replaced before the install file is removed.
func TestInstallReplacesRecoveryPoint(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 1))
	dir, o, _, _ := newReceivedLog(t, rng, 1, 3)
	s := openStore(t, dir)
	if err := s.Install("p", o.Manifest, HardState{Term: 77}); err != nil {
		t.Fatal(err)
	}
	if k, _ := s.journal.lookup("p"); k.recoveryPoint != o.Manifest.end() || s.journal.hasUnsynced() {
		t.Errorf("the recovery point is %+v, and that is durable: %v", k.recoveryPoint, !s.journal.hasUnsynced())
	}
}

func TestInstallRefusesOpenLog(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 10))
	dir, o, mine, _ := newReceivedLog(t, rng, 1, 1)
	s := openStore(t, dir)
	l := openLog(t, s, "p")
	if err := s.Install("p", o.Manifest, HardState{}); !errors.Is(err, ErrOpen) {
		t.Errorf("replacing an open log: %v", err)
	}
	mine.checkLog(t, l)
}

// The log has moved to this store since its files were received in another one.
func TestInstallRefusesMissingFiles(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 12))
	dir, o, mine, _ := newReceivedLog(t, rng, 1, 1)
	s := openStore(t, dir)
	if err := s.Discard("p"); err != nil {
		t.Fatal(err)
	}
	if err := s.Install("p", o.Manifest, HardState{}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("replacing a log with files that are not there: %v", err)
	}
	mine.checkLog(t, openLog(t, s, "p"))
}

// Background work of the old log's owner must not affect the new log: neither its states nor its recovery point.
func TestInstalledLogIgnoresOldOwnersBackgroundWork(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 11))
	dir, o, _, theirs := newReceivedLog(t, rng, 3, 1)
	s := openStore(t, dir)
	l := openLog(t, s, "p")
	appendTo(t, l, emptyFrame(90, l.NextOffset()))
	held := make(chan struct{})
	s.runInBackground(func() { <-held })
	l.SaveState(60, []byte("late"), nil)
	l.Close()
	go func() {
		defer close(held)
		for range 25 {
			if _, err := os.Stat(s.incomingPath("p")); err != nil {
				t.Error("it is installed before all is done that the old log's owner asked for")
			}
			time.Sleep(2 * time.Millisecond)
		}
	}()
	if err := s.Install("p", o.Manifest, HardState{Term: 91}); err != nil {
		t.Fatal(err)
	}
	s.syncer.promoteDelayed()
	if err := s.syncer.requestAndWait(&logSyncs{name: "p"}, syncRequest{}); err != nil {
		t.Fatal(err)
	}
	if k, _ := s.journal.lookup("p"); k.recoveryPoint != o.end() {
		t.Errorf("the recovery point is %+v, want %+v", k.recoveryPoint, o.end())
	}
	files, err := listLog(filepath.Join(dir, partitionsDir, "p"))
	if err != nil || len(files.states) != 1 || files.states[0] != o.Last {
		t.Errorf("states %v, %v", files.states, err)
	}
	theirs.checkLog(t, openLog(t, s, "p"))
}

// failingDirSyncDisk fails to sync the directory of received files, several times from the n-th sync on.
type failingDirSyncDisk struct {
	*faultyDisk
	n, times int
}

func (d *failingDirSyncDisk) Sync(f *os.File) error {
	if filepath.Base(f.Name()) == incomingDir {
		if d.n--; d.n < 0 && d.times > 0 {
			d.times--
			return errDead
		}
	}
	return d.faultyDisk.Sync(f)
}

// If it is unknown which of the two logs the next start will use, the node stops. Otherwise, entries appended to the
// old log could be lost.
func TestNodeStopsIfInstallMayNotBeDurable(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 12))
	dir, o, _, _ := newReceivedLog(t, rng, 1, 1)
	var fatal error
	s := openStore(t, dir, withDisk(&failingDirSyncDisk{faultyDisk: &faultyDisk{}, times: 1}),
		func(o *Options) { o.Fatal = func(err error) { fatal = err } })
	if err := s.Install("p", o.Manifest, HardState{Term: 7}); !errors.Is(err, errDead) {
		t.Errorf("it was installed: %v", err)
	}
	if !errors.Is(fatal, errDead) {
		t.Errorf("the node goes on: %v", fatal)
	}
}

func TestStartCompletesInstallWithFailedLastSync(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 13))
	dir, o, _, theirs := newReceivedLog(t, rng, 1, 1)
	s := openStore(t, dir, withDisk(&failingDirSyncDisk{faultyDisk: &faultyDisk{}, n: 2, times: 1}),
		func(o *Options) { o.Fatal = func(error) {} })
	if err := s.Install("p", o.Manifest, HardState{Term: 7}); !errors.Is(err, errDead) {
		t.Errorf("it was installed: %v", err)
	}
	if err := s.Close(); !errors.Is(err, errDead) {
		t.Errorf("the store was closed: %v", err)
	}
	theirs.checkLog(t, openLog(t, openStore(t, dir), "p"))
}

func TestStartRemovesTornInstallFile(t *testing.T) {
	dir := scratch.Dir(t)
	openStore(t, dir).Close()
	torn := filepath.Join(dir, incomingDir, "p"+installSuffix+tempSuffix)
	if err := os.WriteFile(torn, []byte("INS"), 0o640); err != nil {
		t.Fatal(err)
	}
	s := openStore(t, dir)
	if _, err := os.Stat(torn); !os.IsNotExist(err) {
		t.Errorf("it is there: %v", err)
	}
	if _, err := s.Open("p" + installSuffix); err == nil {
		t.Error("a log may have the name of a mark")
	}
}
