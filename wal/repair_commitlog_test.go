package wal

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
)

// withRepairer calls f while the directory is locked.
func withRepairer(t *testing.T, dir string, f func(*Repairer) error) {
	t.Helper()
	r, err := NewRepairer(dir)
	if err == nil {
		err = errors.Join(f(r), r.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestRepairKeepsWhatOnlyTheCommitLogHas(t *testing.T) {
	c := newCommittingLog(t)
	dir := c.afterPowerLoss()
	rewriteFile(t, firstSegment(dir), func(b []byte) []byte { return flipBit(b, int64(len(b)-9)) }) // only replayed entries follow
	rewriteFile(t, filepath.Join(dir, journalFile), func(b []byte) []byte { return append(b, "torn"...) })
	before := fileContents(t, dir)
	var examined Repair
	withRepairer(t, dir, func(r *Repairer) (err error) { examined, err = r.Examine("a-0"); return err })
	if !bytes.Equal(fileContents(t, dir), before) {
		t.Error("examining has changed the directory")
	}
	done := repairLog(t, dir)
	if len(done.Lost) != 1 || !reflect.DeepEqual(examined.Lost, done.Lost) || !reflect.DeepEqual(examined.Damage, done.Damage) {
		t.Errorf("got %+v from the repair, want one loss, and what was announced: %+v", done, examined)
	}
	j, _ := peekJournal(dir)
	if format, _ := os.ReadFile(filepath.Join(dir, formatFile)); j.entries.commit.salt != 0 || string(format) != formatText {
		t.Errorf("got the mark %+v and %q, want nothing to replay", j.entries.commit, format)
	}
	checkRepaired(t, c.model, dir, done, false)
}

func TestRepairDiscardsACorruptCommitLog(t *testing.T) {
	c := newCommittingLog(t)
	dir := c.afterPowerLoss()
	corruptCycle(t, dir, 2)
	if _, err := OpenStore(Options{Dir: dir}); !errors.Is(err, ErrCommitLogCorrupt) {
		t.Fatalf("before the repair: got %v, want %v", err, ErrCommitLogCorrupt)
	}
	withRepairer(t, dir, func(r *Repairer) error {
		damage, affected, err := r.Replay()
		if damage == nil || !slices.Equal(affected, []string{"a-0"}) {
			t.Errorf("got %+v for the logs %v, want damage for a-0", damage, affected)
		}
		return err
	})
	l := openLog(t, openStore(t, dir), "a-0")
	if want := c.model.last() - entriesToReplay + 2; l.LastIndex() != want || !l.Owner().Forgot || len(l.Damage()) > 0 {
		t.Errorf("got %d entries, %+v, the damage %v; want %d, Forgot, and none", l.LastIndex(), l.Owner(), l.Damage(), want)
	}
}

func TestReplayForARepairLosesNothing(t *testing.T) {
	c := newCommittingLog(t)
	dir := c.afterPowerLoss()
	repairLog(t, dir)
	s := openStore(t, dir)
	l := openLog(t, s, "a-0")
	c.model.checkLog(t, l)
	if l.Owner().Forgot || s.Clean() {
		t.Errorf("got %+v and clean = %v, want neither Forgot nor a clean stop", l.Owner(), s.Clean())
	}
}

func TestRepairCompletesAnInterruptedInstall(t *testing.T) {
	received, offer, _, theirs := newReceivedLog(t, rand.New(rand.NewPCG(4, 4)), 2, 3)
	interrupted := 0
	for n, finished := 0, false; !finished; n++ {
		dir := copyDir(t, received)
		if finished = killedInstall(t, dir, offer.Manifest, HardState{Term: 99}, n); !isBeingInstalled(dir, "p") {
			continue
		}
		interrupted++
		withRepairer(t, dir, func(r *Repairer) error {
			examined, err := r.Examine("p")
			done, rerr := r.Repair("p")
			if len(examined.Damage)+len(done.Damage) > 0 || isBeingInstalled(dir, "p") {
				t.Errorf("killed at step %d: got %+v and %+v, want no damage, and the log installed", n, examined, done)
			}
			return errors.Join(err, rerr)
		})
		theirs.checkLog(t, openLog(t, openStore(t, dir), "p"))
	}
	if interrupted == 0 {
		t.Error("got no interrupted installation, want some")
	}
}

func TestRepairEndsALogAtAFileThatLostItsOnlyEntry(t *testing.T) {
	dir := t.TempDir()
	l := openLog(t, openStore(t, dir), "a-0")
	for offset := range int64(3) {
		appendTo(t, l, recordsFrame(1, offset, 1, 1, nil))
		if offset == 0 {
			syncLog(t, l, nil)
		}
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
	}
	waitForBackground(l.store)
	crashed := copyDir(t, dir)
	rewriteFile(t, segmentPath(filepath.Join(crashed, partitionsDir, "a-0"), 2), func([]byte) []byte { return nil })
	withRepairer(t, crashed, func(r *Repairer) error {
		found, err := r.Examine("a-0")
		if len(found.Damage)+len(found.Lost) > 0 {
			t.Errorf("got %+v, want nothing to repair: the entries were never durable", found)
		}
		return err
	})
}
