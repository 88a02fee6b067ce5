package sim

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// instanceAction is what a fault does to its victim.
type instanceAction string

const (
	killInstance       instanceAction = "is killed"
	stopInstance       instanceAction = "is told to stop"
	pauseInstance      instanceAction = "is paused"
	disconnectInstance instanceAction = "is disconnected"
	joinInstance       instanceAction = "is joined by another instance"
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
}

const streamInstanceFaults = streamScenario + 1

// drawInstanceFaults returns one fault of each action. Any four consecutive seeds have each action at each moment.
func drawInstanceFaults(seed uint64) (faults []instanceFault) {
	r := stream(seed, streamInstanceFaults)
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

func drawDuration(r *rand.Rand, shortest, longest time.Duration) time.Duration {
	return shortest + time.Duration(r.Uint64N(uint64(longest-shortest)+1))
}

// inject waits for a fault's moment, strikes, and starts the recovery.
func (x *trial) inject(f instanceFault) {
	x.mu.Lock()
	x.reached++
	x.mu.Unlock()
	i, when := x.awaitMoment(f)
	if i == nil {
		return
	}
	if f.action != pauseInstance {
		defer x.scenario.inTurn(i.machine.resume) // the trap has paused it
	}
	x.noteFault(fmt.Sprintf("%s %s %s", i.name, f.action, when))
	var heal func()
	switch f.action {
	case joinInstance:
		x.release(i)
		x.scaleOut(f)
		return
	case killInstance:
		i.Kill()
		heal = func() { x.restart(i) }
	case stopInstance:
		i.inject(string(stopInstance), i.stop)
		heal = func() { i.awaitStop(); x.restart(i) }
	case pauseInstance:
		x.records.addZombie(i.name)
		i.Pause()
		heal = func() { i.Resume(); x.release(i) }
	case disconnectInstance:
		x.records.addZombie(i.name)
		i.Disconnect()
		heal = func() { i.Reconnect(); x.release(i) }
	}
	x.recoveries.Go(func() {
		if f.expires {
			x.await(x.app.ProgressTimeout, func() bool { return len(x.scenario.timeline.ownedBy(i.name)) == 0 })
			x.publishBacklog()
		}
		time.Sleep(f.lasts)
		heal()
	})
}

// scaleOut runs one more instance for a while, so that partitions move away, are worked on, and return.
func (x *trial) scaleOut(f instanceFault) *Instance {
	i := x.addInstance()
	x.recoveries.Go(func() {
		x.await(momentTimeout, func() bool { return len(x.scenario.timeline.ownedBy(i.name)) > 0 })
		x.publishBacklog()
		time.Sleep(slowWrite + f.lasts)
		if x.take(i) {
			_ = i.Stop() // a process may exit with an error, as long as no record suffers
		}
	})
	return i
}

func (x *trial) noteFault(text string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.struck = append(x.struck, timelineEvent{at: time.Since(epoch), text: text})
}
