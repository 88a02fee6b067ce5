package partitions

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/repair"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/upload"
	"github.com/troupe/troupe/wal"
)

// replicaActor is the actor around a replica.Core: it moves messages, and owns the log. It lives from an opening of the log to its
// closing; after a failure, a new one takes its place.
type replicaActor struct {
	host *Host
	*hosted

	log  Log
	core *replica.Core
	// mu is held while the core's producers may change, as views list them. It is never held during I/O.
	mu sync.Mutex

	tailFirst        uint64 // index of the first entry in the log's last file
	commits          replica.HeldCommits
	commitsScheduled bool      // a commitsDue is scheduled
	appendsInBulk    bool      // the last append was bulk work, which followers are told
	awaitedAt        time.Time // when readers last waited at this replica while it did not lead
	payloads         payloads
	sending          [1]*raftpb.Message // saves an allocation for each message
	synced           *synced
	published        msg.State
	emptyView        view // what all views have in common
	finishing        *finish
	listing          atomic.Pointer[listing] // the group's members, at a leader
	ticks            int
	tickScheduled    bool // a tick is scheduled
	tailScheduled    bool // a tailDue is scheduled
	// campaignAt is when the next campaignDue is due, zero if none is.
	campaignAt time.Time
	urgent     bool // the partition is in use, or new, and has to wait for its turn to campaign
	// recovering: an unsafe recovery is being made durable, and the core does not know of it yet.
	recovering bool
	offline    error // set while the log's disk has failed; there is no core then
	repair     repair.Core
	patcher    *wal.Patcher // nil if the log has no files
	offers     offers
	incoming   incomingSnapshot
	forks      []*waitingFork
	pins       *pins         // or nil
	upload     *upload.Job   // in progress, or nil
	check      *upload.Check // likewise
	hasLoss    bool          // Host.Losses lists the partition
	// handling is true while a message is handled. Stopped finds it true after a panic; then the core can't be trusted.
	handling bool
	idleness idleness
	hasIDs   atomic.Bool  // compaction has found message ids in the log
	resumeAt atomic.Int64 // where the next pass of compaction begins (compaction.Pass.ResumeAt)
	surveys  atomic.Int32 // that are reading the log
}

var _ actors.Actor = (*replicaActor)(nil)

// Started recovers the partition from its log. The only voter of a group leads it at once.
func (r *replicaActor) Started(c *actors.Context) error {
	r.handling = true
	defer r.endOpening()
	r.takeOver()
	r.repair = repair.New(repair.Config{
		Tick: r.host.o.TickInterval, Node: r.host.o.Node, Metadata: r.spec.ID.Topic == msg.MetadataTopicID, Isolated: r.host.files == nil,
	})
	r.idleness.after = r.idleAfter(c.Now())
	if err := r.open(c); r.goOffline(c, err) {
		return nil
	} else if err != nil {
		r.close(msg.Errorf(kerr.KafkaStorageError, "%v", err))
		r.announceClosed()
		return err
	}
	r.drain(c)
	if r.core.Damage() != nil {
		c.Log().Error().Err(r.core.Damage()).Msg("the partition is corrupt")
		r.requestRepair(c)
	} else if r.core.OnlyMember() {
		if err := r.core.Campaign(); err != nil {
			return fmt.Errorf("electing the only voter: %w", err)
		}
		r.drain(c)
	}
	if r.core.GivenUpTo() != 0 {
		r.requestRepair(c)
	}
	r.expectFirstElection(c)
	r.scheduleTick(c)
	r.scheduleIdleCheck(c, r.idleness.after)
	r.handling = false
	return nil
}

func (r *replicaActor) open(c *actors.Context) (err error) {
	if err = r.openLog(c); err != nil {
		return fmt.Errorf("opening the log of partition %s of %s: %w", r.spec.ID, r.spec.Topic, err)
	}
	r.synced = newSynced(c.Self())
	r.emptyView = view{
		id: r.spec.ID, topic: r.spec.Topic, now: r.host.o.System.Clock().Now, producers: r.producers, members: r.members,
		traffic: &trafficCounter{id: r.spec.ID, active: &r.host.traffic}, hosted: r.hosted,
	}
	r.incoming.openedAt = r.log.LastIndex()
	r.repair.Opened(c.Now())
	r.watchDamage(c)
	r.core, err = r.newCore(c)
	r.opened = true
	r.reportLogChange()
	if err != nil {
		return err
	}
	return r.markTiered()
}

