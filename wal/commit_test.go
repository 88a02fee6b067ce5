package wal

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/scratch"
)

// commit writes an entry, which the commit log must make durable by itself.
func (r *rig) commit(l *rigLog, size int) {
	r.t.Helper()
	result := r.write(l, size)
	r.run(commitEvent)
	r.wantResult("a small append", result, nil)
}

// isSynced reports whether the device has all of a segment.
func (r *rig) isSynced(l *rigLog, number uint64) bool {
	n := r.disk.find(r.path(partitionsDir, l.name, segmentName(number)))
	return bytes.Equal(bytes.TrimRight(n.stored, "\x00"), bytes.TrimRight(r.disk.written(n), "\x00"))
}

func (r *rig) recoveryPoint(l *rigLog) uint64 {
	known, _ := r.store.journal.lookup(l.name)
	return known.recoveryPoint.last
}

func TestSmallAppendsOfManyLogsShareOneWrite(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 5)
	var results []*error
	for i := range 21 { // the first one begins a cycle
		results = append(results, r.write(r.logs[i%5], 100))
	}
	r.wantResult("before the write", results[0], errNoResponse)
	r.drain(commitEvent)
	for _, result := range results {
		r.wantResult("after the write", result, nil)
	}
	r.wantCount("commit", 2)
	r.wantCount("", 2)
	r.checkPowerFailures()
}

// fileSyncCauses are the changes after which the commit log alone can't make an append durable.
var fileSyncCauses = map[string]func(*rig, *rigLog) *HardState{
	"a vote":         func(r *rig, l *rigLog) *HardState { return r.vote(l) },
	"an owner":       func(_ *rig, l *rigLog) *HardState { l.SetOwner(Owner{Replica: 3}); return nil },
	"a large append": func(r *rig, l *rigLog) *HardState { r.append(l, maxCommittedAppend); return nil },
	"a new file":     func(r *rig, l *rigLog) *HardState { r.must(l.Roll()); return nil },
	"a truncation":   func(r *rig, l *rigLog) *HardState { r.truncate(l, l.last()-1); return nil },
	"a new opening":  func(r *rig, l *rigLog) *HardState { r.close(l); r.open(l); return nil },
	"SyncLater":      func(r *rig, l *rigLog) *HardState { r.append(l, 900); l.SyncLater(nil); return nil },
}

func TestAppendWaitsForTheFileSyncBeforeIt(t *testing.T) {
	for name, cause := range fileSyncCauses {
		t.Run(name, func(t *testing.T) {
			r := startedRig(t, 1<<20, 2)
			l := r.logs[0]
			r.commit(l, 100)
			hs := cause(r, l)
			r.append(l, 100)
			r.ops = nil
			first := r.sync(l, hs)
			r.drain(commitEvent)
			r.wantCount("commit", 0)
			second := r.write(l, 100)
			r.drain(commitEvent)
			r.wantResult("the request with "+name, first, errNoResponse)
			r.wantResult("the request after it", second, errNoResponse)
			r.commit(r.logs[1], 100) // other logs don't wait
			r.checkPowerFailures()
			r.drain(syncEvent)
			r.wantResult("the request with "+name, first, nil)
			r.wantResult("the request after it", second, nil)
			r.commit(l, 100)
			r.checkPowerFailures()
		})
	}
}

func TestFileSyncIsAnsweredAfterTheCommitBeforeIt(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 2)
	l, other := r.logs[0], r.logs[1]
	small, vote, otherVote := r.write(l, 100), r.sync(l, r.vote(l)), r.sync(other, r.vote(other))
	r.drain(syncEvent)
	r.wantResult("the vote after an append", vote, errNoResponse)
	r.wantResult("the vote of another log", otherVote, nil)
	r.drain(commitEvent)
	r.wantResult("the append", small, nil)
	r.wantResult("the vote", vote, nil)
	r.checkPowerFailures()
}

