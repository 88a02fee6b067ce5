package wal

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/troupe/troupe/test/scratch"
)

// crashedRig returns a rig after a power failure. The last five entries of its log are only in the commit log, in its first five blocks.
// With tick, the journal knows that they were acknowledged.
func crashedRig(t *testing.T, tick bool) *rig {
	r := startedRig(t, MinCommitLogBytes, 1)
	for range 5 {
		r.commit(r.logs[0], 700)
	}
	if tick {
		r.run(tickEvent)
		r.settle()
	}
	r.cutPower()
	r.ops = nil
	return r
}

func (r *rig) read(names ...string) []byte {
	r.t.Helper()
	b, err := os.ReadFile(r.path(names...))
	r.must(err)
	return b
}

func TestReplayCanBeInterruptedAnywhere(t *testing.T) {
	r := crashedRig(t, false)
	r.crashEvery = 1
	r.must(r.tryStart())
	if got, want := r.recoveryPoint(r.logs[0]), r.logs[0].last(); got != want {
		t.Errorf("got the recovery point %d after replay, want %d", got, want)
	}
	r.checkPowerFailures()
}

func TestTornLastCycleIsIgnored(t *testing.T) {
	r := crashedRig(t, false)
	rewriteFile(t, r.path(commitLogFile), func(b []byte) []byte { return flipBit(b, 4*commitBlock+600) })
	l := r.logs[0]
	l.frames, l.acked = l.frames[:l.last()-1], l.last()-1
	r.start()
}

func TestCorruptCommitLogIsRejectedAndKept(t *testing.T) {
	flip := func(at int64) func([]byte) []byte { return func(b []byte) []byte { return flipBit(b, at) } }
	for _, c := range []struct {
		name   string
		tick   bool
		change func([]byte) []byte // nil removes the file
	}{
		{"the first cycle", false, flip(600)},
		{"a cycle before the last one", false, flip(3*commitBlock + 600)},
		{"the salt of a cycle", false, flip(2*commitBlock + 9)},
		{"the length of a cycle", false, flip(2*commitBlock + 5)},
		{"the last cycle, which the journal knows", true, flip(4*commitBlock + 600)},
		{"a short file", true, func(b []byte) []byte { return b[:3*commitBlock] }},
		{"no file", true, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := crashedRig(t, c.tick)
			intact := r.read(commitLogFile)
			if c.change == nil {
				r.must(os.Remove(r.path(commitLogFile)))
			} else {
				rewriteFile(t, r.path(commitLogFile), c.change)
			}
			r.wantResult("the start", new(r.tryStart()), ErrCommitLogCorrupt)
			r.wantResult("the next start", new(r.tryStart()), ErrCommitLogCorrupt)
			r.must(os.WriteFile(r.path(commitLogFile), intact, 0o640))
			r.start()
		})
	}
}

func TestCorruptCycleAtTheEndOfTheFileIsFoundByTheNextOneAtItsStart(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	for i := range MinCommitLogBytes/commitBlock + 1 {
		if r.commit(r.logs[0], 700); i < 12 {
			r.settle()
		}
	}
	r.checkPowerFailures()
	r.cutPower()
	rewriteFile(t, r.path(commitLogFile), func(b []byte) []byte { return flipBit(b, MinCommitLogBytes-commitBlock+600) })
	r.wantResult("the start", new(r.tryStart()), ErrCommitLogCorrupt)
}

func TestCorruptCycleIsFoundFarFromTheStartOfTheFile(t *testing.T) {
	const salt, offset = 77, 2 * maxCycleBytes
	dir := scratch.Dir(t)
	f, err := os.Create(filepath.Join(dir, commitLogFile))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	second := sealCycle(appendCommitted(nil, committed{1, position{1, 1, 1}, []byte{1}}), salt, 2)
	if _, err := f.WriteAt(second, offset+commitBlock); err != nil {
		t.Fatal(err)
	}
	err = readCommitLog(realDisk{}, dir, commitMark{salt: salt, first: 1, offset: offset}, func(committed) error { return nil })
	if !errors.Is(err, ErrCommitLogCorrupt) {
		t.Errorf("got %v, want %v", err, ErrCommitLogCorrupt)
	}
}

// Nothing shows that the last cycle was acknowledged, but nothing shows that it wasn't.
func TestUnreadableLastCycleIsNotTakenForTorn(t *testing.T) {
	r := crashedRig(t, false)
	d := &faultyDisk{}
	reads := 0
	d.failAt = func(name string, write bool) error {
		if name == commitLogFile && !write {
			if reads++; reads > 4 {
				return syscall.EIO
			}
		}
		return nil
	}
	_, err := OpenStore(Options{Dir: r.disk.path, Disk: d, Driver: &queueDriver{}})
	r.wantResult("the start", &err, ErrCommitLogCorrupt)
}

func TestSyncedAppendsAreNotReplayed(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	r.commit(r.logs[0], 700)
	r.logs[0].CloseFiles()
	r.settle()
	r.kill()
	r.ops = nil
	r.must(r.tryStart())
	r.wantCount("write log-0/", 0)
}

