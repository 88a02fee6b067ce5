package controller

import (
	"errors"
	"fmt"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/invariants"
	"github.com/troupe/troupe/wal/record"
)

// Name is the controller's address on each node.
const Name = msg.ControllerName

const (
	// readBytes is the number of bytes of the log that one step applies.
	readBytes = 1 << 20
	// recheckDelay is the delay before the actor checks the log again when the log has no leader or has failed, or when
	// requests are waiting. Waiters at the log normally wake the actor, but they miss a change that happens between a
	// check and the arrival of the Wait.
	recheckDelay = 20 * time.Millisecond
)

// Spec describes the controller actor. It follows the metadata log and applies it. On the node that leads the log, it
// also answers the requests in actors/msg/controller.go.
func Spec(o Options) actors.Spec {
	// The last image passed to the node survives a panic of the actor, since committed changes stay committed.
	published := metadata.Empty()
	return actors.Spec{Name: Name, New: func() actors.Actor { return newActor(o, &published) }, Standby: func(error) actors.Actor {
		// The node must go on applying the metadata, or it would keep access that was withdrawn.
		a := newActor(o, &published)
		a.core.standby = true
		return a
	}}
}

// actor connects a core to its surroundings: it passes messages in, and carries out the effects on the log, the node
// and the sessions.
type actor struct {
	Options
	core      *core
	published **metadata.Image
	self      msg.Target
	limited   *loglimit.Limiter

	proposed       *msg.Append // in flight, or nil
	waiter         *msg.Alarm  // the waiter at the log, or nil
	lastWait       msg.Wait    // what waiter waits for, or what the previous one waited for
	mayWaitAgain   bool        // recheckDelay has passed since lastWait was set, or nothing was waited for before
	readQueued     bool        // a message to read more of the log is in the mailbox
	checkScheduled bool        // a delayed check of the log is scheduled
	member         member
	wasLeader      bool // whether this node led at the last check
}

func newActor(o Options, published **metadata.Image) *actor {
	return &actor{Options: o, published: published, mayWaitAgain: true, member: member{requestedFrom: msg.NoNode}, core: &core{
		node: o.Node, founding: o.Founding, settings: o.Settings.withDefaults(), static: o.Static, random: o.Random, health: o.Health,
		memory: o.Memory, leadership: o.Leadership, image: *published, leader: msg.NoNode, answers: answers{after: (*published).Offset()},
		access: o.Access, addresses: o.Addresses,
	}}
}

// checkLog makes the actor check the log.
type checkLog int

const (
	logChanged  checkLog = iota // the log woke the actor
	moreToRead                  // there is more to read
	delayPassed                 // recheckDelay has passed
)

func (checkLog) Bytes() int { return 0 }

// appendResult passes the result of an Append from the log's actor to this one.
type appendResult struct{ append *msg.Append }

func (appendResult) Bytes() int { return 0 }

// Appended implements msg.AppendSink.
func (a *actor) Appended(p *msg.Append) {
	// Post fails if the actor has stopped. It has answered its requests then, so the result isn't needed.
	_ = a.self.Post(appendResult{p})
}

// Started implements actors.Actor.
func (a *actor) Started(c *actors.Context) error {
	if a.Founding.ClusterID == "" {
		return errors.New("starting the controller: no cluster id to found a cluster with")
	}
	a.self, a.limited = c.Self(), loglimit.New(*c.Log(), c.Clock())
	a.handOver()
	c.After(a.core.settings.HeartbeatInterval, heartbeatDue{})
	return a.self.Post(logChanged)
}

// Receive implements actors.Actor.
func (a *actor) Receive(c *actors.Context, m msg.Message) {
	a.core.now = c.Now()
	switch m := m.(type) {
	case heartbeatDue:
		a.sendHeartbeat(c)
		a.handOver()
	case registerResult:
		a.finishRegistration(c, m.err)
	case heartbeatResult:
		a.finishHeartbeat(c, m)
	case stopResult:
		m.request.Answer(m.err)
	case checkLog:
		a.readQueued = a.readQueued && m != moreToRead
		a.checkScheduled = a.checkScheduled && m != delayPassed
		a.mayWaitAgain = a.mayWaitAgain || m == delayPassed
	case appendResult:
		if m.append != a.proposed {
			return // from before a restart of the actor
		}
		a.proposed = nil
		a.core.appended(m.append.Base, unfinishedAppendError(m.append.Err))
	case *job:
		a.core.finishJob(m)
	case Revisit:
		if t, there := (*a.published).TopicByID(msg.TopicID(m)); there && a.Applied != nil {
			a.Applied(*a.published, metadata.Changes{Moved: []*metadata.Topic{t}})
		}
		return
	case *msg.StopNode:
		a.core.observe(a.Log.View().State())
		a.stopNode(m)
		a.applyEffects(c)
		return
	case *msg.DescribeQuorum:
		a.describeQuorum(m)
	case request:
		a.core.observe(a.Log.View().State())
		a.core.enqueue(m)
		a.applyEffects(c)
		return
	}
	a.followLog(c)
}