func TestResponseWaitsUntilThePreviousCallbackHasReturned(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	l := r.logs[0]
	var vote *error
	var during error
	r.append(l, 100)
	l.Sync(nil, func(error) {
		r.drain(syncEvent) // as the other goroutine may do meanwhile
		during = *vote
	})
	vote = r.sync(l, r.vote(l))
	r.run(commitEvent)
	r.wantResult("during the previous callback", &during, errNoResponse)
	r.wantResult("after the previous callback", vote, nil)
}

func TestCycleThatIsFullLeavesFurtherRequestsToFileSyncs(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	var last *error
	for range 30 {
		last = r.write(r.logs[0], 3000)
	}
	r.settle()
	r.wantResult("the last request", last, nil)
	if st := r.store.Stats(); st.CommitBytes > 2*commitBlock+MinCommitLogBytes/4 || st.CommitWrites < 2 {
		t.Errorf("got %d bytes in %d cycles, want two cycles of at most a quarter of the commit log", st.CommitBytes, st.CommitWrites)
	}
	r.checkPowerFailures()
}

func TestRecoveryPointAdvancesOnlyWithAFileSync(t *testing.T) {
	for name, force := range map[string]func(*rig, *rigLog){
		"Roll":         func(r *rig, l *rigLog) { r.must(l.Roll()) },
		"TruncateBack": func(r *rig, l *rigLog) { r.truncate(l, l.last()-1) },
		"Close":        func(r *rig, l *rigLog) { r.close(l); r.run(tickEvent) },
		"CloseIdle":    func(r *rig, l *rigLog) { r.must(l.CloseIdle(&ClosedLog{})) },
		"CloseFiles":   func(_ *rig, l *rigLog) { l.CloseFiles() },
	} {
		t.Run(name, func(t *testing.T) {
			r := startedRig(t, MinCommitLogBytes, 1)
			l := r.logs[0]
			before := r.recoveryPoint(l)
			r.commit(l, 700)
			r.commit(l, 700)
			r.sync(l, r.vote(l))
			r.run(tickEvent)
			r.settle()
			if got := r.recoveryPoint(l); got != before || r.isSynced(l, 1) {
				t.Fatalf("got the recovery point %d, file synced: %v; want %d, false", got, r.isSynced(l, 1), before)
			}
			r.crashEvery = 1
			force(r, l)
			r.settle()
			if got := r.recoveryPoint(l); got != l.last() || !r.isSynced(l, 1) {
				t.Errorf("got the recovery point %d, file synced: %v; want %d, true", got, r.isSynced(l, 1), l.last())
			}
			if got := r.store.tails.handles.Load(); got != 0 {
				t.Errorf("got %d open tails, want 0", got)
			}
			r.checkPowerFailures()
		})
	}
}

func TestFileWithManyCommittedBytesIsSyncedInTheBackground(t *testing.T) {
	r := startedRig(t, 64<<20, 1)
	l := r.logs[0]
	r.write(l, 100<<10) // the commit log grows for it
	r.settle()
	for before := l.Size(); l.Size()-before < maxDirtyBytes; r.settle() {
		r.write(l, 30<<10)
	}
	if st := r.store.Stats(); !r.isSynced(l, 1) || st.Checkpoints != 1 {
		t.Errorf("got file synced: %v after %d checkpoints, want true after the first one", r.isSynced(l, 1), st.Checkpoints)
	}
}

//troupe:norace
func TestFilesWithManyCommittedBytesAreSyncedOneAtATime(t *testing.T) {
	r := startedRig(t, 64<<20, 6)
	r.growCommitLog(8 << 20)
	for written := 0; written < maxDirtyBytes; written += 30 << 10 {
		for _, l := range r.logs {
			r.commit(l, 30<<10)
		}
	}
	r.drain(syncEvent)
	synced := 0
	for _, l := range r.logs {
		if r.isSynced(l, 1) {
			synced++
		}
	}
	if synced != 2 { // the first one began a cycle
		t.Errorf("got %d of 6 files synced, want 2: one in the cycle that ran, and one in the next", synced)
	}
}