func TestCommitLogThatAKilledStartHasCreatedBecomesDurable(t *testing.T) {
	r := newRig(t, 1, MinCommitLogBytes)
	r.fault = func(op string) error {
		if _, err := os.Stat(r.path(commitLogFile)); err == nil && op == "sync "+r.disk.path {
			return errDead
		}
		return nil
	}
	r.wantResult("the start that is killed", new(r.tryStart()), errDead)
	r.fault = nil
	l := r.addLog("log-0")
	r.start()
	for range 2 {
		r.write(l, 100)
		r.settle()
	}
	r.commit(l, 100)
	r.checkPowerFailures()
}

// Cycles and generations are numbered from 1 at each start.
func TestCyclesOfAnEarlierStartAreNotReplayed(t *testing.T) {
	r := crashedRig(t, false)
	r.start()
	l := r.logs[0]
	r.remove(l)
	r.kill() // a clean stop would delete the old cycles
	r.start()
	r.append(l, 100)
	r.write(l, 100) // the log ends where the old appends begin
	r.settle()
	r.checkPowerFailures()
	r.commit(l, 700)
	r.checkPowerFailures()
}

func TestRecordsThatLookLikeCyclesAreNotReplayed(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	earlierSalt := r.store.syncer.commitLog.salt
	r.kill()
	r.start()
	l := r.logs[0]
	r.write(l, 20<<10) // from here on, positions have the same length in a cycle
	r.settle()
	payload := randomBytes(r.rng, 3*commitBlock)
	commitPayload := func() {
		r.appendFrame(l, recordsFrame(1, l.NextOffset(), 1, 1, payload))
		r.sync(l, nil)
		r.settle()
	}
	commitPayload()
	at := commitBlock - bytes.Index(r.read(commitLogFile), payload) // in the payload, of the next block
	for i, salt := range []uint64{1, earlierSalt} {
		forged := appendCommitted(nil, committed{1, position{1, 1 << 20, 1000}, entryOf(emptyFrame(1, 0))})
		copy(payload[at+i*commitBlock:], sealCycle(forged, salt, 1000))
	}
	commitPayload()
	if _, _, ok := parseCycleHeader(r.read(commitLogFile)[6*commitBlock:], earlierSalt); !ok {
		t.Fatal("the record is not at the start of a block")
	}
	r.checkPowerFailures()
}

func TestAppendsOfAnEarlierLogWithTheSameNameAreNotReplayed(t *testing.T) {
	for name, replace := range map[string]func(*rig, *rigLog){
		"Remove":  (*rig).remove,
		"Install": func(r *rig, l *rigLog) { r.installFrom(l, r.logs[0]) },
	} {
		t.Run(name, func(t *testing.T) {
			r := startedRig(t, 1<<20, 2)
			l := r.logs[1]
			r.commit(l, 700)
			r.must(l.Roll()) // the tail has the number that it will have after the installation
			r.write(l, 700)
			r.settle()
			r.commit(l, 700)
			r.crashEvery = 1
			replace(r, l)
			r.open(l)
			r.write(l, 100)
			r.settle()
			r.commit(l, 100)
			r.checkPowerFailures()
		})
	}
}

// Without a manifest, only the generation keeps replay away from the installed files.
func TestInstallationThatAStartCompletesEndsTheGeneration(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 2)
	l := r.logs[1]
	r.commit(l, 700)
	r.crashEvery = 1
	r.installFrom(l, r.logs[0])
	i := slices.IndexFunc(r.failures, func(f powerFailure) bool { return strings.Contains(f.when, "(rename trash/") })
	r.crashEvery = 0
	r.reboot(r.failures[i])
	rewriteFile(t, r.path(incomingDir, l.name, manifestFileName), func(b []byte) []byte { return flipBit(b, 20) })
	r.ops = nil
	r.must(r.tryStart())
	r.wantCount("write log-1/", 0)
}

func TestTruncatedAppendsAreNotReplayed(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	l := r.logs[0]
	for range 4 {
		r.commit(l, 700)
	}
	r.crashEvery = 1
	r.truncate(l, l.last()-2)
	r.checkPowerFailures()
	r.cutPower()
	r.ops = nil
	r.must(r.tryStart())
	r.wantCount("write log-0/", 0)
}

func TestReplayLeavesOtherNamesOfAFileAlone(t *testing.T) {
	r := crashedRig(t, false)
	r.must(os.Link(r.path(partitionsDir, "log-0", segmentName(1)), r.path("backup")))
	before := r.read("backup")
	r.start()
	if after := r.read("backup"); !bytes.Equal(after, before) {
		t.Errorf("the other name has %d bytes after replay, want the same %d as before", len(after), len(before))
	}
	r.checkPowerFailures()
}

// After a failed write, some kernels can't read or write the file's blocks any more.
func TestReplayCopiesAFileThatCannotBeReadFromTheDevice(t *testing.T) {
	r := crashedRig(t, false)
	r.failOn("uncache log-0/", ErrCached)
	r.start()
	r.wantCount("rename log-0/"+segmentName(1), 1)
	r.checkPowerFailures()
}