func (r *replicaActor) newCore(c *actors.Context) (*replica.Core, error) {
	core, err := replica.New(replica.Config{
		Spec:           *r.spec,
		Log:            r.log,
		Owner:          r.log.Owner(),
		Reopened:       r.opened,
		Resume:         r.showsIdle() && r.hosted.log != nil,
		Room:           r.room(),
		Health:         r.host.o.Health,
		Frames:         r.host.o.Frames,
		Snapshots:      r.snapshots(),
		Throttle:       r.throttle(),
		Tolerates:      r.toleratesDamage,
		Links:          r.host.links(),
		Promises:       &r.ensureWatch().promises,
		TickInterval:   r.host.o.TickInterval,
		ProducerExpiry: r.host.o.ProducerExpiry,
		Census:         &r.host.census,
		Keys:           &r.host.keys,
		Logger:         c.Log(),
		Expired:        r.reportExpired,
		StoreVerified:  r.host.storeVerified,
		LowOnSpace:     r.lowOnSpace,
		Stopping:       r.host.stopping.Load,
		Drain:          &r.host.drain,
		TailPosition:   r.tailPosition,
	}, c.Now())
	if err == nil && r.log.Owner().Forgot && !core.Quarantined() {
		r.reportRollback()
	}
	if err == nil && r.assigned != nil {
		core.Assign(r.assigned, c.Now())
	}
	return core, err
}

// scheduleTick schedules raft's next tick while the core needs one. After the last one, the listing stays as it is.
func (r *replicaActor) scheduleTick(c *actors.Context) {
	ticking := r.core.Ticking()
	if r.setTicking(ticking) && !ticking {
		r.quietFrom.Store(c.Now().UnixNano())
		if r.published.Role == msg.Leader {
			r.updateListing(c.Now())
		}
	}
	if !r.tickScheduled && ticking {
		r.tickScheduled = true
		c.After(r.host.o.TickInterval, tick{})
	}
}

func (r *replicaActor) tick(now time.Time) {
	r.tickScheduled = false
	r.host.ticked.Add(1)
	r.core.Tick(now)
	r.sendCommits()
	r.refreshListing(now)
}

func (r *replicaActor) configure(m *msg.Configure) {
	r.setConfig(m.Config)
	r.core.Configure(m.Config)
	r.reportLogChange()
}

func (r *replicaActor) retain(c *actors.Context) {
	r.applyRetention(c.Now())
	r.checkTimestamps(c.Now())
	r.reportLocalStart()
	r.discardFetched(c)
	r.setHoldup(CopyLacksRoom, r.core.LacksRoomForFiles())
	r.closeReadFiles()
	if r.spec.TopicConfig.Compact && isNearlyFull(r.log.Files()) { // a log with few new records is compacted then, too
		r.reportLogChange()
	}
}

// applyRetention also forgets producers that have expired.
func (r *replicaActor) applyRetention(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.core.Retain(now)
}

// finishSave passes the outcome of saving a state to the core.
func (r *replicaActor) finishSave(m saved) {
	if m.err == nil {
		r.core.Saved(m.index)
		return
	}
	keepsFiles := r.core.SaveFailed()
	if l := r.log.Files(); keepsFiles && l != nil && l.ReleaseBallastFor(m.err) {
		r.core.SaveState()
	}
}

func (r *replicaActor) append(a *msg.Append) {
	if r.finishing != nil {
		a.Refuse(msg.Errorf(kerr.NotLeaderForPartition,
			"appending to partition %s of %s: the node is stopping; nothing was appended, look up the leader and try again",
			r.spec.ID, r.spec.Topic))
		return
	}
	r.appendsInBulk = a.Bulk
	r.core.Append(a)
}