// growCommitLog gives the commit log a size at once.
func (r *rig) growCommitLog(size int64) {
	for y := r.store.syncer; y.commitLog.ring.size < size; {
		y.growCommitLog(maxGrowthStep)
	}
}

func TestLogsWithABacklogSyncTheirFilesUntilItIsOver(t *testing.T) {
	const batch = 16 << 10
	r := startedRig(t, 64<<20, 13)
	r.growCommitLog(8 << 20)
	quiet, busy := r.logs[0], r.logs[1:]
	// committed writes batches to logs, and returns how many bytes the commit log got.
	committed := func(logs []*rigLog, batches int) int64 {
		before := r.store.Stats().CommitBytes
		for range batches {
			for _, l := range logs {
				r.write(l, batch)
			}
		}
		r.settle()
		return r.store.Stats().CommitBytes - before
	}
	for _, step := range []struct {
		name        string
		logs        []*rigLog
		batches     int
		toCommitLog bool
	}{
		{"few logs", busy[:2], 5, true},
		{"few logs again", busy[:2], 5, true},
		{"few bytes for each log", busy, 2, true},
		{"the beginning of a backlog", busy, 5, true},
		{"a backlog", busy, 5, false},
		{"another log meanwhile", []*rigLog{quiet}, 1, true},
		{"a gap in the backlog", busy, 1, false},
		{"the backlog again", busy, 5, false},
		{"the end of the backlog", busy[:1], calmRequests, false},
		{"after the backlog", busy[:1], 1, true},
	} {
		got, all := committed(step.logs, step.batches), int64(len(step.logs)*step.batches*batch)
		if step.toCommitLog != (got > all/2) {
			t.Errorf("%s: got %d of %d bytes in the commit log; want most of them there: %v", step.name, got, all, step.toCommitLog)
		}
	}
	r.checkPowerFailures()
}

func TestNothingIsAcknowledgedOrFreedAfterAFailure(t *testing.T) {
	for _, op := range []string{"commit", "grow", "sync log-0/", "sync journal"} {
		t.Run(op, func(t *testing.T) {
			r := startedRig(t, 2*MinCommitLogBytes, 2)
			r.commit(r.logs[0], 700)
			checkpoints := r.store.Stats().Checkpoints
			r.failOn(op, syscall.EIO)
			var last *error
			for i := 0; i < 100 && r.fatal == nil; i++ {
				last = r.write(r.logs[i%2], 700)
				r.settle()
			}
			r.wantResult("what Fatal got", &r.fatal, syscall.EIO)
			if op == "commit" {
				r.wantResult("the request of the failed write", last, syscall.EIO)
			}
			r.fault, r.ops = nil, nil
			for _, l := range r.logs {
				r.wantResult("a later request", r.write(l, 100), syscall.EIO)
			}
			r.rest()
			r.wantCount("", 0)
			r.wantResult("the stop", new(r.store.Close()), syscall.EIO)
			if got := r.store.Stats().Checkpoints; got != checkpoints {
				t.Errorf("got %d checkpoints, want %d", got, checkpoints)
			}
			r.checkPowerFailures()
			r.start() // the page cache still shows what was lost
			r.checkPowerFailures()
		})
	}
}

func TestRequestsThatWaitFailWithAnEarlierOne(t *testing.T) {
	r := startedRig(t, 1<<20, 2)
	l := r.logs[0]
	r.append(l, 100)
	vote, small := r.sync(l, r.vote(l)), r.write(l, 100)
	r.run(commitEvent)
	otherLog := r.write(r.logs[1], 100)
	r.failOn("sync log-0/", syscall.EIO)
	r.run(syncEvent)
	r.run(commitEvent)
	r.wantResult("the request whose sync failed", vote, syscall.EIO)
	r.wantResult("the committed one after it", small, syscall.EIO)
	r.wantResult("one whose write had not begun", otherLog, syscall.EIO)
	r.wantCount("commit", 1)
}

