package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe/troupe/test/brokersim"
)

// instanceAction is what a fault does to its victim.
type instanceAction string

const (
	killInstance       instanceAction = "is killed"
	stopInstance       instanceAction = "is told to stop"
	pauseInstance      instanceAction = "is paused"
	disconnectInstance instanceAction = "is disconnected"
	joinInstance       instanceAction = "is joined by another instance"
	failWrite          instanceAction = "has a write that fails"
	// largeBacklog has no victim and no moment, like an outage. Such a fault overlaps no other.
	largeBacklog instanceAction = "has a large backlog"
)

// instanceFault is a fault of Search. It names a moment instead of a time and an instance, so that it keeps its meaning when other
// faults are removed, or when the application's goroutines interleave differently.
type instanceFault struct {
	number int // among the faults of its seed, from 1
	action instanceAction
	moment moment
	// skip is how many records pass first, and selects the victim in a backlog. delay follows the start of a backlog or a revocation.
	skip  int
	delay time.Duration
	// slow makes the write of beforeProcessing take long.
	slow bool
	// lasts is the time until the victim recovers or is replaced. With expires, it begins when the victim has lost its partitions.
	lasts   time.Duration
	expires bool
	// overlaps lets the next fault begin while this one lasts.
	overlaps bool
	// leaves makes the rebalance in an outage that of an instance which stops, instead of one which joins.
	leaves bool
}

const (
	streamInstanceFaults = streamScenario + 1
	streamWriteFaults    = streamScenario + 2
	streamLookups        = streamScenario + 3
)

// drawFaults returns the faults of the trial's seed, in the order in which they strike.
func (x *trial) drawFaults() []instanceFault {
	faults := drawInstanceFaults(x.seed)
	faults = append(drawWriteFaults(x.seed, len(faults)+1, x.app.ExactlyOnce), faults...)
	if !x.lenient {
		faults = append(faults, instanceFault{number: len(faults) + 1, action: largeBacklog})
	}
	if !x.noOutages {
		faults = append(faults, drawOutages(x.seed, len(faults)+1)...)
	}
	return faults
}

// drawInstanceFaults returns one fault of each action. Any four consecutive seeds have each action at each moment.
func drawInstanceFaults(seed uint64) (faults []instanceFault) {
	r := brokersim.Stream(seed, streamInstanceFaults)
	actions := []instanceAction{killInstance, stopInstance, pauseInstance, disconnectInstance, joinInstance}
	moments := []moment{inBacklog, beforeProcessing, afterProcessing, duringRevocation}
	for n, a := range r.Perm(len(actions)) {
		f := instanceFault{
			number: n + 1, action: actions[a], moment: moments[(seed+uint64(a))%uint64(len(moments))],
			skip: r.IntN(backlogRecords / 3), delay: drawDuration(r, 0, time.Second), slow: r.IntN(4) > 0,
			lasts: drawDuration(r, 500*time.Millisecond, 4*time.Second), expires: r.IntN(3) > 0, overlaps: r.IntN(3) == 0,
		}
		if f.moment == duringRevocation {
			f.delay /= []time.Duration{5, 50, 500}[r.IntN(3)] // it takes as long as a write, or only as a commit
		}
		faults = append(faults, f)
	}
	return faults
}

// drawWriteFaults returns faults in slow and failing writes, which are numbered from first on. They find the most, so they strike first.
func drawWriteFaults(seed uint64, first int, seekDuplicates bool) []instanceFault {
	faults := []instanceFault{
		{action: killInstance, moment: beforeProcessing, slow: true},
		{action: stopInstance, moment: beforeProcessing, slow: true},
		{action: failWrite, moment: beforeProcessing},
		{action: pauseInstance, moment: beforeProcessing, slow: true, expires: true, lasts: 2 * time.Second},
	}
	if seekDuplicates {
		faults = slices.Insert(faults, 0, instanceFault{action: killInstance, moment: afterProcessing})
	}
	r := brokersim.Stream(seed, streamWriteFaults)
	for n := range faults {
		faults[n].number, faults[n].skip = first+n, r.IntN(backlogRecords/3)
	}
	return faults
}

func drawDuration(r *rand.Rand, shortest, longest time.Duration) time.Duration {
	return shortest + time.Duration(r.Uint64N(uint64(longest-shortest)+1))
}

// inject waits for a fault's moment, strikes, and starts the recovery.
func (x *trial) inject(f instanceFault) {
	if x.app.NoFailedWrites && (f.action == failWrite || f.action == storeFails) || !x.stage.canInject(f.action) {
		if f.action.hitsStore() {
			x.stage.announce(fmt.Sprintf("skipping the outage in which %s: the search can't do that to these writes", f.action))
		}
		x.missed.Store(true)
		return
	}
	x.mu.Lock()
	x.reached = append(x.reached, f)
	x.mu.Unlock()
	if f.action == largeBacklog {
		x.injectLargeBacklog()
		return
	}
	if slices.Contains(outageActions, f.action) {
		x.injectOutage(f)
		return
	}
	i, when := x.awaitMoment(f)
	if i == nil || when == arbitraryMoment {
		x.missed.Store(true)
	}
	if i == nil {
		return
	}
	if f.action != pauseInstance {
		defer i.thaw()
	}
	if !i.isKilled() { // as it may be during a slow write
		x.noteFault(fmt.Sprintf("%s %s %s", i.label(), f.action, when))
	}
	var heal func()
	switch f.action {
	case failWrite:
		x.release(i)
		return
	case joinInstance:
		x.release(i)
		x.scaleOut(f)
		return
	case killInstance:
		i.Kill()
		heal = func() { x.restart(i) }
	case stopInstance:
		i.beginStop()
		heal = func() { i.awaitStop(); x.restart(i) }
	case pauseInstance:
		x.records.addZombie(i.label())
		x.timeline.sawAbsence(i.label(), f.action)
		i.Pause()
		heal = func() { i.Resume(); x.release(i) }
	case disconnectInstance:
		x.records.addZombie(i.label())
		x.timeline.sawAbsence(i.label(), f.action)
		i.Disconnect()
		heal = func() { i.Reconnect(); x.release(i) }
	}
	x.recoveries.Go(func() {
		if f.expires {
			i.expireSession()
			x.await(x.app.ProgressTimeout, func() bool { return len(x.timeline.ownedBy(i.label())) == 0 })
			x.publishBacklog()
		}
		time.Sleep(f.lasts)
		heal()
	})
}

// scaleOut runs one more instance for a while, so that partitions move away, are worked on, and return.
func (x *trial) scaleOut(f instanceFault) appInstance {
	x.stage.prepareJoin()
	i := x.addInstance()
	x.recoveries.Go(func() {
		x.stage.awaitStarts()
		x.await(momentTimeout, func() bool { return len(x.timeline.ownedBy(i.label())) > 0 })
		x.publishBacklog()
		time.Sleep(slowWrite + f.lasts)
		if x.take(i) {
			i.beginStop()
			i.awaitStop() // a process may exit with an error, as long as no record suffers
		}
	})
	return i
}

func (x *trial) noteFault(text string) {
	x.stage.announce(text)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.struck = append(x.struck, timelineEvent{at: x.timeline.now(), text: text})
}

func (x *trial) hasInjected() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return len(x.reached) > 0
}
