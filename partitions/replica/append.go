package replica

import (
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/invariants"
	"github.com/troupe/troupe/wal/record"
)

// queue holds the requests that are not proposed yet, oldest first.
type queue struct {
	appends []*msg.Append
	head    int
	bytes   int // total size of the waiting requests
}

func (q *queue) push(a *msg.Append) {
	q.appends = append(q.appends, a)
	q.bytes += a.Bytes()
}

func (q *queue) waiting() []*msg.Append { return q.appends[q.head:] }

// pop removes the n oldest requests, which took bytes when they were queued. They may be answered by now, and then must
// not be read any more: their owners may have reused them.
func (q *queue) pop(n, bytes int) {
	q.bytes -= bytes
	clear(q.appends[q.head : q.head+n])
	q.head += n
	if q.head == len(q.appends) {
		q.appends, q.head = q.appends[:0], 0
	}
}

// pushFront puts requests before those that wait already.
func (q *queue) pushFront(appends []*msg.Append) {
	for _, a := range appends {
		q.bytes += a.Bytes()
	}
	q.appends, q.head = slices.Concat(appends, q.waiting()), 0
}

// takeIf removes the waiting requests for which match returns true, and returns them.
func (q *queue) takeIf(match func(*msg.Append) bool) (taken []*msg.Append) {
	if !slices.ContainsFunc(q.waiting(), match) {
		return nil
	}
	var kept []*msg.Append
	for _, a := range q.waiting() {
		if match(a) {
			taken = append(taken, a)
			q.bytes -= a.Bytes()
		} else {
			kept = append(kept, a)
		}
	}
	q.appends, q.head = kept, 0
	return taken
}

// Append queues a request. A later Propose proposes or refuses it.
func (c *Core) Append(a *msg.Append) { c.queue.push(a) }

// Queued returns the size in bytes of the requests that wait to be proposed.
func (c *Core) Queued() int { return c.queue.bytes }

// CanPropose reports whether requests wait, in-flight proposals leave room for more, leadership is not changing, and no key index has to
// be loaded first.
func (c *Core) CanPropose() bool {
	moves := c.transfer.waits || c.leadership.Moves()
	return len(c.queue.waiting()) > 0 && c.proposals.bytes < inflightLimit && !moves && !c.awaitsKeys() && !c.keepsLagDown()
}

// Propose proposes the waiting requests, or as many of them as one frame takes. Call it when no more requests are at
// hand. The log can write a single frame without copying it.
func (c *Core) Propose(now time.Time) {
	if !c.CanPropose() {
		return
	}
	if c.drainLimit > 0 && !c.Drain.Active() {
		c.drainLimit = 0
	}
	n, size := gather(c.queue.waiting(), c.TopicConfig.SegmentTime)
	c.proposeGroup(c.queue.waiting()[:n], size, now)
	c.queue.pop(n, size)
}

// gather counts the requests that one frame takes: the first, and as many more as fit. Offsets are limited, too: a
// compressed batch may claim two billion records, and a frame counts its offsets in 32 bits. Records whose timestamps
// are more than segmentTime apart don't share a frame, as they may not share a file.
func gather(waiting []*msg.Append, segmentTime time.Duration) (n, size int) {
	offsets, first := int64(0), int64(-1)
	for _, a := range waiting {
		b, newest := a.Bytes(), int64(-1)
		for _, batch := range a.Batches {
			offsets += int64(batch.LastOffsetDelta()) + 1
			newest = max(newest, batch.MaxTimestamp())
			if first < 0 {
				first = newest
			}
		}
		if n > 0 && (size+b > frameTarget || offsets > math.MaxUint32 || isNewer(first, newest, segmentTime)) {
			break
		}
		n, size = n+1, size+b
	}
	return n, size
}

// proposeGroup proposes one frame with the batches of all requests of a group that may be appended, and answers the
// others. size is the total size of the group's batches.
func (c *Core) proposeGroup(group []*msg.Append, size int, now time.Time) {
	d := c.newDraft(size, now)
	for _, a := range group {
		if a.Transaction != nil && c.awaitsRegistration(a, now) {
			continue
		}
		switch verdict, err := c.admit(a, d.now, now); {
		case err != nil:
			c.refuse(a, err)
		case verdict != nil:
			c.answerDuplicate(a, verdict)
		case c.meetsConditions(a):
			c.useRegistration(a, d.now)
			d.add(a)
		}
	}
	d.propose()
}

// draft is a frame that is being filled.
type draft struct {
	core         *Core
	frame        wal.Frame
	proposal     *proposal
	base         int64 // offset of the frame
	maxTimestamp int64
	now          int64 // milliseconds
	written      []*msg.Append
}

// newDraft begins a frame with room for size bytes of batches.
func (c *Core) newDraft(size int, now time.Time) draft {
	return draft{
		core: c, frame: c.Frames.Take(size), base: c.next, maxTimestamp: -1, now: now.UnixMilli(),
		proposal: c.proposals.push(c.last+1, c.term),
	}
}