// Idle implements actors.Actor. All requests that have arrived are decided as one round.
func (a *actor) Idle(c *actors.Context) {
	view := a.Log.View()
	a.core.now = c.Now()
	a.core.observe(view.State())
	if a.core.leads {
		a.core.voters.group = view.Members()
	}
	a.core.decide()
	a.register(c)
	a.applyEffects(c)
	if a.core.needsRecheck() {
		a.checkLater(c)
	}
}

// Stopped implements actors.Actor.
func (a *actor) Stopped(c *actors.Context) {
	if a.waiter != nil {
		a.waiter.PutOff()
	}
	a.core.stop(msg.Errorf(kerr.RequestTimedOut, "the controller of node %d has stopped; whether the change was made is unknown",
		a.Node.ID))
	for _, answer := range a.core.takeEffects().answers {
		answer.request.AnswerAt((*a.published).Offset(), answer.err)
	}
}

// LogState implements actors.StateLogger.
func (a *actor) LogState(e *zerolog.Event) { a.core.logState(e) }

// handOver has a standby give up the leadership of the log. It is repeated with every heartbeat.
func (a *actor) handOver() {
	if a.core.standby && a.Log.View().State().Role == msg.Leader {
		_ = a.Log.Post(&msg.Transfer{To: msg.NoNode, Completion: msg.Completion{Done: func(error) {}}})
	}
}

// followLog applies new batches from the log, or leaves a waiter if there are none.
func (a *actor) followLog(c *actors.Context) {
	view := a.Log.View()
	state := view.State()
	a.core.observe(state)
	if a.wasLeader != a.core.leads {
		a.wasLeader = a.core.leads
		c.Log().Info().Bool("leads", a.wasLeader).Int32("epoch", state.Epoch).Msg("controller")
	}
	if a.core.nextOffset() < state.HighWatermark {
		err := a.readLog(view)
		if errors.Is(err, kerr.NotLeaderForPartition) {
			// This replica leads, but its lease has expired. Reading resumes when that is resolved.
			a.checkLater(c)
			a.applyEffects(c)
			return
		}
		if err != nil {
			c.Fail(err)
			return
		}
	}
	if a.core.nextOffset() < state.HighWatermark {
		a.checkNow()
	} else {
		a.core.publish()
		a.waitForLog(c, state)
	}
	a.applyEffects(c)
}

// readLog applies the next part of the log.
func (a *actor) readLog(view msg.View) error {
	got, err := view.Read(msg.ReadRequest{Offset: a.core.nextOffset(), MaxBytes: readBytes, AtLeastOne: true})
	if err != nil {
		return fmt.Errorf("reading the cluster's metadata log at offset %d: %w", a.core.nextOffset(), err)
	}
	defer got.Release()
	var batches []record.Batch
	for _, chunk := range got.Chunks {
		for len(chunk) > 0 {
			b, rest, err := record.Next(chunk)
			if err != nil {
				return fmt.Errorf("reading the cluster's metadata log at offset %d: %w", a.core.nextOffset(), err)
			}
			batches, chunk = append(batches, b), rest
		}
	}
	if len(batches) == 0 {
		return fmt.Errorf("reading the cluster's metadata log at offset %d: nothing there, below the high watermark %d",
			a.core.nextOffset(), view.State().HighWatermark)
	}
	err = a.core.apply(batches)
	if invariants.Enabled && err == nil {
		invariants.AtMost(a.core.nextOffset(), view.State().HighWatermark, "only committed metadata records are applied")
	}
	return err
}

