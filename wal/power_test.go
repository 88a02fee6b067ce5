package wal

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
)

//troupe:norace
func TestAcknowledgedWritesSurvivePowerFailures(t *testing.T) {
	t.Parallel()
	seeds := long.Size(1, 5)
	if n, err := strconv.Atoi(os.Getenv("TROUPE_POWER_SEEDS")); err == nil {
		seeds = n
	}
	var total Stats
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &powerWorkload{rig: newRig(t, seed, MinCommitLogBytes<<(seed%3))}
			w.disk.syncsAll = seed%4 == 3
			if w.crashEvery = 8; seed%8 == 0 && seeds > 1 {
				w.crashEvery = 1
			}
			w.runSteps(min(150*w.crashEvery, 500))
			total.Add(w.total)
		})
	}
	t.Logf("%d writes of the commit log, %d fallbacks, %d checkpoints", total.CommitWrites, total.CommitFallbacks, total.Checkpoints)
}

// powerWorkload does random things to the logs of a rig.
type powerWorkload struct {
	*rig
	total Stats
}

func (w *powerWorkload) runSteps(steps int) {
	for i := range 3 {
		w.addLog(fmt.Sprint("log-", i))
	}
	w.doing = "in the first start"
	w.start()
	type action struct {
		name   string
		weight int
		do     func(*rigLog)
	}
	var actions []action
	for _, a := range []action{
		{"small appends", 130, w.writeSmall}, {"events", 70, w.runEvents}, {"a large append", 2, w.writeLarge},
		{"an append without a request", 6, func(l *rigLog) { w.append(l, w.rng.IntN(900)) }},
		{"SyncLater", 5, w.syncLater}, {"a vote", 6, func(l *rigLog) { w.sync(l, w.vote(l)) }},
		{"a request without appends", 4, func(l *rigLog) { w.sync(l, nil) }},
		{"Roll", 5, func(l *rigLog) { w.must(l.Roll()) }}, {"TruncateBack", 4, w.truncateSome}, {"DropHead", 3, w.dropHead},
		{"Close", 3, w.close}, {"CloseIdle", 2, w.closeIdle}, {"CloseFiles", 2, func(l *rigLog) { l.CloseFiles() }},
		{"Remove", 3, w.remove}, {"Install", 2, w.install}, {"Fork", 2, w.fork}, {"CopyTo", 1, w.moveAndReturn},
		{"a full disk", 2, w.fillDisk}, {"a restart", 4, w.restart},
	} {
		actions = append(actions, slices.Repeat([]action{a}, a.weight)...)
	}
	for step := range steps {
		l, a := w.anyLog(), actions[w.rng.IntN(len(actions))]
		if w.doing = fmt.Sprintf("in step %d (%s, %s)", step, a.name, l.name); l.Log == nil {
			w.open(l)
		}
		l.AllowBuffering(step%16 != 0)
		a.do(l)
		w.must(w.fatal)
		w.mayCrash("its end")
		w.checkFailures()
	}
	w.doing = "at the end"
	w.rest()
	for _, l := range w.logs {
		if l.responses != l.requests {
			w.t.Errorf("%s got %d responses to %d requests", l.name, l.responses, l.requests)
		}
	}
	w.total.Add(w.store.Stats())
	w.stop()
	w.checkPowerFailures()
}

func (w *powerWorkload) anyLog() *rigLog { return w.logs[w.rng.IntN(len(w.logs))] }

func (w *powerWorkload) writeSmall(l *rigLog) {
	for range 1 + w.rng.IntN(2) {
		w.append(l, w.rng.IntN([]int{100, 100, 1500, 7000}[w.rng.IntN(4)]))
	}
	if w.sync(l, nil); w.rng.IntN(3) > 0 {
		w.run(commitEvent)
	}
}

func (w *powerWorkload) writeLarge(l *rigLog) { w.write(l, maxCommittedAppend/(1+3*w.rng.IntN(2))) }

func (w *powerWorkload) runEvents(*rigLog) {
	kinds := []time.Duration{commitEvent, syncEvent, syncEvent, syncEvent, syncEvent, pauseEvent, pauseEvent, tickEvent}
	for range 1 + w.rng.IntN(4) {
		w.run(kinds[w.rng.IntN(len(kinds))])
		w.mayCrash("after an event")
	}
}

func (w *powerWorkload) syncLater(l *rigLog) {
	var hs *HardState
	if w.append(l, w.rng.IntN(900)); w.rng.IntN(2) == 0 {
		hs = w.vote(l)
	}
	l.SyncLater(hs)
}

func (w *powerWorkload) truncateSome(l *rigLog) {
	if floor := max(l.first-1, l.committed); floor < l.last() {
		w.truncate(l, l.last()-1-w.rng.Uint64N(min(l.last()-floor, 8)))
	}
}

func (w *powerWorkload) dropHead(l *rigLog) {
	l.drops = l.last() + 1
	first, err := l.DropHead(w.rng.Int64N(l.NextOffset() + 1))
	w.must(err)
	l.first, l.drops = first, first
}

