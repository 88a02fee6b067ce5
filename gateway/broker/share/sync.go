package share

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/queue"
)

const (
	// reportEvery is how often the coordinator hears of workers and partitions while nothing changes.
	reportEvery = msg.ShareReportLife / 4
	// A request to the coordinator has at most syncPartitions, and not much more than syncBytes. A response to a load has a state for each.
	syncPartitions, loadPartitions = 1000, 64
	syncBytes                      = 256 << 10
	// firstRetry and lastRetry bound the pause after a failure.
	firstRetry, lastRetry = 20 * time.Millisecond, 500 * time.Millisecond
)

// syncer is what the actor has to do with the coordinator. One load and one save are in flight at a time, so a save has all that has
// changed during the previous one.
type syncer struct {
	unloaded, dirty []*partition
	loading, saving bool
	// confirming is set while confirmConfig waits.
	confirming bool
	sequence   int64
	// reports is set if a save is due even without partitions.
	reports  bool
	reported time.Time
	// Nothing is sent before resume. pause is the last one after a failure.
	resume  time.Time
	pause   time.Duration
	failure error
}

func (s *syncer) isQuiet() bool { return !s.loading && !s.saving && !s.reports && len(s.dirty) == 0 }

func (s *syncer) lastFailure() string {
	if s.failure == nil {
		return ""
	}
	return " (" + s.failure.Error() + ")"
}

// markDirty has a partition included in the next save, which also confirms its ownership.
func (a *actor) markDirty(p *partition) {
	if !p.dirty && p.queue != nil {
		p.dirty, a.sync.dirty = true, append(a.sync.dirty, p)
	}
}

func (a *actor) reportIfDue() {
	if a.now.Sub(a.sync.reported) < reportEvery {
		return
	}
	a.sync.reported, a.sync.reports = a.now, a.sync.reports || a.workers > 0
	for _, p := range a.list {
		a.markDirty(p)
	}
}

func (a *actor) isPaused() bool {
	if a.now.Before(a.sync.resume) {
		a.wake(a.sync.resume)
		return true
	}
	return false
}

// noteOutcome pauses after a failure.
func (a *actor) noteOutcome(err error) {
	s := &a.sync
	if s.failure = err; err == nil {
		s.pause = 0
		return
	}
	s.pause = min(max(2*s.pause, firstRetry), lastRetry)
	s.resume = a.now.Add(s.pause)
}

// passes reports whether an error of the coordinator may go away by itself.
func passes(err error) bool {
	return kerr.IsRetriable(kerr.ErrorForCode(msg.Code(err))) || msg.Code(err) == kerr.UnknownServerError.Code
}

func (a *actor) sendLoads() {
	s := &a.sync
	if s.loading || len(s.unloaded) == 0 || a.isPaused() {
		return
	}
	q := &msg.LoadShares{Group: a.group, Workers: msg.ShareWorkers{Node: a.o.Node, Count: a.workers}}
	var sent, unsure []*partition
	shuffle(s.unloaded, a.now)
	s.unloaded = slices.DeleteFunc(s.unloaded, func(p *partition) bool {
		view := a.viewOf(p)
		if view == nil || len(sent) == loadPartitions || p.handover.awaited || a.leaving[p.id] != nil {
			return view == nil
		}
		start, err := a.firstOffset(p, view)
		searching, unconfirmed := errors.Is(err, msg.ErrNotReadable), errors.Is(err, errUnconfirmed)
		switch {
		case p.stateless && searching:
			a.retrySoon(p)
			return false
		case p.stateless && unconfirmed:
			unsure = append(unsure, p)
			return false
		}
		if err == nil || searching || unconfirmed { // a group that has a state waits neither for object storage nor for the controller
			one := msg.LoadedShare{ID: p.id, Start: start, LogStart: view.State().LogStart, Existing: p.acksOnly || err != nil}
			one.Yielded = new(p.handover.yielded)
			q.Partitions, sent = append(q.Partitions, one), append(sent, p)
		} else if !errors.Is(err, errLater) {
			a.close(p, err)
		}
		return !errors.Is(err, errLater)
	})
	a.confirmConfig(unsure)
	if s.loading = sent != nil; s.loading {
		post, arrivals := a.poster(), a.arrivals
		a.o.Coordinate(a.group, q, func(err error) { post(func(a *actor) { a.loaded(q, sent, arrivals, err) }) })
	}
}