// propose proposes the frame. An empty one is dropped.
func (d *draft) propose() {
	c := d.core
	if len(d.frame) == wal.FrameHeader {
		c.Frames.Give(d.frame)
		c.proposals.dropNewest()
		return
	}
	d.frame.Seal(wal.KindRecords, c.term, d.base, uint32(c.next-d.base), d.maxTimestamp)
	d.proposal.frame, c.maintenance.proposedAt = d.frame, d.now
	c.proposals.bytes += len(d.frame)
	if err := c.proposeFrame(d.frame); err != nil {
		d.withdraw(err)
	}
}

// add copies a request's batches into the frame, and stamps them with their offsets and the leader epoch.
func (d *draft) add(a *msg.Append) {
	c := d.core
	a.Base, a.AppendTime, a.Err = c.next, -1, nil
	c.stampProposed(a, d.now)
	for _, b := range a.Batches {
		if invariants.Enabled && b.ProducerID() >= 0 {
			c.producers.lookup(b.ProducerID(), d.now).assertContinues(b)
		}
		at := len(d.frame)
		d.frame = append(d.frame, b...)
		own := record.Batch(d.frame[at:])
		own.Stamp(c.next, c.Epoch())
		if c.TopicConfig.LogAppendTime {
			own.StampAppendTime(d.now)
			a.AppendTime = d.now
		}
		// A marker that could not be read was refused.
		_ = d.proposeProducer(own, d.proposal.index)
		if own.Transactional() {
			c.lastTransactional = d.proposal.index
		}
		c.next = own.LastOffset() + 1
		d.maxTimestamp = max(d.maxTimestamp, own.MaxTimestamp())
	}
	if isNeverRepeated(a) {
		c.pauseHolds(time.UnixMilli(d.now))
	}
	switch a.Acks {
	case -1:
		d.proposal.appends = append(d.proposal.appends, a)
	case 1:
		d.addAcksOne(a)
	default:
		c.succeed(a)
	}
}

// addAcksOne has a request acknowledged when its frame is written. On a node that stops, it waits for the commit: the followers may be
// stopping too, and would elect a leader without the records when they are back.
func (d *draft) addAcksOne(a *msg.Append) {
	c := d.core
	d.proposal.acksOne = true
	if c.Stopping != nil && c.Stopping() && !c.onlyMember {
		d.proposal.appends = append(d.proposal.appends, a)
		return
	}
	d.written = append(d.written, a)
	c.unwritten = append(c.unwritten, a)
}

// withdraw takes back a frame that raft has not accepted, as happens during a leadership transfer. Its offsets are
// released, and the producers get their previous state back.
func (d *draft) withdraw(err error) {
	c := d.core
	refusal := msg.Errorf(kerr.NotLeaderForPartition, "appending to partition %s of %s: %v; look up its leader and try again", c.ID,
		c.Topic, err)
	for _, a := range append(d.proposal.appends, d.written...) {
		c.refuse(a, refusal)
	}
	c.answerMarkers(d.proposal.markers, refusal)
	c.releaseHeld(d.proposal, false)
	c.dropKeys()
	c.unwritten = c.unwritten[:len(c.unwritten)-len(d.written)]
	c.proposals.dropNewest()
	c.next = d.base
	c.producers.rollback()
	for i := c.applied + 1; i <= c.commit; i++ {
		if e, here := c.store.ring.at(i); here && e.GetType() == raftpb.EntryNormal && len(e.GetData()) > 0 {
			d.restoreProducers(e.GetData(), i)
		}
	}
	for _, p := range c.proposals.all() {
		d.restoreProducers(p.frame, p.index)
	}
}

// restoreProducers restores what the producers' state says of a frame that was proposed earlier and is not applied yet.
func (d *draft) restoreProducers(f wal.Frame, index uint64) {
	if f.Kind() != wal.KindRecords {
		return
	}
	// These frames were made by this replica, so they hold whole batches, and intact markers.
	_ = batchesOf(f, func(b record.Batch) error { return d.proposeProducer(b, index) })
}

// proposeProducer adds a batch or marker of the frame at index to its producer's pending state. Other batches are
// ignored.
func (d *draft) proposeProducer(b record.Batch, index uint64) error {
	switch {
	case b.ProducerID() < 0:
	case b.Control():
		m, err := b.Marker()
		if err != nil {
			return err
		}
		d.core.producers.proposeMarker(m, index, d.now)
	default:
		d.core.producers.propose(b, index, d.now)
	}
	return nil
}

