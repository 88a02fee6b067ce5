package partitions

import (
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// idleness is what an actor knows of its partition's use.
type idleness struct {
	after          time.Duration // how long the partition has to be unused until it is closed
	usedAt         time.Time     // when a message last needed the open partition, zero if none has
	inUse          bool          // the partition is in occupancy.inUse
	checkScheduled bool          // an idleDue is scheduled
	// log describes the log once it is certain that this actor closes it, and that nothing will be written before.
	log *wal.ClosedLog
	// early holds the requests that arrived before the opened partition leads, and earlyBytes is their size.
	early      []msg.Request
	earlyBytes int
}

// An open partition takes ten times the memory of a closed one, and Go's runtime never gives all of that back. So a client that
// visits all partitions of a large node must not have them all open at the same time.
const (
	// manyOpen is the number of open partitions beyond which further ones are closed early.
	manyOpen = 2000
	// earlyClosing divides HostOptions.IdleAfter for these.
	earlyClosing = 15
)

// idleAfter returns how long a partition that has just been opened has to be unused until it is closed. If it is needed again soon
// after it was closed, it gets the whole time: partitions that are used every few seconds stay open, however many there are.
func (r *replicaActor) idleAfter(now time.Time) time.Duration {
	after := r.host.o.IdleAfter
	if r.showsIdle() && now.Sub(time.Unix(0, r.closedAt)) > after && r.host.occupancy.countOpen() > manyOpen {
		return after / earlyClosing
	}
	return after
}

// idleDue asks the actor to check whether the partition has not been used for long enough.
type idleDue struct{}

func (idleDue) Bytes() int { return 0 }

// retainIdle asks a partition that was idle to apply retention.
type retainIdle struct{}

func (retainIdle) Bytes() int { return 0 }

// noteUse notes the messages of clients, operators and the cleaner. Others don't keep a partition open, such as those of readers that
// wait for records.
func (r *replicaActor) noteUse(c *actors.Context, m msg.Message) {
	switch m.(type) {
	case *msg.Append, *msg.WriteMarkers:
		r.idleness.usedAt = c.Now()
		r.setInUse(true)
	case *msg.DeleteRecords, *msg.DescribePartition, *msg.Assign, *msg.RecoverUnsafe, *msg.Transfer, *msg.ForkPartition, *planCleaning,
		*msg.SurveyPartition, *msg.AdvanceLogStart, *changeLog, *msg.FindKey, keyStepDone:
		r.idleness.usedAt = c.Now()
	case tick, *Step: // the group is awake, and may write
	default:
		return
	}
	r.scheduleIdleCheck(c, r.idleness.after)
}

// setInUse notes whether clients write to the partition.
func (r *replicaActor) setInUse(inUse bool) {
	if r.idleness.inUse != inUse {
		r.idleness.inUse = inUse
		r.hosted.setInUse(inUse)
	}
}

// holdEarly keeps a request until the partition leads, and reports whether it did. A partition that was closed while it led
// leads as soon as its log is open. Others need an election, which has to be synced.
func (r *replicaActor) holdEarly(c *actors.Context, m msg.Message) bool {
	q, ok := m.(msg.Request)
	if _, stops := m.(*finish); !ok || stops || !r.opening() {
		return false
	}
	r.idleness.early = append(r.idleness.early, q)
	r.idleness.earlyBytes += q.Bytes()
	r.holdQueued(c)
	return true
}

// handleEarly handles the requests that were kept, once the partition leads.
func (r *replicaActor) handleEarly(c *actors.Context) {
	if len(r.idleness.early) == 0 || r.opening() {
		return
	}
	for len(r.idleness.early) > 0 {
		r.Receive(c, r.idleness.early[0])
		r.idleness.early = r.idleness.early[1:] // only now: if the actor fails, it refuses those that are left
	}
	r.idleness.early, r.idleness.earlyBytes = nil, 0
	r.handling = true
	r.drain(c)
}

// refuseEarly refuses the requests that were kept.
func (r *replicaActor) refuseEarly(err error) {
	for _, q := range r.idleness.early {
		q.Refuse(err)
	}
	r.idleness.early, r.idleness.earlyBytes = nil, 0
}

// scheduleIdleCheck schedules a check if the partition may become idle, unless there is one.
func (r *replicaActor) scheduleIdleCheck(c *actors.Context, after time.Duration) {
	if !r.idleness.checkScheduled && r.host.canIdle(r.spec) {
		r.idleness.checkScheduled = true
		c.After(after, idleDue{})
	}
}

// checkIdle closes the partition if it has not been used for long enough. If it has other replicas, only its files are
// closed, and there are no further checks until it is used or its group is awake again.
func (r *replicaActor) checkIdle(c *actors.Context) {
	r.idleness.checkScheduled = false
	if remaining := r.idleness.after - c.Now().Sub(r.idleness.usedAt); remaining > 0 {
		r.scheduleIdleCheck(c, remaining)
		return
	}
	if !r.cleaning.Load() && !r.recovering && r.finishing == nil && len(r.forks) == 0 && !r.isPinned() {
		if log := r.closedLog(c); log != nil && !r.core.KeepsKeys() && r.closeIdle(c) {
			r.idleness.log = log
			return
		}
		r.setInUse(false)
		if r.closeFiles() {
			r.host.countClosing()
			return
		}
	}
	r.scheduleIdleCheck(c, r.idleness.after)
}

// closeFiles closes the log's files if the group is idle, and reports whether it did.
func (r *replicaActor) closeFiles() bool {
	l := r.log.Files()
	if l == nil || r.core.Ticking() || r.active() || r.core.OnlyMember() {
		return false
	}
	l.CloseFiles()
	return true
}

// closeReadFiles closes the files that readers have opened since the last check.
func (r *replicaActor) closeReadFiles() {
	if !r.idleness.checkScheduled && r.host.canIdle(r.spec) {
		r.closeFiles()
	}
}

// closedLog describes the log for the time in which it is closed, or returns nil if the partition has to be open.
func (r *replicaActor) closedLog(c *actors.Context) *wal.ClosedLog {
	if !r.host.canIdle(r.spec) || !r.core.CanClose() || len(r.log.Damage()) > 0 {
		return nil
	}
	l := r.core.ClosedLog(c.Now())
	l.StartTerm = r.log.Reader().TermAt(l.Start)
	return l
}

// becomeIdle closes the log, and hands everything else over to the idle partition.
func (r *replicaActor) becomeIdle(c *actors.Context) {
	if index, state, err := r.core.StateToSave(); err != nil {
		c.Log().Warn().Err(err).Msg("the partition's state could not be saved; it is read from the log again")
	} else if state != nil {
		r.log.SaveState(index, state, nil)
	}
	r.core.Abort(errStopsHere(r.spec)) // nothing is pending
	r.closedAt = c.Now().UnixNano()
	r.hosted.mu.Lock()
	r.hosted.log, r.assigned = r.idleness.log, nil
	r.setView(r.hosted.idleView())
	r.hosted.mu.Unlock()
	r.closeLog()
	if r.host.o.LeadershipChanged != nil {
		r.host.o.LeadershipChanged(r.spec.ID, r.View().State())
	}
}

// takeOver continues what the idle partition has begun: clients still see its view.
func (r *replicaActor) takeOver() {
	if v := r.view.Load(); v.idle != nil {
		r.published = v.state
	}
}

// showsIdle reports whether clients still see the view of the idle partition. It is replaced when the log can be used.
func (r *replicaActor) showsIdle() bool { return r.view.Load().idle != nil }

// opening reports whether the partition was idle, and does not lead yet.
func (r *replicaActor) opening() bool {
	return r.showsIdle() && r.core.Damage() == nil && r.core.OnlyMember() && !r.core.Leads()
}
