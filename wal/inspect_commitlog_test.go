package wal

import (
	"bytes"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/troupe/troupe/test/scratch"
)

// committingLog is the log a-0 of a store that does nothing by itself. Its last entries are durable only in the commit log.
type committingLog struct {
	*testing.T
	store *Store
	log   *Log
	model *model
	rng   *rand.Rand
}

// entriesToReplay is how many entries of a new committingLog are not synced in its segment.
const entriesToReplay = 5

func newCommittingLog(t *testing.T) *committingLog {
	s := openStore(t, scratch.Dir(t), func(o *Options) { o.Driver, o.CommitLogBytes = &manualDriver{}, MinCommitLogBytes })
	c := &committingLog{T: t, store: s, log: openLog(t, s, "a-0"), model: newModel(), rng: rand.New(rand.NewPCG(3, 3))}
	c.commit(3)
	s.syncer.beginCheckpoint()
	s.syncer.finishDriven()
	c.commit(entriesToReplay)
	return c
}

// commit appends n entries, each with a cycle of its own.
func (c *committingLog) commit(n int) {
	for range n {
		appendTo(c, c.log, c.model.add(c.rng, 300))
		c.log.Sync(nil, func(err error) {
			if err != nil {
				c.Error(err)
			}
		})
		c.store.syncer.finishDriven()
	}
}

// afterPowerLoss returns a copy of the data directory without what was not synced.
func (c *committingLog) afterPowerLoss() string {
	dir := copyDir(c, c.store.opts.Dir)
	cutToRecoveryPoints(c.T, dir)
	return dir
}

// cutToRecoveryPoints cuts the tail of each log in a data directory to what was synced.
func cutToRecoveryPoints(t *testing.T, dir string) {
	t.Helper()
	j, err := peekJournal(dir)
	if err != nil {
		t.Fatal(err)
	}
	for name, e := range j.entries.byName {
		files, _ := listLog(filepath.Join(dir, partitionsDir, name))
		tail, synced := slices.Max(files.segments), int64(0)
		if tail == e.recoveryPoint.file {
			synced = e.recoveryPoint.pos
		}
		if err := os.Truncate(segmentPath(filepath.Join(dir, partitionsDir, name), tail), synced); err != nil {
			t.Fatal(err)
		}
	}
}

// corruptCycle flips a bit in the n-th cycle that replay needs, counted from 0.
func corruptCycle(t *testing.T, dir string, n int64) {
	j, _ := peekJournal(dir)
	at := j.entries.commit.offset + n*commitBlock + cycleHeader + 20
	rewriteFile(t, filepath.Join(dir, commitLogFile), func(b []byte) []byte { return flipBit(b, at) })
}

func firstSegment(dir string) string { return segmentPath(filepath.Join(dir, partitionsDir, "a-0"), 1) }