func (a *actor) loaded(q *msg.LoadShares, sent []*partition, arrivals int64, failure error) {
	a.sync.loading = false
	var retried error
	owned, progress := map[msg.NodeID][]*partition{}, false
	for i, p := range sent {
		got, err := &q.Partitions[i], failure
		if err == nil {
			err = got.Err
		}
		view := a.viewOf(p)
		switch {
		case view == nil:
			continue
		case err == nil && got.OwnedBy != nil:
			a.sync.unloaded, owned[*got.OwnedBy] = append(a.sync.unloaded, p), append(owned[*got.OwnedBy], p)
			continue
		case err != nil && (passes(err) || got.Existing && !p.acksOnly):
			a.sync.unloaded = append(a.sync.unloaded, p)
			if p.stateless, p.noGroup = !passes(err), nil; !p.stateless {
				retried = err
			} else if msg.Code(err) == kerr.GroupIDNotFound.Code {
				p.noGroup = err
			}
			continue
		case err != nil && got.Existing:
			err = errLockEnded
		case err == nil:
			s := &got.State
			p.queue, err = queue.New(a.settings(), queue.State{Start: s.Start, Finished: s.Finished, Ranges: s.Ranges,
				Totals: queue.Totals{DeadLettered: s.DeadLettered, Dropped: s.Dropped, Lost: s.Lost}}, view.State().HighWatermark)
		}
		if err != nil {
			a.close(p, err)
			continue
		}
		a.rank++
		p.owner, p.confirmed, p.rank, progress = got.Owner, arrivals, a.rank, true
		p.queue.ResumeLocks(a.now)
		p.settleMemory()
		if a.stir(p); arrivals < a.arrivals {
			a.markDirty(p) // for members that have come meanwhile
		}
	}
	for _, node := range slices.Sorted(maps.Keys(owned)) {
		a.askToYield(node, owned[node])
	}
	if progress {
		retried = nil // the response had no room for the others
	}
	a.noteOutcome(retried)
}

// saving is a partition of a save, with the acknowledgements that this confirms.
type saving struct {
	*partition
	acks []pendingAcks
	// last is set if it ends a handover.
	last bool
}

func (a *actor) sendSaves() {
	s := &a.sync
	if s.saving || len(s.dirty) == 0 && !s.reports || a.isPaused() {
		return
	}
	s.sequence++
	q := &msg.SaveShares{Group: a.group, Workers: msg.ShareWorkers{Node: a.o.Node, Count: a.workers}, Sequence: s.sequence}
	var sent []saving
	size := 0
	for len(s.dirty) > 0 && len(sent) < syncPartitions && size < syncBytes {
		p := s.dirty[0]
		if p.dirty, s.dirty = false, s.dirty[1:]; p.closed && !a.isLeaving(p) {
			continue
		}
		saved := p.describe(a.now)
		if saved.State != nil {
			size += len(saved.State.Ranges)
		}
		q.Partitions, sent = append(q.Partitions, saved), append(sent, saving{p, p.unsaved, p.closed && !p.letters.inFlight})
		p.unsaved, p.saving = nil, true
	}
	if len(sent) == 0 && !s.reports {
		return
	}
	s.saving, s.reports = true, false
	post, arrivals := a.poster(), a.arrivals
	a.o.Coordinate(a.group, q, func(err error) { post(func(a *actor) { a.saved(q, sent, arrivals, err) }) })
}

// describe returns what the coordinator is told of a partition.
func (p *partition) describe(now time.Time) msg.SavedShare {
	counts := p.queue.Counts()
	saved := msg.SavedShare{ID: p.id, Owner: p.owner, Activity: msg.ShareActivity{Locked: counts.Locked, Retrying: counts.Delayed,
		Blocked: counts.Blocked, Dying: counts.Dying, Problem: p.explain(), Blocker: p.blocker.ShareBlocker}}
	var s queue.State
	switch {
	case p.queue.Restoring():
		return saved
	case p.closed:
		s = p.queue.HandOver(isWorker, now)
	case p.queue.Changed() || p.resave:
		s = p.queue.SaveChanges()
	default:
		return saved
	}
	p.resave, saved.Appends = false, s.Appends
	saved.State = &msg.ShareState{Start: s.Start, Finished: s.Finished, Ranges: s.Ranges, DeadLettered: s.DeadLettered, Dropped: s.Dropped,
		Lost: s.Lost}
	return saved
}

func (p *partition) explain() string {
	switch counts := p.queue.Counts(); {
	case p.problem != "":
		return p.problem
	case counts.Dying > 0 && p.letters.failure != nil:
		return "dead letters can't be written: " + p.letters.failure.Error()
	case counts.Ready > 0:
		return ""
	case p.queue.Full() && counts.Blocked > counts.Delayed:
		return "the next records all wait for earlier ones with their keys"
	case p.queue.Full():
		return "no further records are delivered until some of those that are retried have finished"
	case p.isCrowded():
		return "the node has no memory for further unfinished records"
	}
	return ""
}

func (a *actor) saved(q *msg.SaveShares, sent []saving, arrivals int64, failure error) {
	a.sync.saving = false
	if errors.Is(failure, kerr.GroupIDNotFound) && len(sent) == 0 {
		failure = nil // no group has ever been used
	}
	a.noteOutcome(failure)
	for i, s := range sent {
		p, got := s.partition, &q.Partitions[i]
		p.saving = false
		switch {
		case failure != nil && (!p.closed || a.isLeaving(p)):
			p.unsaved, p.resave = append(s.acks, p.unsaved...), p.resave || got.State != nil
			p.unsaved = slices.DeleteFunc(p.unsaved, func(w pendingAcks) bool { return !w.call.unsaved[w.index] })
			a.markDirty(p)
		case failure != nil:
			a.settle(s.acks, errNotLed)
		case got.Err != nil:
			a.close(p, nil)
			a.settle(append(s.acks, p.unsaved...), msg.Errorf(kerr.InvalidRecordState, "the locks have ended: %v", got.Err))
			a.endHandover(p)
		default:
			if p.confirmed = arrivals; got.State != nil {
				p.queue.Saved()
			}
			a.settle(s.acks, nil)
			if s.last {
				a.endHandover(p)
			}
			a.stir(p)
		}
	}
}
