package wal

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/troupe/troupe/test/scratch"
)

// The cut that follows a failed write is durable only with the file's next sync.
func TestAppendAfterAFailedWriteSyncsTheFile(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	l := r.logs[0]
	r.commit(l, 100)
	cause := l.undoWrite(syscall.ENOSPC)
	r.wantResult("the failed write", &cause, syscall.ENOSPC)
	result := r.write(l, 100)
	r.settle()
	r.wantResult("the next append", result, nil)
	r.wantCount("commit", 1)
}

// Recovery cuts off a torn end, and replay advances a recovery point only within its file.
func TestFirstAppendToATailSyncsIt(t *testing.T) {
	for name, prepare := range map[string]func(*rig, *rigLog){
		"a new file":    func(r *rig, l *rigLog) { r.must(l.Roll()); r.sync(l, nil) },
		"a new opening": func(r *rig, l *rigLog) { r.close(l); r.open(l); r.sync(l, r.vote(l)) },
	} {
		t.Run(name, func(t *testing.T) {
			r := startedRig(t, MinCommitLogBytes, 1)
			l := r.logs[0]
			prepare(r, l)
			r.settle()
			r.write(l, 100)
			r.settle()
			if got := r.recoveryPoint(l); got != l.last() {
				t.Errorf("got the recovery point %d, want %d", got, l.last())
			}
			r.commit(l, 100)
		})
	}
}

// Its file may lack what only the commit log has.
func TestLogIsNeitherOpenedNorCopiedAfterAFailedSync(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	l := r.logs[0]
	other, err := openScratchStore(scratch.Dir(t))
	r.must(err)
	defer other.Abandon()
	move := r.store.CopyTo(other, l.name)
	r.must(move.Prepare())
	r.commit(l, 700)
	r.failOn("sync log-0/", syscall.EIO)
	r.close(l)
	r.rest()
	r.fault, r.ops = nil, nil
	r.wantResult("the copy", new(move.Finish()), syscall.EIO)
	_, err = r.store.Open(l.name)
	r.wantResult("the opening", &err, syscall.EIO)
	r.wantCount("", 0)
	r.kill()
	r.start()
}

func TestRemovalReachesTheJournalOnceTheDiskHasSpace(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 2)
	l := r.logs[0]
	r.commit(l, 700)
	r.close(l)
	r.failOn("write journal", syscall.ENOSPC)
	r.wantResult("the removal", new(r.store.Remove(l.name)), syscall.ENOSPC)
	r.fault, l.logPromise = nil, emptyPromise()
	r.open(l)
	r.sync(r.logs[1], r.vote(r.logs[1]))
	r.settle()
	r.checkPowerFailures()
}

func TestLogThatAlwaysHasARequestWaitingRecoversFromAFullDisk(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	l := r.logs[0]
	r.failOn("write journal", syscall.ENOSPC)
	results := []*error{r.sync(l, r.vote(l))}
	for range 3 {
		results = append(results, r.sync(l, r.vote(l)))
		r.run(syncEvent)
		r.fault = nil
	}
	r.wantResult("the request on the full disk", results[0], syscall.ENOSPC)
	r.wantResult("the first one that was made with space", results[2], nil)
	r.checkPowerFailures()
}

func TestStartKeepsTheOldCommitLogWhileTheJournalHasNoSpace(t *testing.T) {
	r := startedRig(t, 4*MinCommitLogBytes, 1)
	l := r.logs[0]
	for range 24 {
		r.commit(l, 700)
	}
	r.run(tickEvent)
	r.settle()
	r.cutPower()
	r.limit, r.ops = MinCommitLogBytes, nil
	r.failOn("write journal", syscall.ENOSPC)
	r.must(r.tryStart())
	r.wantCount("truncate "+commitLogFile, 0)
	r.checkPowerFailures()
	r.fault, r.crashEvery = nil, 1
	r.open(l)
	r.write(l, 100)
	r.settle()
	r.commit(l, 100)
	r.checkPowerFailures()
}

// fillDiskUpToBallast makes the operations that begin with prefix fail until the ballast is deleted. The store must not be running.
func (r *rig) fillDiskUpToBallast(prefix string) {
	r.must(os.WriteFile(r.path(ballastFile), nil, 0o640))
	r.must(os.Truncate(r.path(ballastFile), ballastBytes))
	r.disk.free = 0
	r.fault = func(op string) error {
		if _, err := os.Stat(r.path(ballastFile)); err == nil && strings.HasPrefix(op, prefix) {
			return syscall.ENOSPC
		}
		return nil
	}
}

func TestReplayAndStopUseTheBallastOnAFullDisk(t *testing.T) {
	for _, op := range []string{"write log-0/", "write " + journalFile + tempSuffix} {
		t.Run(op, func(t *testing.T) {
			r := crashedRig(t, false)
			r.fillDiskUpToBallast(op)
			r.start()
			r.stop()
			r.wantFormat("after the stop", formatText, journalMagic)
			r.checkPowerFailures()
		})
	}
}

func TestLogWithManyWaitingBytesSyncsItsFile(t *testing.T) {
	r := startedRig(t, 16*maxCommittedAppend, 1)
	l := r.logs[0]
	for range 4 { // the commit log grows
		r.write(l, maxCommittedAppend/2)
		r.settle()
	}
	r.rest()
	first, second := r.write(l, maxCommittedAppend/2), r.write(l, maxCommittedAppend/2)
	r.drain(commitEvent)
	r.wantResult("the first append", first, nil)
	r.wantResult("the second append, before a file sync", second, errNoResponse)
	r.drain(syncEvent)
	r.wantResult("the second append", second, nil)
	r.commit(l, 100)
}

func TestCycleFailsIfAnotherSyncFailsMeanwhile(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	l := r.logs[0]
	r.must(l.Roll())
	result := r.write(l, 100)
	r.fault = func(op string) error {
		if op == "sync log-0" {
			r.store.syncer.fail(syscall.EIO)
		}
		return nil
	}
	r.settle()
	r.wantResult("the append to a new file", result, syscall.EIO)
}

func TestTurningTheCommitLogOffUsesTheBallastOnAFullDisk(t *testing.T) {
	r := crashedRig(t, false)
	r.fillDiskUpToBallast("write " + journalFile + tempSuffix)
	r.limit = -1
	r.start()
	r.wantFormat("after the start", formatText, journalMagic)
	r.checkPowerFailures()
}
