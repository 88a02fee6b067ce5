package sim

import (
	"slices"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// moment is a point in an instance's work at which a fault does the most harm.
type moment string

const (
	inBacklog        moment = "in a backlog"
	beforeProcessing moment = "right before it processes"
	afterProcessing  moment = "right after it has processed"
	duringRevocation moment = "during a revocation"
)

// momentTimeout is how long a fault waits for its moment. Then it strikes anyway.
const momentTimeout = 10 * time.Second

const (
	slowWritesNote  = "has slow writes for a while"
	arbitraryMoment = "at an arbitrary moment"
)

// trap is a fault that waits for an instance to reach its moment.
type trap struct {
	fault  instanceFault
	victim appInstance
	// sprung receives a description of the moment.
	sprung chan string
}

// spring hands the victim to the trial, without waiting. The fault follows before any time passes. Until then the victim is
// frozen, so that a commit which it sends next does not escape.
func (t *trap) spring(when string) {
	t.victim.freeze()
	t.sprung <- when
}

// springAround springs a trap for a write that is held back meanwhile, and returns for how long to hold it. A kill comes at the end of a
// slow write, so that commits may pass it, and any other fault after the time early, so that the partition may move.
func (t *trap) springAround(when string, early time.Duration) (hold time.Duration) {
	const margin = time.Second // in which the fault strikes
	hold = early + margin
	if t.fault.slow {
		when, hold = when+", whose write is slow", slowWrite
		if t.fault.action == killInstance {
			early, hold = slowWrite, slowWrite+margin
		}
	}
	time.AfterFunc(early, func() { t.spring(when) })
	return hold
}

// awaitMoment brings about a fault's moment, and takes the instance that reaches it. It returns nil if there is no healthy one.
func (x *trial) awaitMoment(f instanceFault) (victim appInstance, when string) {
	x.await(x.app.ProgressTimeout, func() bool {
		x.mu.Lock()
		defer x.mu.Unlock()
		return len(x.healthy) > 0
	})
	x.stage.awaitStarts()
	t := &trap{fault: f, sprung: make(chan string, 1)}
	timeout, when := momentTimeout, arbitraryMoment
	switch f.moment {
	case inBacklog:
		timeout, when = f.delay, string(inBacklog)
	case duringRevocation:
		x.noteFault("(" + x.scaleOut(f).label() + " joins for a while, to cause a revocation)")
	}
	x.mu.Lock()
	x.armed = t
	x.mu.Unlock()
	// Publishing may take long, and a sprung trap must not wait for it.
	x.recoveries.Go(x.publishBacklog)
	if f.moment == duringRevocation {
		x.stage.awaitStarts()
	}
	select {
	case when = <-t.sprung:
		return t.victim, when
	case <-time.After(timeout):
	}
	if victim, wasArmed := x.disarm(f.skip); wasArmed {
		if victim != nil && f.action == failWrite { // there was no write
			x.release(victim)
			return nil, ""
		}
		return victim, when
	}
	when = <-t.sprung
	return t.victim, when
}

// disarm removes a trap that no instance has reached, and takes a healthy instance instead, if there is one.
func (x *trial) disarm(choice int) (victim appInstance, wasArmed bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	wasArmed, x.armed = x.armed != nil, nil
	if wasArmed && len(x.healthy) > 0 {
		victim = x.takeAt(choice % len(x.healthy))
	}
	return victim, wasArmed
}

// reach is called when an instance is at a moment with some records. If it returns a trap, the instance is its victim, and the caller
// must spring it.
func (x *trial) reach(m moment, instance string, records int) *trap {
	x.mu.Lock()
	defer x.mu.Unlock()
	t, at := x.armed, slices.IndexFunc(x.healthy, func(i appInstance) bool { return i.label() == instance })
	if t == nil || t.fault.moment != m || at < 0 {
		return nil
	}
	if m != duringRevocation && t.fault.skip >= records {
		t.fault.skip -= records
		return nil
	}
	x.armed, t.victim = nil, x.takeAt(at)
	return t
}

func (x *trial) sawRevocation(instance string) {
	if t := x.reach(duringRevocation, instance, 0); t != nil {
		time.AfterFunc(t.fault.delay, func() { t.spring(string(duringRevocation)) })
	}
}

// sawDelivery notes that an instance has received the offsets from first up to but not including end.
func (x *trial) sawDelivery(instance string, p client.TopicPartition, first, end int64) {
	x.delivered.Store(true)
	x.timeline.addEvent(timelineEvent{
		text: "delivered to " + instance, instance: instance, partitions: []client.TopicPartition{p}, first: first, end: end,
	})
}