// fileContents returns the names and bytes of all files below dir.
func fileContents(t *testing.T, dir string) (all []byte) {
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		content, _ := os.ReadFile(path) // a directory has none
		all = append(append(all, path...), content...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// inspectPending inspects a-0 and compares its entries with the model. It returns their number, and that of the replayed ones.
func (c *committingLog) inspectPending(p *PendingReplay, dir string) (entries, replayed int) {
	c.Helper()
	damage, err := p.Inspect(filepath.Join(dir, partitionsDir, "a-0"), func(e Entry) error {
		if !bytes.Equal(e.Frame, c.model.frames[e.Index-1]) {
			c.Errorf("entry %d: got other bytes than were appended", e.Index)
		}
		if entries++; e.Replayed {
			replayed++
		}
		return nil
	})
	if err != nil || len(damage) > 0 || p.Damage != nil {
		c.Errorf("got %v, the damage %+v, and %+v in the commit log; want none", err, damage, p.Damage)
	}
	return entries, replayed
}

func TestInspectionShowsWhatOnlyTheCommitLogHas(t *testing.T) {
	c := newCommittingLog(t)
	end := c.log.position().pos
	for name, test := range map[string]struct {
		lose     func(lost, written []byte) []byte
		replayed int
	}{
		"a killed process": {func(_, written []byte) []byte { return written }, 0},
		"a short file":     {func(lost, _ []byte) []byte { return lost }, entriesToReplay},
		"zeros":            {func(lost, _ []byte) []byte { return append(lost, make([]byte, 8<<10)...) }, entriesToReplay},
		"a torn entry":     {func(_, written []byte) []byte { return written[:end-7] }, 1},
		"a hole":           {func(lost, written []byte) []byte { clear(written[len(lost):][:20]); return written }, 1},
	} {
		dir := c.afterPowerLoss()
		written, _ := os.ReadFile(firstSegment(c.store.opts.Dir))
		rewriteFile(t, firstSegment(dir), func(lost []byte) []byte { return test.lose(lost, written) })
		rewriteFile(t, filepath.Join(dir, journalFile), func(b []byte) []byte { return append(b, "torn"...) })
		before := fileContents(t, dir)
		for _, arg := range []string{dir, filepath.Dir(firstSegment(dir))} {
			entries, replayed := c.inspectPending(ReadPendingReplay(arg), dir)
			if entries != len(c.model.frames) || replayed != test.replayed {
				t.Errorf("%s: got %d entries, %d to replay; want %d and %d", name, entries, replayed, len(c.model.frames), test.replayed)
			}
		}
		if !bytes.Equal(fileContents(t, dir), before) {
			t.Errorf("%s: the inspection has changed the directory", name)
		}
	}
}

func TestInspectionTellsACorruptCommitLogFromATornOne(t *testing.T) {
	c := newCommittingLog(t)
	for cycle, want := range map[int64]bool{1: true, entriesToReplay - 1: false} {
		dir := c.afterPowerLoss()
		corruptCycle(t, dir, cycle)
		p := ReadPendingReplay(dir)
		if p.Corrupt != want || (p.Damage != nil) != want || slices.Equal(p.Affected, []string{"a-0"}) != want {
			t.Errorf("a bad cycle %d: got %+v for the logs %v, want corrupt = %v", cycle, p.Damage, p.Affected, want)
		}
	}
}

// interruptedDisk calls a function before one of its reads.
type interruptedDisk struct {
	realDisk
	readsBefore int
	interrupt   func()
}

func (d *interruptedDisk) ReadAt(f *os.File, p []byte, off int64) (int, error) {
	if d.readsBefore--; d.readsBefore == -1 {
		d.interrupt()
	}
	return d.realDisk.ReadAt(f, p, off)
}

func TestInspectionOfARunningNodeRaisesNoAlarm(t *testing.T) {
	for name, work := range map[string]func(*committingLog){
		"it adds cycles":               func(c *committingLog) { c.commit(2) },
		"it overwrites the commit log": func(c *committingLog) { c.commit(40) },
		"it replaces the log": func(c *committingLog) {
			c.log.Close()
			if err := c.store.Remove("a-0"); err != nil {
				c.Fatal(err)
			}
			c.log, c.model = openLog(c, c.store, "a-0"), newModel()
			c.commit(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			for reads := range entriesToReplay + 4 {
				c := newCommittingLog(t)
				p := readPendingReplay(&interruptedDisk{readsBefore: reads, interrupt: func() { work(c) }}, c.store.opts.Dir, "")
				if entries, replayed := c.inspectPending(p, c.store.opts.Dir); entries != len(c.model.frames) || replayed != 0 {
					t.Errorf("after %d reads: got %d entries, %d to replay; want %d and 0", reads, entries, replayed, len(c.model.frames))
				}
			}
		})
	}
}

func TestInspectionAcceptsAnEntryThatIsCompletedMeanwhile(t *testing.T) {
	c := newCommittingLog(t)
	dir := copyDir(t, c.store.opts.Dir)
	written, _ := os.ReadFile(firstSegment(dir))
	rewriteFile(t, firstSegment(dir), func(b []byte) []byte { return b[:c.log.position().pos-7] })
	damage, err := Inspect(filepath.Dir(firstSegment(dir)), func(Entry) error { return os.WriteFile(firstSegment(dir), written, 0o640) })
	if err != nil || len(damage) > 0 {
		t.Errorf("got %+v, %v; want no damage", damage, err)
	}
}

func TestInspectionReportsAnUnusableJournalOfACrashedDirectory(t *testing.T) {
	c := newCommittingLog(t)
	for name, spoil := range map[string]func(path string) error{
		"missing":         os.Remove,
		"empty":           func(path string) error { return os.Truncate(path, 3) },
		"another version": func(path string) error { return os.WriteFile(path, []byte("TROUPE-JOURNAL 9"), 0o640) },
	} {
		dir := c.afterPowerLoss()
		if err := spoil(filepath.Join(dir, journalFile)); err != nil {
			t.Fatal(err)
		}
		if p := ReadPendingReplay(dir); p.Damage == nil {
			t.Errorf("%s journal: got no damage, want some", name)
		}
	}
}