// admit decides about a request: err is why it is refused, dup the batch that it repeats. If both are nil, it is to be
// appended.
func (c *Core) admit(a *msg.Append, ms int64, now time.Time) (dup *producedBatch, err error) {
	if err := c.checkServes(a.LeaderEpoch, "appending", now); err != nil {
		return nil, err
	}
	if err := c.checkWriter(a); err != nil {
		return nil, err
	}
	if a.Expected != nil && *a.Expected != c.next {
		return nil, msg.Errorf(kerr.OffsetOutOfRange,
			"appending to partition %s of %s at offset %d: the next offset is %d; nothing was appended, read the log up to there first",
			c.ID, c.Topic, *a.Expected, c.next)
	}
	if a.Acks == -1 {
		if n, want := c.countInSync(now), c.minInSync(); n < want {
			return nil, msg.Errorf(kerr.NotEnoughReplicas,
				"appending to partition %s of %s: %d replicas are in sync, min.insync.replicas is %d; nothing was appended",
				c.ID, c.Topic, n, want)
		}
	}
	for _, b := range a.Batches {
		if b.ProducerID() < 0 {
			continue
		}
		if len(a.Batches) > 1 && b.BaseSequence() >= 0 {
			return nil, msg.Errorf(kerr.InvalidRecord,
				"appending to partition %s of %s: %d batches came where a batch with a sequence number must come alone",
				c.ID, c.Topic, len(a.Batches))
		}
		if b.Control() {
			if _, err := b.Marker(); err != nil {
				return nil, msg.Errorf(kerr.InvalidRecord, "appending to partition %s of %s: %v", c.ID, c.Topic, err)
			}
		}
		if a.FollowsRejected && !c.producers.hasSequence(b.ProducerID(), ms) {
			return nil, outOfOrder(b, 0)
		}
		if dup, err = c.producers.check(b, ms); dup != nil || err != nil {
			return dup, err
		}
		if err := c.checkProducerCount(b, ms); err != nil {
			return nil, err
		}
	}
	// Markers may use the disk's reserve, as in WriteMarkers.
	if c.Room != nil && !slices.ContainsFunc(a.Batches, record.Batch.Control) {
		if err := c.checkRoomInGroup(a.Bytes(), now); err != nil {
			return nil, msg.Errorf(kerr.KafkaStorageError, "appending to partition %s of %s: %v; nothing was appended", c.ID, c.Topic, err)
		}
	}
	return nil, nil
}

// checkWriter repeats what the gateway has checked, in the order of the log: a topic may be linked or opened while a request is on its
// way. Markers don't come this way, so transactions can end in a linked topic.
func (c *Core) checkWriter(a *msg.Append) error {
	switch {
	case c.TopicConfig.Linked && !a.Stored: // the gateway tells the next attempt whether that is final
		return msg.Errorf(kerr.NotEnoughReplicas, "appending to partition %s of %s: %s; nothing was appended", c.ID, c.Topic,
			msg.PausedByLink)
	case a.Stored && !c.TopicConfig.StoredBatches:
		return msg.Errorf(kerr.InvalidRecord,
			"appending copied records to partition %s of %s: it takes producers now; nothing was appended", c.ID, c.Topic)
	}
	return nil
}

// Sealed reports whether this leader rejects producers, and has committed all that it has accepted.
func (c *Core) Sealed() bool { return c.TopicConfig.Linked && c.next == c.highWater }

// checkServes returns nil if this replica leads, and no other one can lead by now. epoch is its leader epoch or -1, doing
// names the operation in errors.
func (c *Core) checkServes(epoch int32, doing string, now time.Time) error {
	if err := c.checkLeads(epoch, doing); err != nil {
		return err
	}
	if c.leadership.LeaseExpired(now) {
		return msg.Errorf(kerr.NotLeaderForPartition,
			"%s to partition %s of %s: this replica has not heard a majority of its group lately, and another may lead it; "+
				"nothing was appended, try again",
			doing, c.ID, c.Topic)
	}
	return nil
}

// checkLeads returns nil if this replica leads, and epoch is its leader epoch or -1. doing names the operation in
// errors.
func (c *Core) checkLeads(epoch int32, doing string) error {
	switch {
	case c.damage != nil:
		return c.damage
	case epoch >= 0 && epoch < c.Epoch():
		return msg.Errorf(kerr.FencedLeaderEpoch, "%s to partition %s of %s: leader epoch %d is over, now it is %d; refresh the metadata",
			doing, c.ID, c.Topic, epoch, c.Epoch())
	case epoch > c.Epoch():
		return msg.Errorf(kerr.UnknownLeaderEpoch,
			"%s to partition %s of %s: leader epoch %d is not known here yet, now it is %d; try again", doing, c.ID, c.Topic, epoch,
			c.Epoch())
	case !c.Leads():
		return msg.Errorf(kerr.NotLeaderForPartition,
			"%s to partition %s of %s: this replica does not lead it; look up its leader and try again", doing, c.ID, c.Topic)
	}
	return nil
}

// answerDuplicate answers a request whose batch was appended before. It succeeds with the original offset, and with
// acks=all only once that batch is committed.
func (c *Core) answerDuplicate(a *msg.Append, dup *producedBatch) {
	a.Base, a.AppendTime, a.Duplicate, a.Err = dup.base, -1, true, nil
	if c.TopicConfig.LogAppendTime {
		a.AppendTime = dup.timestamp
	}
	if p := c.proposals.find(dup.index); p != nil && a.Acks == -1 {
		p.appends = append(p.appends, a)
		return
	}
	if a.Acks == -1 {
		invariants.AtMost(dup.index, c.commit, "acks=all succeeds only for committed records")
	}
	c.succeed(a)
}