// durable passes the syncer's report to the core. A report to an earlier replica concerns a log that is closed.
func (r *replicaActor) durable(c *actors.Context, s *synced) {
	if s != r.synced {
		return
	}
	n, err := s.take()
	if err != nil {
		r.fail(c, fmt.Errorf("syncing the log: %w", err))
	}
	r.core.Durable(n)
	if r.core.Elected() {
		r.core.StampSynced(r.emptyView.now())
	}
}

// Idle proposes all waiting requests in as few frames as possible, and does what the core wants done.
func (r *replicaActor) Idle(c *actors.Context) {
	if r.recovering || r.offline != nil {
		return
	}
	r.handling = true
	r.beginStep()
	defer r.endStep()
	r.noteReaders(c)
	r.drain(c)
	r.handleEarly(c)
	r.advanceKeys(c)
	for r.core.CanPropose() {
		r.propose(c.Now())
		r.holdQueued(c)
		r.drain(c)
	}
	if r.core.Tiered() {
		r.advanceUpload(c)
	}
	if len(r.forks) > 0 {
		r.advanceForks(c)
	}
	r.advancePins(c)
	finished := r.finishing != nil && !r.core.Busy()
	if finished && r.core.CloseWaitsForTail(c.Now()) || r.core.AwaitsTail() {
		r.scheduleTailCheck(c)
	} else if finished {
		done := r.finishing.done
		r.finishing.done = func() {}
		done()
	}
	r.holdQueued(c)
	r.scheduleTick(c)
	r.updateWatch(c.Now())
	r.scheduleCommits(c)
	r.handling = false
}

// holdQueued counts the waiting requests against the mailbox. Call it for each one, or senders would refill the mailbox throughout a step.
func (r *replicaActor) holdQueued(c *actors.Context) {
	c.Hold(r.core.Queued() + r.idleness.earlyBytes)
}

// drain does what the core wants done, until there is nothing left.
func (r *replicaActor) drain(c *actors.Context) {
	for r.core.HasReady() {
		rd, err := r.ready(c.Now())
		if err != nil && r.stopForRepair(c) {
			break
		}
		if err == nil {
			err = r.write(c, rd)
		}
		if err != nil {
			r.fail(c, err)
		}
		r.core.Written()
	}
	r.payloads.release(r.host.o.Transport, r.core.Forgotten(), r.log.LastIndex())
	r.publish(c.Now())
	r.core.Answer()
}

// propose also unlocks mu after a panic, as readers of earlier views still take it.
func (r *replicaActor) propose(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.core.Propose(now)
}

// write carries out a Ready, in its order.
func (r *replicaActor) write(c *actors.Context, rd replica.Ready) error {
	if r.host.o.Transport != nil {
		for _, m := range rd.Messages {
			r.send(c, m)
		}
	}
	if err := r.appendFrames(rd); err != nil {
		return err
	}
	for _, a := range rd.Aborted {
		r.log.AddAborted(a)
	}
	r.askCoordinators(c, rd.Registrations)
	r.recordOwner(rd)
	switch rd.Sync {
	case replica.SyncNow:
		r.log.Sync(rd.HardState, r.synced.done)
	case replica.SyncLater:
		r.log.SyncLater(rd.HardState)
	}
	if rd.Roll || rd.DropBefore > 0 || rd.DropBelow > 0 { // otherwise no system call follows
		defer r.host.o.Health.End(r.host.o.Health.Begin())
	}
	if rd.Roll {
		if err := r.log.Roll(); err != nil {
			return fmt.Errorf("rolling the log: %w", err)
		}
	}
	if first := r.log.Tail().FirstIndex; first != r.tailFirst {
		r.tailFirst = first
		r.reportLogChange()
	}
	if rd.State != nil {
		index, self := rd.StateIndex, c.Self()
		r.log.SaveState(index, rd.State, func(err error) { _ = self.Post(saved{index, err}) }) // a stopped actor does not need it
	}
	if rd.Moved != nil && rd.Move != 0 && r.host.o.Moved != nil {
		r.host.o.Moved(r.spec.ID, rd.Moved, rd.Move)
	}
	if rd.Recovered != nil && r.host.o.Recovered != nil {
		r.host.o.Recovered(r.spec.ID, *rd.Recovered)
	}
	if rd.Quarantined && r.host.o.Quarantined != nil {
		r.host.o.Quarantined(r.spec.ID, r.spec.Self)
	}
	if rd.DropBefore > 0 && !r.isPinned() {
		r.dropUploaded(c, rd.DropBefore)
	}
	if rd.DropBelow > 0 && !r.isPinned() {
		if _, err := r.log.DropHead(rd.DropBelow); err != nil {
			// Only room on the disk is lost, and the next round tries again.
			c.Log().Warn().Err(err).Int64("below", rd.DropBelow).Msg("files that retention has freed could not be deleted")
		} else if r.offers.watching && r.log.Files().OutOfSpace() {
			r.closeOffers() // they would keep the files until their transfers end
		}
		if r.published.LogStart >= rd.DropBelow && r.published.Err == nil && !r.showsIdle() {
			r.showLog() // the log start was published earlier, and without traffic no other view would have the new size
		}
	}
	return nil
}