// On a copy-on-write file system, even a block that was written before needs space.
func TestFilesAreSyncedWhileTheCommitLogHasNoSpace(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 2)
	r.crashEvery = 1
	r.commit(r.logs[1], 700)
	r.failOn("commit", syscall.ENOSPC)
	first := r.write(r.logs[0], 700)
	r.run(commitEvent)
	r.fault = nil
	second := r.write(r.logs[1], 700)
	r.run(commitEvent)
	r.wantCount("commit", 2) // replay would end at the failed write
	r.wantResult("before the files are synced", first, errNoResponse)
	r.checkPowerFailures()
	r.run(syncEvent) // the checkpoint has not synced anything yet
	r.wantResult("the request of the failed write", first, nil)
	r.checkPowerFailures()
	r.settle()
	r.wantResult("the next request", second, nil)
	r.commit(r.logs[0], 700)
	r.must(r.fatal)
	r.checkPowerFailures()
}

func TestCommitLogGrowsAgainOnceTheDiskHasSpace(t *testing.T) {
	for name, fill := range map[string]func(*rig){
		"the write fails":      func(r *rig) { r.failOn("grow", syscall.ENOSPC) },
		"the reserve is short": func(r *rig) { r.disk.free = 1000 },
	} {
		t.Run(name, func(t *testing.T) {
			r := startedRig(t, 2*MinCommitLogBytes, 1)
			writeUntilSize := func(want int64) {
				for range 40 {
					r.commit(r.logs[0], 700)
					r.settle()
				}
				if got := r.store.Stats().CommitLogSize; got != want || r.fatal != nil {
					t.Fatalf("got a commit log of %d bytes, %v; want %d", got, r.fatal, want)
				}
				r.checkPowerFailures()
			}
			fill(r)
			writeUntilSize(MinCommitLogBytes)
			r.fault, r.disk.free = nil, ballastBytes
			r.rest()
			writeUntilSize(2 * MinCommitLogBytes)
		})
	}
}

// An append must not be acknowledged while the journal lacks the vote before it, or the log's generation.
func TestAppendsFailWhileTheJournalLacksTheirLogsChanges(t *testing.T) {
	for _, cause := range []string{"a vote", "a new opening"} {
		t.Run(cause, func(t *testing.T) {
			r := startedRig(t, MinCommitLogBytes, 2)
			l := r.logs[0]
			hs := fileSyncCauses[cause](r, l)
			r.failOn("write journal", syscall.ENOSPC)
			r.append(l, 100)
			first, waiting := r.sync(l, hs), r.write(l, 100)
			r.settle()
			later := r.write(l, 100)
			r.settle()
			for _, result := range []*error{first, waiting, later} {
				r.wantResult("with a full disk", result, syscall.ENOSPC)
			}
			r.commit(r.logs[1], 100)
			r.checkPowerFailures()
			r.fault = nil
			again := r.write(l, 100)
			r.settle()
			r.wantResult("with space", again, nil)
			l.hardStates = l.hardStates[len(l.hardStates)-1:]
			r.commit(l, 100)
			r.checkPowerFailures()
		})
	}
}

// A descriptor that is opened later may miss a write-back error.
func TestDirtyFileKeepsItsFirstDescriptor(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	l := r.logs[0]
	r.commit(l, 100)
	first := l.writer.file
	l.writer.close() // as when another tail needs the room
	r.commit(l, 100)
	if _, err := first.Stat(); err != nil {
		t.Errorf("before the file's sync: got %v, want an open descriptor", err)
	}
	r.rest()
	_, err := first.Stat()
	r.wantResult("after the file's sync", &err, os.ErrClosed)
}

func TestShortageOfDescriptorsSyncsDirtyFiles(t *testing.T) {
	dir := scratch.Dir(t)
	synctest.Test(t, func(t *testing.T) {
		s := openStore(t, dir, withDisk(noBallastDisk{}), func(o *Options) { o.Reserve = 1 })
		s.tails.limit = 4
		for i := range 12 {
			l := openLog(t, s, fmt.Sprint("log-", i))
			for range 3 {
				appendTo(t, l, emptyFrame(1, 0))
				syncLog(t, l, nil)
			}
			if got := s.tails.handles.Load(); got > 5 {
				t.Fatalf("got %d descriptors of tails with %d logs, want at most 5", got, i+1)
			}
		}
		if got := s.Stats().CommitWrites; got < 12 {
			t.Errorf("got %d writes of the commit log, want at least 12", got)
		}
	})
}

