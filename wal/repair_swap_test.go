package wal

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// renameCrashDisk kills the process when it has renamed a number of directories, or never if that is negative.
type renameCrashDisk struct {
	realDisk
	left int
}

func (d *renameCrashDisk) Rename(from, to string) error {
	info, err := os.Stat(from)
	if err != nil || !info.IsDir() {
		return os.Rename(from, to)
	}
	if d.left == 0 {
		return errDead
	}
	err = os.Rename(from, to)
	d.left--
	if d.left == 0 {
		return errDead
	}
	return err
}

func TestRepairWithoutExchangeSurvivesCrashAfterEachRename(t *testing.T) {
	c := newCrashedLog(t, rand.New(rand.NewPCG(8, 9)), 30, 0, 3000)
	rewriteFile(t, c.path(1), func(b []byte) []byte { return flipBit(b, int64(len(b)/2)) })
	corrupt, _ := os.ReadFile(c.path(1))
	for name, test := range map[string]struct {
		renames      int
		repairsAgain bool
	}{
		"no crash":                    {-1, false},
		"no rename, then a repair":    {0, true},
		"first rename, then a start":  {1, false},
		"first rename, then a repair": {1, true},
		"both renames, then a start":  {2, false},
		"both renames, then a repair": {2, true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := copyDir(t, c.dir)
			r, err := NewRepairer(dir)
			mustSucceed(t, err)
			r.store.disk, r.exchange = &renameCrashDisk{left: test.renames}, func(_, _ string) error { return errors.ErrUnsupported }
			done, err := r.Repair("a-0")
			if crashes := test.renames >= 0; crashes && !errors.Is(err, errDead) || !crashes && err != nil {
				t.Fatalf("got %v, want a crash: %v", err, crashes)
			}
			if test.renames == 1 {
				found, err := r.Examine("a-0")
				if err != nil || len(found.Damage) != 1 || !strings.Contains(found.Damage[0].Reason, done.Copy+tempSuffix) {
					t.Errorf("got %+v, %v, want damage that names the waiting log", found, err)
				}
			}
			mustSucceed(t, r.Close())
			if test.repairsAgain {
				repairLog(t, dir)
				if isMissing(filepath.Join(dir, partitionsDir, "a-0")) {
					t.Fatal("the log is missing after the second repair")
				}
			}
			checkRepaired(t, c.model, dir, done, false)
			copies, _ := filepath.Glob(filepath.Join(dir, damagedDir, "a-0-*", segmentName(1)))
			kept := 0
			for _, path := range copies {
				if text, _ := os.ReadFile(path); bytes.Equal(text, corrupt) && !strings.HasSuffix(filepath.Dir(path), tempSuffix) {
					kept++
				}
			}
			if kept != 1 {
				t.Errorf("got %d copies of the corrupt log among %v, want 1", kept, copies)
			}
		})
	}
}

func TestRepairReportsOtherErrorsOfExchange(t *testing.T) {
	c := newCrashedLog(t, rand.New(rand.NewPCG(8, 9)), 30, 0, 3000)
	rewriteFile(t, c.path(1), func(b []byte) []byte { return flipBit(b, int64(len(b)/2)) })
	r, err := NewRepairer(c.dir)
	mustSucceed(t, err)
	defer r.Close()
	r.exchange = func(_, _ string) error { return os.ErrPermission }
	if _, err := r.Repair("a-0"); !errors.Is(err, os.ErrPermission) || isMissing(c.path(1)) {
		t.Errorf("got %v, want %v and the log in its place", err, os.ErrPermission)
	}
}