func (r *replicaActor) appendFrames(rd replica.Ready) error {
	if len(rd.Frames) == 0 {
		return nil
	}
	r.awaitDescriptor()
	r.countAppended(rd.Frames)
	defer r.host.o.Health.End(r.host.o.Health.Begin())
	if rd.First <= r.log.LastIndex() {
		if err := r.log.TruncateBack(rd.First - 1); err != nil {
			return fmt.Errorf("truncating the log behind entry %d: %w", rd.First-1, err)
		}
	}
	r.allowBuffering()
	written := 0
	appendUpTo := func(n int) error {
		first := rd.First + uint64(written)
		if err := r.log.Append(first, rd.Frames[written:n]); err != nil {
			return fmt.Errorf("appending %d entries from %d on to the log: %w", n-written, first, err)
		}
		written = n
		return nil
	}
	for _, n := range rd.RollBefore {
		if err := appendUpTo(n); err != nil {
			return err
		}
		if err := r.log.Roll(); err != nil {
			return fmt.Errorf("rolling the log: %w", err)
		}
	}
	if err := appendUpTo(len(rd.Frames)); err != nil {
		return err
	}
	r.evictUnread()
	return nil
}

// evictUnread leaves the page cache to the logs that are read: those of leaders, and those that the cleaner compacts.
func (r *replicaActor) evictUnread() {
	if l := r.log.Files(); l != nil && !r.core.Elected() && !r.spec.TopicConfig.Compact {
		l.Evict()
	}
}

// publish gives readers a new view if the partition's state has changed, and wakes those that wait for the change.
func (r *replicaActor) publish(now time.Time) {
	if r.opening() {
		return
	}
	s := r.core.State(now)
	r.assertPublishable(&s)
	r.listChangedMembers(now)
	old, wasIdle := &r.published, r.showsIdle()
	// Readers need the log's end only where a client knows it: acks=1 reports offsets above the high watermark.
	moved := s.HighWatermark != old.HighWatermark || s.LastStable != old.LastStable || s.LogEnd != old.LogEnd && r.core.HasAnswers()
	changed := s.Role != old.Role || s.Leader != old.Leader || s.Epoch != old.Epoch || s.LogStart != old.LogStart || old.Err != nil ||
		s.Lease == nil && old.Lease != nil || !slices.Equal(s.InSync, old.InSync) || !slices.Equal(s.Replicas, old.Replicas)
	sameDetails := s.Lease == old.Lease && s.Tier == old.Tier && s.TransactionWrittenAt == old.TransactionWrittenAt
	if !moved && !changed && sameDetails && !wasIdle { // during an election, waiters stay queued
		return
	}
	if changed {
		r.host.counters.countChange(old, &s)
	}
	if !r.core.OnlyMember() || r.core.Quarantined() {
		s.Err = r.core.Damage()
	}
	if r.published = s; changed || wasIdle {
		r.updateListing(now)
	}
	r.showLog()
	if (changed || wasIdle) && r.host.o.LeadershipChanged != nil {
		defer r.host.o.LeadershipChanged(r.spec.ID, &r.published)
	}
	if changed {
		r.waiters.wakeAll()
	} else {
		r.waiters.wakeReadable(&r.published)
	}
}

func (r *replicaActor) producers() []msg.ProducerState {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.core.Producers()
}