// applyEffects carries out the core's effects.
func (a *actor) applyEffects(c *actors.Context) {
	out := a.core.takeEffects()
	if out.applied != nil {
		if a.Applied != nil {
			a.Applied(out.applied, out.changes)
		}
		*a.published = out.applied
	}
	a.confirm()
	for _, answer := range out.answers {
		applied := (*a.published).Offset()
		if q, ok := answer.request.(*msg.Heartbeat); ok && !q.Stopping && !a.knowsAllCommits(c.Now()) {
			applied = 0
		}
		answer.request.AnswerAt(applied, answer.err)
	}
	a.sendUnconfirmed(out)
	for _, m := range out.moves {
		c.Log().Info().Str("topic", m.Topic).Int32("partition", m.Partition).Ints32("from", m.From).Ints32("to", m.To).
			Str("reason", m.Reason).Msg("moving a partition")
	}
	if out.overcommitted != "" {
		c.Log().Warn().Str("cause", out.overcommitted).Msg("accepted replicas that don't fit into memory")
	}
	if out.violation != nil {
		a.limited.Warn("rejected a change of a topic", "", out.violation.Error()).Err(out.violation).Send()
	}
	if out.propose == nil {
		return
	}
	batch := record.Build(out.propose, c.Now())
	a.proposed = &msg.Append{Batches: []record.Batch{batch}, Acks: -1, LeaderEpoch: out.epoch, Sink: a}
	if err := a.Log.Post(a.proposed); err != nil {
		a.proposed = nil
		a.core.appended(-1, controllerError(err))
		a.applyEffects(c)
	}
}

// sendUnconfirmed sends messages whose delivery isn't confirmed. The core repeats them until they take effect.
func (a *actor) sendUnconfirmed(out effects) {
	if out.assign != nil {
		_ = a.Log.Post(&msg.Assign{Members: out.assign})
	}
	if out.job != nil && a.Planner != nil {
		out.job.replyTo = a.self
		_ = a.Planner.Post(out.job)
	}
	if out.deleteBefore > 0 {
		_ = a.Log.Post(&msg.DeleteRecords{Offset: out.deleteBefore, Done: func(int64, error) {}})
	}
	for _, t := range out.transfers {
		q := &msg.Transfer{To: t.to, Completion: msg.Completion{Done: func(error) {}}}
		if t.partition.Topic == msg.MetadataTopicID {
			_ = a.Log.Post(q)
		} else if a.Partition != nil {
			_ = a.Partition(t.leader, t.partition).Post(q)
		}
	}
}

// waitForLog leaves a waiter at the log, unless one is there already. A log that has failed or stopped wakes its
// waiters at once, so the same wait is repeated only after recheckDelay.
func (a *actor) waitForLog(c *actors.Context, s *msg.State) {
	if a.waiter != nil && !a.waiter.Expired() {
		return
	}
	wait := msg.Wait{Offset: a.core.nextOffset(), Epoch: s.Epoch}
	if wait == a.lastWait && !a.mayWaitAgain {
		a.checkLater(c)
		return
	}
	a.lastWait, a.mayWaitAgain = wait, false
	a.waiter = &msg.Alarm{To: a.self, With: logChanged}
	wait.Waiter = a.waiter
	if err := a.Log.Post(&wait); err != nil {
		a.waiter = nil
		a.checkLater(c)
	}
}

func (a *actor) checkNow() {
	if !a.readQueued {
		a.readQueued = true
		_ = a.self.Post(moreToRead)
	}
}

func (a *actor) checkLater(c *actors.Context) {
	if !a.checkScheduled {
		a.checkScheduled = true
		c.After(recheckDelay, delayPassed)
	}
}

// unfinishedAppendError converts the error of an append that the log accepted and did not finish. Clients retry
// NOT_CONTROLLER on another node, so it is returned only if the change was certainly not made.
func unfinishedAppendError(err error) error {
	if errors.Is(err, msg.ErrStopped) || errors.Is(err, kerr.NotLeaderForPartition) {
		return msg.Errorf(kerr.RequestTimedOut, "appending to the metadata log: %v: whether the change was made is unknown", err)
	}
	return controllerError(err)
}

// controllerError converts the log's "not the leader" errors to NOT_CONTROLLER.
func controllerError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, msg.ErrMailboxFull):
		return msg.Errorf(kerr.ThrottlingQuotaExceeded, "appending to the metadata log: %v: nothing was changed, try again", err)
	case errors.Is(err, msg.ErrStopped), errors.Is(err, kerr.NotLeaderForPartition), errors.Is(err, kerr.FencedLeaderEpoch),
		errors.Is(err, kerr.UnknownLeaderEpoch):
		return msg.Errorf(kerr.NotController, "appending to the metadata log: %v: ask the cluster's metadata for the controller", err)
	}
	return err
}
