package statelog

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/invariants"
	"github.com/troupe/troupe/wal/record"
)

// SizeOf is the approximate size of a record in a batch.
func SizeOf(r record.Record) int { return len(r.Key) + len(r.Value) + 12 }

// appendCollected appends what was collected unless an append is in flight. Effects that follow no append are carried
// out at once.
func (a *actor) appendCollected(c *actors.Context) {
	if core, merges := a.core.(Merger); merges && a.inFlight == nil {
		core.Merge()
	}
	effects := a.core.TakeEffects()
	a.logLimits(effects.Answers)
	a.waiting.add(effects)
	if a.inFlight != nil {
		return
	}
	r := a.waiting
	a.waiting = round{}
	if len(r.Records) == 0 && len(r.Batches) == 0 {
		a.finish(r.Effects)
		return
	}
	r.append = &msg.Append{Batches: batches(r.Effects, c.Now()), Acks: -1, LeaderEpoch: a.epoch, Sink: a}
	a.inFlight = &r
	a.postAppend(c)
}

// limitErrors are the codes with which cores reject requests because of a limit.
var limitErrors = []int16{kerr.PolicyViolation.Code, kerr.GroupMaxSizeReached.Code, kerr.InvalidCommitOffsetSize.Code}

// logLimits logs such requests, since most responses of coordinators have no field for a message that names the limit.
func (a *actor) logLimits(answers []Answer) {
	for _, answer := range answers {
		if code := msg.Code(answer.Err); slices.Contains(limitErrors, code) {
			a.limited.Warn("rejected a request that exceeds a limit", "", kerr.TypedErrorForCode(code).Message).Err(answer.Err).Send()
		}
	}
}

// finish gives the answers and sends the messages of effects that are committed.
func (a *actor) finish(e Effects) {
	for _, answer := range e.Answers {
		answer.Request.Answer(answer.Err)
	}
	for _, m := range e.Sends {
		a.Send(m, results{a.self, a.loads})
	}
}

// batches returns everything that the effects append, in order.
func batches(e Effects, now time.Time) []record.Batch {
	var all []record.Batch
	from := 0
	for _, b := range e.Batches {
		all = append(buildBatches(all, e.Records[from:b.After], now), b.Batch)
		from = b.After
	}
	return buildBatches(all, e.Records[from:], now)
}

// buildBatches groups records into batches of limited size, and adds these to all.
func buildBatches(all []record.Batch, records []record.Record, now time.Time) []record.Batch {
	for from := 0; from < len(records); {
		size, to := 0, from
		for to < len(records) && (to == from || size+SizeOf(records[to]) <= batchBytes) {
			size += SizeOf(records[to])
			to++
		}
		all = append(all, record.Build(records[from:to], now))
		from = to
	}
	return all
}

// postAppend sends the in-flight append to the log. It is retried if the mailbox is full.
func (a *actor) postAppend(c *actors.Context) {
	again, err := a.reposter.Post(a.log, a.inFlight.append)
	switch {
	case again > 0:
		c.After(again, retryAppend)
	case err == nil:
		a.inFlight.accepted = true
	default:
		a.stopCoordinating(a.coordinatorError(err))
		c.After(recheckDelay, recheckLog)
	}
}

// finishAppend carries out the effects that waited for a completed append. If the append failed, it stops coordinating,
// since the core's state is ahead of the log.
func (a *actor) finishAppend(c *actors.Context, p *msg.Append) {
	if a.inFlight == nil || a.inFlight.append != p {
		return // from before the log was last loaded
	}
	if err := p.Err; err != nil {
		a.limited.Warn(a.Change+" could not be appended; "+a.States+" are loaded again", "", err.Error()).Err(err).Send()
		a.stopCoordinating(a.coordinatorError(err))
		c.After(recheckDelay, recheckLog)
		return
	}
	invariants.Check(a.phase == serving && p.LeaderEpoch == a.epoch, "a coordinator answers only for commits of its own epoch")
	if invariants.Enabled {
		invariants.AtLeast(p.Base, a.end, "a coordinator appends behind the records that it has loaded")
	}
	r := a.inFlight
	a.inFlight = nil
	a.finish(r.Effects)
}

// coordinatorError converts an append error to a coordinator error, on which clients retry.
func (a *actor) coordinatorError(err error) error {
	switch {
	case errors.Is(err, msg.ErrStopped), errors.Is(err, kerr.NotLeaderForPartition), errors.Is(err, kerr.FencedLeaderEpoch),
		errors.Is(err, kerr.UnknownLeaderEpoch):
		return msg.Errorf(kerr.NotCoordinator, "appending %s: %v: look up %s", a.Change, err, a.Coordinator)
	case errors.Is(err, kerr.MessageTooLarge):
		return msg.Errorf(kerr.UnknownServerError, "appending %s: %v", a.Change, err)
	}
	return msg.Errorf(kerr.CoordinatorNotAvailable, "appending %s: %v: try again", a.Change, err)
}