func TestReplayMarksCachedLogWhoseSyncHadFailed(t *testing.T) {
	for _, failure := range []error{nil, syscall.EIO} {
		t.Run(fmt.Sprint(failure), func(t *testing.T) {
			r := startedRig(t, MinCommitLogBytes, 1)
			l := r.logs[0]
			l.SetOwner(Owner{Replica: 1, Cached: true})
			r.sync(l, nil)
			r.settle()
			r.commit(l, 700)
			r.append(l, 3000)
			l.SyncLater(nil)
			if failure != nil {
				r.failOn("sync log-0/", failure)
				r.rest()
			}
			r.kill()
			r.failOn("write log-0/", errDead) // the next start can't see the loss any more
			r.wantResult("the start that is killed", new(r.tryStart()), errDead)
			r.fault = nil
			r.start()
			if got, want := l.Owner(), (Owner{Replica: 1, Cached: true, Forgot: failure != nil}); got != want {
				t.Errorf("got the owner %+v, want %+v", got, want)
			}
		})
	}
}

func TestFailedReplayKeepsTheCommitLog(t *testing.T) {
	for op, failure := range map[string]error{"write log-0/": syscall.ENOSPC, "sync log-0/": syscall.EIO} {
		t.Run(op, func(t *testing.T) {
			r := crashedRig(t, false)
			r.failOn(op, failure)
			r.wantResult("the start", new(r.tryStart()), failure)
			r.fault = nil
			r.start()
			r.checkPowerFailures()
		})
	}
}

func (r *rig) wantFormat(when, format, magic string) {
	r.t.Helper()
	gotFormat, gotMagic := string(r.read(formatFile)), string(r.read(journalFile)[:len(magic)])
	if gotFormat != format || gotMagic != magic {
		r.t.Errorf("%s: got %q and %q, want %q and %q", when, gotFormat, gotMagic, format, magic)
	}
}

func TestFormatIs3OnlyWhileTheCommitLogIsNeeded(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	for range 2 {
		r.commit(r.logs[0], 700)
		r.cutPower()
		r.wantFormat("after a power failure", commitLogFormatText, commitLogJournalMagic)
		r.start()
		r.stop()
		r.cutPower()
		r.wantFormat("after a clean stop", formatText, journalMagic)
		for rest := r.read(journalFile)[len(journalMagic):]; len(rest) > 0; {
			kind, _, after, err := nextRecord(rest)
			if rest = after; err != nil || kind == recordCommitMark || kind == recordGeneration {
				t.Fatalf("got a record of kind %d, %v after a clean stop; want only those of format 2", kind, err)
			}
		}
		r.start()
		for range 2 { // the first append syncs its file, and the second makes the commit log grow
			r.write(r.logs[0], 100)
			r.settle()
		}
	}
}

func TestStoreStartsWithoutCommitLogOnAFullDisk(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 1)
	r.stop()
	r.ops = nil
	r.failOn("write "+formatFile, syscall.ENOSPC)
	r.start()
	for range 3 {
		result := r.write(r.logs[0], 100)
		r.settle()
		r.wantResult("an append", result, nil)
	}
	r.wantCount("commit", 0)
	r.wantFormat("on a full disk", formatText, journalMagic)
	r.checkPowerFailures()
}

func TestCommitLogTakesSpaceOnlyAsItIsUsed(t *testing.T) {
	r := newRig(t, 1, 0)
	r.start()
	if got := len(r.read(commitLogFile)); got != 0 {
		t.Errorf("the commit log of an empty store has %d bytes, want 0", got)
	}
	l := r.addLog("log-0")
	r.open(l)
	for range 8 { // less than eraseTicks in all
		r.write(l, 100)
		r.rest()
	}
	if got := len(r.read(commitLogFile)); got != MinCommitLogBytes {
		t.Errorf("the commit log of a quiet store has %d bytes, want %d", got, MinCommitLogBytes)
	}
}

func TestCommitLogIsReplayedBeforeItsLimitIsLowered(t *testing.T) {
	for _, limit := range []int64{MinCommitLogBytes, -1} {
		t.Run(fmt.Sprint(limit), func(t *testing.T) {
			r := startedRig(t, 4*MinCommitLogBytes, 1)
			for range 24 {
				r.commit(r.logs[0], 700)
			}
			r.run(tickEvent)
			r.settle()
			r.cutPower()
			r.limit, r.crashEvery = limit, 1
			r.must(r.tryStart())
			if limit > 0 { // the kernel may store the new length at any time
				r.must(r.disk.Sync(r.store.syncer.commitLog.file))
			}
			r.checkPowerFailures()
			info, err := os.Stat(r.path(commitLogFile))
			if limit < 0 {
				r.wantResult("looking for the commit log", &err, os.ErrNotExist)
				r.wantFormat("without a commit log", formatText, journalMagic)
			} else if r.must(err); info.Size() != limit {
				t.Errorf("got a commit log of %d bytes, want %d", info.Size(), limit)
			}
		})
	}
}