func TestConcurrentLogsGetTheirResponsesInOrder(t *testing.T) {
	dir := scratch.Dir(t)
	s := openStore(t, dir, withDisk(noBallastDisk{}), func(o *Options) { o.Reserve, o.CommitLogBytes = 1, 2*MinCommitLogBytes })
	models := make([]*model, 6)
	var owners sync.WaitGroup
	for i := range models {
		models[i] = newModel()
		owners.Go(func() {
			if err := writeAsOwner(s, fmt.Sprint("log-", i), models[i], rand.New(rand.NewPCG(uint64(i), 5))); err != nil {
				t.Error(err)
			}
		})
	}
	owners.Wait()
	if got := s.Stats().CommitWrites; got == 0 {
		t.Error("got no writes of the commit log, want some")
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if got := s.tails.handles.Load(); got != 0 {
		t.Errorf("got %d open tails after the stop, want 0", got)
	}
	s = openStore(t, dir, noBallast)
	for i, w := range models {
		w.checkLog(t, openLog(t, s, fmt.Sprint("log-", i)))
	}
}

// writeAsOwner makes requests of all kinds, several at a time.
func writeAsOwner(s *Store, name string, w *model, rng *rand.Rand) error {
	l, err := s.Open(name)
	var responses atomic.Int64
	var pending sync.WaitGroup
	var wrong atomic.Value
	for n := int64(0); n < long.Size[int64](400, 1000) && err == nil; n++ {
		var hs *HardState
		size := rng.IntN(500)
		switch rng.IntN(100) {
		case 0:
			size = 40 << 10
		case 1:
			err = l.Roll()
		case 2:
			l.CloseFiles()
		case 3:
			pending.Wait()
			l.Close()
			l, err = s.Open(name)
		case 4, 5:
			l.SyncLater(nil)
		case 6, 7:
			hs = &HardState{Term: w.term}
		}
		if err != nil {
			break
		}
		err = l.Append(l.LastIndex()+1, []Frame{w.add(rng, size)})
		pending.Add(1)
		l.Sync(hs, func(err error) {
			defer pending.Done()
			if got := responses.Add(1) - 1; got != n || err != nil {
				wrong.Store(fmt.Sprintf("request %d got response %d, %v", n, got, err))
			}
		})
		if rng.IntN(3) == 0 {
			pending.Wait()
		}
	}
	if pending.Wait(); wrong.Load() != nil {
		return fmt.Errorf("%s: %v", name, wrong.Load())
	}
	return err
}

func TestAppendsOfOneRoundShareAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		roundEnded := make(chan struct{})
		s := openStore(t, t.TempDir(), func(o *Options) { o.AwaitRound = func() { <-roundEnded } })
		withoutTicks(s)
		s.syncer.growCommitLog(maxGrowthStep)
		logs := []*Log{openLog(t, s, "p-0"), openLog(t, s, "p-1")}
		for _, l := range logs { // a log's first append syncs its files
			appendTo(t, l, recordsFrame(1, l.NextOffset(), 1, 1, []byte("x")))
			syncLog(t, l, nil)
		}
		results := make(chan error, len(logs))
		for _, l := range logs {
			appendTo(t, l, recordsFrame(1, l.NextOffset(), 1, 1, []byte("x")))
			l.Sync(nil, func(err error) { results <- err })
			synctest.Wait()
		}
		close(roundEnded)
		for range logs {
			if err := <-results; err != nil {
				t.Fatal(err)
			}
		}
		if got := s.Stats().CommitWrites; got != 1 {
			t.Errorf("got %d writes of the commit log, want 1", got)
		}
	})
}
