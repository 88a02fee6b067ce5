package wal

import (
	"os"
	"testing"
)

// tickUntilErased lets seconds pass, with each call of meanwhile, until the commit log has no blocks.
func (r *rig) tickUntilErased(meanwhile func()) {
	r.t.Helper()
	for ticks := 0; len(r.read(commitLogFile)) > 0; ticks++ {
		if meanwhile(); !r.run(tickEvent) || ticks > 2*eraseTicks+5 {
			r.t.Fatalf("the commit log has %d bytes after %d seconds, want 0", len(r.read(commitLogFile)), ticks)
		}
		r.settle()
	}
}

func TestIdleStoreErasesItsCommitLogAndHasNoTimers(t *testing.T) {
	for name, end := range map[string]func(*rig){"it runs on": func(*rig) {}, "after a crash": func(r *rig) {
		r.kill()
		r.must(r.tryStart())
	}} {
		t.Run(name, func(t *testing.T) {
			r := startedRig(t, MinCommitLogBytes, 1)
			r.commit(r.logs[0], 100)
			end(r)
			r.tickUntilErased(func() {})
			r.run(tickEvent)
			if r.settle(); len(r.events) > 0 {
				t.Errorf("an idle store has %d timers, want 0", len(r.events))
			}
		})
	}
}

func TestCommitLogIsErasedBesideRareAppends(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	c, l := r.store.syncer.commitLog, r.logs[0]
	r.tickUntilErased(func() {
		if c.lap.ticks >= eraseTicks-2 {
			r.crashEvery = 1
			r.write(l, 100) // in flight while the tick comes
		}
	})
	r.write(l, 100) // the file grows after it
	r.settle()
	r.commit(l, 100)
	r.checkPowerFailures()
}

func TestCheckpointThatBeginsDuringTheErasureLosesNothing(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	l := r.logs[0]
	r.commit(l, 100)
	r.fault = func(op string) error {
		if op == "truncate "+commitLogFile {
			r.store.syncer.beginCheckpoint()
		}
		return nil
	}
	r.tickUntilErased(func() {})
	for range 3 {
		r.write(l, 100)
		r.drain(commitEvent)
		r.checkPowerFailures()
		r.settle()
	}
}

func TestCommitLogThatIsOverwrittenInTimeIsNotErased(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	for tick := range 2 * eraseTicks {
		if tick%10 == 0 {
			r.commit(r.logs[0], 100)
		}
		r.run(tickEvent)
		r.settle()
	}
	r.wantCount("truncate "+commitLogFile, 0)
}

func TestCleanStopDeletesTheCommitLog(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	r.commit(r.logs[0], 100)
	r.stop()
	_, err := os.Stat(r.path(commitLogFile))
	r.wantResult("looking for the commit log", &err, os.ErrNotExist)
}
