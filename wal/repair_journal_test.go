package wal

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe/troupe/test/scratch"
)

func TestRepairOfTheJournalKeepsEntriesAndMarksLogsAsForgetful(t *testing.T) {
	dir := scratch.Dir(t)
	s := openStore(t, dir, noBallast)
	l, w := newFilledLog(t, s, "p", rand.New(rand.NewPCG(5, 7)), 2, 4)
	l.SetOwner(Owner{Replica: 7})
	syncLog(t, l, nil)
	mustSucceed(t, s.Close())
	whole, err := os.ReadFile(s.journal.path)
	mustSucceed(t, err)
	for at := 0; at < len(whole); at += 16 {
		flipped := bytes.Clone(whole)
		flipped[at] ^= 0xff
		for _, text := range [][]byte{flipped, whole[:at]} {
			dir := copyDir(t, dir)
			mustSucceed(t, os.WriteFile(filepath.Join(dir, journalFile), text, 0o640))
			if _, err := OpenStore(Options{Dir: dir}); !errors.Is(err, ErrJournalCorrupt) || !ReadPendingReplay(dir).Corrupt {
				t.Fatalf("byte %d of %d: got %v, want a corrupt journal from a start and an inspection", at, len(text), err)
			}
			repairWithoutLoss(t, dir, "p", 0)
			l := openLog(t, openStore(t, dir, noBallast), "p")
			w.checkLog(t, l)
			if l.Owner() != (Owner{Forgot: true}) || l.HardState().Term != w.term {
				t.Errorf("byte %d of %d: got %+v, %+v, want Forgot and term %d", at, len(text), l.Owner(), l.HardState(), w.term)
			}
		}
	}
}

func TestOneFlippedBitOfTheJournalLosesNothingOfTheCommitLog(t *testing.T) {
	dir := scratch.Dir(t)
	mustSucceed(t, os.CopyFS(dir, os.DirFS("testdata/format3/power-lost")))
	want, err := peekJournal(dir)
	mustSucceed(t, err)
	whole, err := os.ReadFile(want.path)
	mustSucceed(t, err)
	for at := range whole {
		text := bytes.Clone(whole)
		text[at] ^= 1 << (at % 8)
		mustSucceed(t, os.WriteFile(want.path, text, 0o640))
		got, err := salvageJournal(dir)
		mustSucceed(t, err)
		g, w := got.entries.byName["a-0"], want.entries.byName["a-0"]
		if got.entries.commit != want.entries.commit || g.generation != w.generation || g.recoveryPoint != w.recoveryPoint {
			t.Fatalf("byte %d: got %+v, %+v, want %+v, %+v", at, got.entries.commit, g, want.entries.commit, w)
		}
	}
}

func TestLostBootFileCountsAsAReboot(t *testing.T) {
	boot := func(o *Options) { o.Boot = "one" }
	s := openStore(t, scratch.Dir(t), noBallast, boot)
	l := openLog(t, s, "p")
	l.SetOwner(Owner{Replica: 7, Cached: true})
	syncLog(t, l, &HardState{Term: 1})
	dir := copyDir(t, s.opts.Dir)
	mustSucceed(t, os.Remove(filepath.Join(dir, bootFile)))
	if got := openLog(t, openStore(t, dir, noBallast, boot), "p").Owner(); !got.Forgot {
		t.Errorf("got %+v, want Forgot", got)
	}
}

func TestCompactedLogKeepsItsTermWithoutJournalAndManifest(t *testing.T) {
	dir, rng := scratch.Dir(t), rand.New(rand.NewPCG(5, 8))
	s := openStore(t, dir, noBallast)
	l, w := newFilledLog(t, s, "p", rng, 1, 4)
	l.SaveState(l.LastIndex(), []byte("state"), nil)
	mustSucceed(t, sealAndSync(l), rewrite(t, l, w, 0, 1, func(Frame) bool { return true }))
	waitForBackground(s)
	mustSucceed(t, s.Close(), os.Remove(s.journal.path), os.Remove(filepath.Join(l.dir, manifestFileName)))
	repairWithoutLoss(t, dir, "p", 0)
	if got := openLog(t, openStore(t, dir, noBallast), "p").HardState().Term; got != 1 {
		t.Errorf("got term %d, want 1, as in the state", got)
	}
}