// syncNow makes a log durable, and leaves a checkpoint unfinished.
func (w *powerWorkload) syncNow(l *rigLog) {
	result := w.sync(l, nil)
	for *result == errNoResponse && w.run(commitEvent, syncEvent) {
	}
	w.must(*result)
}

func (w *powerWorkload) closeIdle(l *rigLog) {
	w.syncNow(l)
	w.must(l.CloseIdle(&ClosedLog{End: l.NextOffset()}))
	l.Log = nil
}

// otherLog returns another log that is open and has entries, or nil.
func (w *powerWorkload) otherLog(l *rigLog) *rigLog {
	if from := w.anyLog(); from != l && from.Log != nil && from.last() >= from.first {
		return from
	}
	return nil
}

func (w *powerWorkload) install(l *rigLog) {
	if from := w.otherLog(l); from != nil {
		w.installFrom(l, from)
	}
}

// installFrom replaces a log with the entries of another one.
func (r *rig) installFrom(l, from *rigLog) {
	o, err := from.Offer(from.last(), nil)
	r.must(err)
	defer o.Close()
	in, err := r.store.Receive(l.name, o.Manifest)
	r.must(err)
	defer in.Close()
	r.must(errors.Join(transfer(o, in, everything, everything), in.Seal()))
	hs := HardState{Term: 1, Commit: from.last()}
	r.replace(l, logPromise{slices.Clip(from.frames), from.last(), from.first, from.first, []HardState{hs}},
		func() error { return r.store.Install(l.name, o.Manifest, hs) })
}

func (w *powerWorkload) fork(l *rigLog) {
	from := w.otherLog(l)
	if from == nil {
		return
	}
	w.remove(l)
	w.must(from.Roll())
	w.syncNow(from)
	last := from.last()
	from.committed = last
	o, err := from.Offer(last, nil)
	w.must(err)
	defer o.Close()
	w.replace(l, logPromise{slices.Clip(from.frames), last, last + 1, last + 1, []HardState{{Term: 1, Commit: last}}}, func() error {
		_, _, err := w.store.Fork(l.name, o, forkPlan(from.NextOffset()))
		return err
	})
}

// moveAndReturn moves a log to another store, changes it there, and moves it back.
func (w *powerWorkload) moveAndReturn(l *rigLog) {
	w.sync(l, w.vote(l)) // the journal must know the log
	other, err := openScratchStore(w.restore(&diskImage{}))
	w.must(err)
	defer other.Abandon()
	away := &rigLog{name: l.name, logPromise: l.logPromise}
	there := w.store.CopyTo(other, l.name)
	w.must(there.Prepare())
	w.close(l)
	w.must(there.Finish())
	w.replace(l, emptyPromise(), there.RemoveOriginal)

	away.Log, err = other.Open(l.name)
	w.must(err)
	away.acked, away.hardStates = away.last(), away.hardStates[len(away.hardStates)-1:]
	w.must(away.check(away.Log))
	w.append(away, 300)
	w.close(away)

	back := other.CopyTo(w.store, l.name)
	l.undecided = true // the caller decides which copy counts
	w.must(errors.Join(back.Prepare(), back.Finish()))
	away.acked = away.last()
	l.logPromise, l.undecided, l.committed = away.logPromise, false, 0
	w.must(back.RemoveOriginal())
}

// fillDisk has one kind of write fail for a while.
func (w *powerWorkload) fillDisk(l *rigLog) {
	w.failOn([]string{"commit", "commit", "grow", "write journal"}[w.rng.IntN(4)], syscall.ENOSPC)
	for range 4 {
		w.writeSmall(l)
		w.runEvents(l)
	}
	w.fault = nil
	w.drain(commitEvent, syncEvent) // a failed request that has no response yet fails the next ones
	w.now += int64(spaceCheckInterval)
}

// failSync has the next sync of a file or the next direct write fail, and goes on until the store has noticed.
func (w *powerWorkload) failSync(l *rigLog) {
	prefix := []string{"sync log-", "sync log-", "sync journal", "commit"}[w.rng.IntN(4)]
	w.fault = func(op string) error {
		if !strings.HasPrefix(op, prefix) || strings.HasPrefix(op, "sync log-") && !strings.Contains(op, "/") {
			return nil
		}
		w.fault = nil
		return syscall.EIO
	}
	for i := 0; i < 40 && w.fatal == nil; i++ {
		w.writeSmall(l)
		w.runEvents(l)
	}
	w.fault = nil
}

func (w *powerWorkload) restart(l *rigLog) {
	w.total.Add(w.store.Stats())
	switch w.rng.IntN(6) {
	case 0:
		w.stop()
	case 1:
		w.kill()
	case 2, 3:
		w.failSync(l)
		w.kill()
	case 4:
		w.reboot(w.powerFailure("at rest", w.pick))
	default:
		if w.checkFailures(); w.latest != nil { // in the middle of something
			w.reboot(*w.latest)
		}
		w.kill()
	}
	every := w.crashEvery
	w.crashEvery = min(every, 3)
	w.start()
	w.crashEvery = every
}
