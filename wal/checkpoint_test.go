package wal

import (
	"fmt"
	"syscall"
	"testing"
)

// beginCheckpoint gives each log an entry in the commit log, and writes the first one until a checkpoint begins.
func (r *rig) beginCheckpoint() {
	r.t.Helper()
	for _, l := range r.logs {
		r.write(l, 100)
	}
	r.drain(commitEvent)
	for i := 0; !r.store.syncer.checkpoint.running; i++ {
		if r.commit(r.logs[0], 100); i > 1000 {
			r.t.Fatal("no checkpoint begins")
		}
	}
	r.ops = nil
}

func TestCheckpointSyncsOneFileAtATime(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 6)
	r.beginCheckpoint()
	for step := 1; step <= 6; step++ {
		r.drain(syncEvent)
		r.wantCount("sync log-", step)
		r.run(pauseEvent)
	}
	if got := r.store.Stats().Checkpoints; got != 2 {
		t.Errorf("got %d checkpoints, want 2", got)
	}
	r.checkPowerFailures()
}

func TestCheckpointHurriesAsTheCommitLogFills(t *testing.T) {
	const logs = 2*maxCheckpointStep + 6
	r := startedRig(t, MinCommitLogBytes, logs)
	r.beginCheckpoint()
	r.drain(syncEvent)
	r.commit(r.logs[0], 100) // a quarter of what may be written during the checkpoint
	r.run(pauseEvent)
	r.drain(syncEvent)
	r.wantCount("sync log-", logs/4)
	for range 3 {
		r.commit(r.logs[0], 100)
	}
	r.run(pauseEvent)
	r.run(syncEvent)
	r.wantCount("sync log-", logs/4+maxCheckpointStep)
	r.drain(syncEvent) // without a pause
	r.wantCount("sync log-", logs)
}

// That would write back all files that wait for a checkpoint at once.
func TestFileSystemIsNotSyncedWhileMoreFilesAreDirty(t *testing.T) {
	for dirty, want := range map[int]int{0: 1, 8: 0} {
		r := startedRig(t, MinCommitLogBytes, minSyncAllFiles+dirty)
		r.disk.syncsAll, r.store.syncer.plan.syncAllUnsupported = true, false
		r.sync(r.logs[0], nil) // the others share the next cycle
		for i, l := range r.logs {
			if r.append(l, 100); i < minSyncAllFiles {
				r.sync(l, r.vote(l))
			} else {
				r.sync(l, nil)
			}
		}
		r.settle()
		r.wantCount("sync all", want)
	}
}

func TestCheckpointBeginsByAge(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	l := r.logs[0]
	r.commit(l, 100)
	for tick := 1; tick <= checkpointTicks; tick++ {
		r.run(tickEvent)
		r.settle()
		if got, want := r.isSynced(l, 1), tick == checkpointTicks; got != want {
			t.Fatalf("after %d ticks: got file synced: %v, want %v", tick, got, want)
		}
	}
	r.wantCount("sync journal", 2) // for the acknowledged cycle, and for the checkpoint
	r.rest()
	r.wantCount("sync journal", 2)
	r.checkPowerFailures()
}

// The checkpoint stalls after each of its cycles, and appends use all space that they can get.
func TestCommitLogIsNotOverwrittenBeforeTheCheckpointIsDurable(t *testing.T) {
	for _, journal := range []error{nil, syscall.ENOSPC} {
		for cycles := range 6 {
			t.Run(fmt.Sprint(cycles, journal), func(t *testing.T) {
				r := startedRig(t, MinCommitLogBytes, 2)
				r.beginCheckpoint()
				r.failOn("write journal", journal)
				for range cycles {
					r.run(pauseEvent)
					r.run(syncEvent)
				}
				for range MinCommitLogBytes / commitBlock {
					r.write(r.logs[0], 100)
					r.run(commitEvent)
				}
				r.checkPowerFailures()
				r.fault = nil
				r.settle()
				if l := r.logs[0]; l.responses != l.requests {
					t.Errorf("got %d responses to %d requests", l.responses, l.requests)
				}
				r.checkPowerFailures()
			})
		}
	}
}

// Close and SyncLater leave the file's sync to the next tick.
func TestCheckpointSyncsFilesWhoseSyncWasDelayed(t *testing.T) {
	for name, delay := range map[string]func(*rig, *rigLog){
		"Close":     (*rig).close,
		"SyncLater": func(r *rig, l *rigLog) { r.append(l, 100); l.SyncLater(nil) },
	} {
		t.Run(name, func(t *testing.T) {
			r := startedRig(t, MinCommitLogBytes, 2)
			r.beginCheckpoint()
			delay(r, r.logs[1])
			r.settle()
			r.checkPowerFailures()
		})
	}
}

func TestCleanStopSyncsTheFilesOfARunningCheckpoint(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 3)
	r.beginCheckpoint()
	result := r.write(r.logs[1], 100)
	r.crashEvery = 1
	r.stop()
	r.wantResult("a request during the stop", result, nil)
	r.checkPowerFailures()
}

//troupe:norace
func TestCommitLogOfOneBusyLogStaysSmall(t *testing.T) {
	const limit, written = 64 << 20, 24 << 20
	r := startedRig(t, limit, 1)
	for l := r.logs[0]; l.Size() < written; r.settle() {
		r.write(l, 100<<10)
	}
	// It grows to twice what is written between two checkpoints.
	if got, want := r.store.syncer.commitLog.ring.size, int64(written); got >= want {
		t.Errorf("got a commit log of %d bytes, want less than the %d that were written", got, want)
	}
}

//troupe:norace
func TestBusyLogCausesNoEarlySyncsOfManyQuietOnes(t *testing.T) {
	r := startedRig(t, 64<<20, 20)
	r.growCommitLog(32 << 20)
	before := r.store.Stats().Checkpoints
	for _, l := range r.logs {
		r.write(l, 100)
	}
	for l := r.logs[0]; l.Size() < 12<<20; r.settle() {
		r.write(l, 100<<10)
	}
	if got := r.store.Stats().Checkpoints - before; got != 0 {
		t.Errorf("got %d checkpoints, want none", got)
	}
}
