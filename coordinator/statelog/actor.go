package statelog

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

const (
	// readBytes is the number of bytes of the log that one step replays.
	readBytes = 1 << 20
	// batchBytes is the approximate maximum size of a batch of records.
	batchBytes = 512 << 10
	// recheckDelay is the delay before the actor checks the log again if it could not leave a waiter there, or if an
	// append was refused.
	recheckDelay = 50 * time.Millisecond
)

// phase is the state of a coordinator.
type phase int

const (
	inactive phase = iota // this node doesn't lead the partition
	loading               // the log is being replayed
	serving
)

// actor connects a core to its surroundings: it passes messages in, and carries out the effects.
type actor struct {
	Options
	cores Cores
	self  msg.Target
	log   msg.Partition // the replica as last found, or nil if it never was
	phase phase
	epoch int32 // the leader epoch; not valid while inactive
	core  Core
	image *metadata.Image // the image that the core has

	// next is the offset to replay from, end the offset to stop at.
	next, end  int64
	loadStart  time.Time
	loaded     int // number of records that were replayed
	unreadable int // number of those that could not be read
	// loads is the number of times that the log was loaded. It identifies the core.
	loads int
	// notBefore is the earliest time at which a log that could not be read is loaded again.
	notBefore time.Time

	// waiting collects the effects that follow those in flight. inFlight is the round that is being appended, or nil.
	waiting  round
	inFlight *round
	reposter msg.Reposter

	waiter *msg.Alarm // the waiter at the log, or nil
	// waitedEpoch is the epoch whose end waiter or the previous one waited for. A failed log wakes its waiters at once,
	// so a waiter for the same epoch is left again only after recheckDelay, when mayWaitAgain is set.
	waitedEpoch  int32
	mayWaitAgain bool
	timer        clock.Timer
	timerAt      time.Time // when timer expires, or zero

	limited *loglimit.Limiter
}

// round is a set of effects whose records are appended together.
type round struct {
	Effects
	append *msg.Append
	// accepted is set once the log has accepted the append.
	accepted bool
}

// notice is a message that the actor sends to itself.
type notice int

const (
	logChanged      notice = iota // the log woke the actor
	moreToLoad                    // there is more of the log to replay
	deadlineReached               // a deadline has passed
	recheckLog                    // recheckDelay has passed: check the log again
	retryAppend                   // the log's mailbox was full: offer the append again
)

func (notice) Bytes() int { return 0 }

// appendResult passes the result of an Append from the log's actor to this one.
type appendResult struct{ append *msg.Append }

func (appendResult) Bytes() int { return 0 }

// result is the result of a message that the core of a load has sent.
type result struct {
	message msg.Message
	load    int
}

func (result) Bytes() int { return 0 }

// results passes the results of a core's messages to the actor.
type results struct {
	to   msg.Target
	load int
}

// Post implements msg.Target.
func (r results) Post(m msg.Message) error { return r.to.Post(result{m, r.load}) }

// Appended implements msg.AppendSink.
func (a *actor) Appended(p *msg.Append) {
	// Post fails if the actor has stopped. It has answered its requests then, so the result isn't needed.
	_ = a.self.Post(appendResult{p})
}

// Started implements actors.Actor.
func (a *actor) Started(c *actors.Context) error {
	a.self, a.cores, a.limited = c.Self(), a.Cores(a.ID.Partition, c.Now()), loglimit.New(*c.Log(), c.Clock())
	return a.self.Post(logChanged)
}

// Receive implements actors.Actor.
func (a *actor) Receive(c *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case notice:
		a.handleNotice(c, m)
	case appendResult:
		a.finishAppend(c, m.append)
	case result:
		if core, receives := a.core.(Receiver); receives && a.phase == serving && m.load == a.loads {
			a.observe()
			core.Receive(m.message, c.Now())
		}
	case Request:
		a.handleRequest(c, m)
	default:
		a.notify(c, m)
	}
}

// notify passes on a message that is neither a request nor a result.
func (a *actor) notify(c *actors.Context, m msg.Message) {
	var core Core
	if a.phase == serving {
		core = a.core
	}
	if !a.cores.Notify(m, core) {
		c.Log().Error().Type("message", m).Msgf("the coordinator of %s does not know this message", a.States)
	}
}

func (a *actor) handleNotice(c *actors.Context, n notice) {
	switch n {
	case moreToLoad:
		if a.phase == loading {
			a.loadNext(c)
		}
	case deadlineReached:
		a.timerAt = time.Time{}
		if a.phase == serving {
			a.observe()
			a.core.Tick(c.Now())
		}
	case retryAppend:
		if a.inFlight != nil && !a.inFlight.accepted {
			a.postAppend(c)
		}
	default:
		a.mayWaitAgain = a.mayWaitAgain || n == recheckLog
		a.followLeader(c)
	}
}

// handleRequest passes a request to the core, or refuses it if this node isn't the coordinator.
func (a *actor) handleRequest(c *actors.Context, q Request) {
	state := a.state()
	if (a.phase == inactive) == a.leads(state) {
		a.followLeader(c)
		state = a.state()
	}
	switch {
	case !a.leads(state), state.Expired(c.Now()):
		// After the lease has expired, another replica may lead. That is not certain, so the state is kept.
		q.Answer(msg.Errorf(kerr.NotCoordinator, "node %d does not lead partition %d of %s: look up %s", a.Node,
			a.ID.Partition, a.Topic, a.Coordinator))
	case a.phase != serving:
		q.Answer(msg.Errorf(kerr.CoordinatorLoadInProgress, "partition %d of %s is being read: try again", a.ID.Partition,
			a.Topic))
	default:
		if a.Admit != nil {
			if err := a.Admit(a.ID, q); err != nil {
				q.Answer(a.coordinatorError(err))
				return
			}
		}
		a.observe()
		a.core.Handle(q, c.Now())
	}
}

// observe gives the core the current image.
func (a *actor) observe() {
	if image := a.Image(); image != a.image {
		a.image = image
		a.core.Observe(image)
	}
}

// Idle implements actors.Actor. The changes of all requests that have arrived are appended together.
func (a *actor) Idle(c *actors.Context) {
	if a.phase == serving {
		a.appendCollected(c)
	}
	if a.phase == serving {
		a.setTimer(c)
	}
}

// Stopped implements actors.Actor.
func (a *actor) Stopped(*actors.Context) {
	if a.waiter != nil {
		a.waiter.PutOff()
	}
	a.stopCoordinating(msg.Errorf(kerr.NotCoordinator,
		"the coordinator of partition %d of %s on node %d stops here: look up %s", a.ID.Partition, a.Topic, a.Node, a.Coordinator))
}

// setTimer schedules a message for the core's next deadline.
func (a *actor) setTimer(c *actors.Context) {
	at := a.core.NextDeadline()
	if !a.timerAt.IsZero() && !at.Before(a.timerAt) {
		return
	}
	if a.timer != nil {
		a.timer.Stop()
	}
	a.timerAt = at
	a.timer = c.After(max(at.Sub(c.Now()), 0), deadlineReached)
}
