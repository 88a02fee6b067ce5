package share

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/wal/record"
)

// pendingAcks is one of a call's Acks.
type pendingAcks struct {
	call  *call
	index int
}

var errLockEnded = msg.Errorf(kerr.InvalidRecordState, "%v: its lock has ended, or was lost with a failover", queue.ErrNotHeld)

// acknowledge applies one of a request's Acks, or defers it until the partition is loaded.
func (a *actor) acknowledge(c *call, index int) {
	acks, pending := &c.Acks[index], c.await(index)
	p, ordinary := a.partitions[acks.Partition], acks.Reopen == nil && !acks.Purge
	err := a.checkOffsets(acks)
	switch {
	case err != nil:
	case ordinary && p != nil && p.serves() && a.viewOf(p) != nil:
		a.apply(p, pending)
	case ordinary && !c.Worker:
		err = errLockEnded
	default: // the state may have the locks of workers
		if p, err = a.openPartition(c, acks.Partition, ordinary); err == nil {
			p.deferred = append(p.deferred, pending)
			a.stir(p)
		}
	}
	if err != nil {
		a.refuse([]pendingAcks{pending}, err)
	}
}

func needsSaving(a queue.Ack) bool { return a.Outcome != queue.Renew && a.Outcome != queue.Return }

func (c *call) await(index int) pendingAcks {
	if c.unsaved == nil {
		c.unsaved = map[int]bool{}
	}
	c.unsaved[index] = true
	return pendingAcks{c, index}
}

func (a *actor) checkOffsets(acks *Acks) error {
	_, view, err := a.leading(acks.Partition)
	if err != nil {
		return err
	}
	if end := view.State().HighWatermark; slices.ContainsFunc(acks.List, func(a queue.Ack) bool { return a.Last >= end }) {
		return msg.Errorf(kerr.InvalidRequest, "%v: the log ends at offset %d", queue.ErrInvalid, end)
	}
	return nil
}

// apply passes acknowledgements to the queue of a partition.
func (a *actor) apply(p *partition, pending pendingAcks) {
	c := pending.call
	list := c.Acks[pending.index].List
	p.used, c.member.acknowledges = a.now, true
	a.stir(p)
	err := p.queue.Acknowledge(c.Member, list, !c.Worker, a.now)
	switch {
	case errors.Is(err, queue.ErrInvalid):
		err = msg.Errorf(kerr.InvalidRequest, "%v", err)
	case err != nil:
		err = msg.Errorf(kerr.InvalidRecordState, "%v", err)
	case slices.ContainsFunc(list, needsSaving):
		a.confirmWithNextSave(p, pending)
		return
	}
	a.settle([]pendingAcks{pending}, err)
}

func (a *actor) confirmWithNextSave(p *partition, pending pendingAcks) {
	p.unsaved = append(p.unsaved, pending)
	a.markDirty(p)
}

// refuse fails acknowledgements that were not applied.
func (a *actor) refuse(all []pendingAcks, err error) {
	for _, p := range all {
		if p.call.unsaved[p.index] {
			p.call.response.Acked[p.index].misdirected = msg.Code(err) == kerr.NotLeaderForPartition.Code
		}
	}
	a.settle(all, err)
}

// settle gives pending acknowledgements their outcome.
func (a *actor) settle(all []pendingAcks, err error) {
	for _, p := range all {
		if c := p.call; c.unsaved[p.index] {
			delete(c.unsaved, p.index)
			c.response.Acked[p.index].Err = err
			a.respondIfDone(c)
		}
	}
}

func (a *actor) leave(member string) {
	for _, p := range a.list {
		if p.serves() && p.queue.Holds(member) && a.viewOf(p) != nil { // a lock that has ended with the leadership costs no attempt
			p.queue.Leave(member, a.now)
			a.stir(p)
		}
	}
	a.forget(member)
}

var errNoRoom = msg.Errorf(kerr.ThrottlingQuotaExceeded,
	"the group has too many unfinished records, or is still writing a dead letter for one of these: try again when its workers have "+
		"caught up")

// applyDeferred carries out the acknowledgements that have waited for a partition, until one has to wait for the log.
func (a *actor) applyDeferred(p *partition, view msg.View) {
	for ; len(p.deferred) > 0; p.deferred = p.deferred[1:] {
		r := p.deferred[0]
		switch c := r.call; {
		case !c.unsaved[r.index]:
		case c.Acks[r.index].Purge:
			c.response.Acked[r.index].Purged = p.queue.Purge(p.seen)
			a.confirmWithNextSave(p, r)
		case c.Acks[r.index].Reopen == nil:
			a.apply(p, r)
		case !a.reopen(p, view, r):
			return
		}
	}
}

// reopen carries out a request to deliver records again. It returns false if that has to wait for the log.
func (a *actor) reopen(p *partition, view msg.View, r pendingAcks) bool {
	gone, unfinished, err := a.reopenOffsets(p, view, r.call.Acks[r.index].Reopen)
	outcome := &r.call.response.Acked[r.index]
	outcome.Gone = gone
	if a.image.Level() >= metadata.RedriveCountsLevel {
		outcome.Unfinished = unfinished
	}
	switch {
	case errors.Is(err, errLater):
		return false
	case err != nil:
		a.settle([]pendingAcks{r}, err)
	default:
		a.confirmWithNextSave(p, r)
	}
	return true
}

// reopenOffsets reopens all records or none. Otherwise some could be finished by the time that the request is repeated, and come twice.
func (a *actor) reopenOffsets(p *partition, view msg.View, offsets []int64) (gone []int64, unfinished int64, _ error) {
	found, keys := []int64{}, map[int64]queue.Key{}
	for len(offsets) > 0 {
		b, err := a.batchAt(p, view, offsets[0])
		if err != nil {
			return nil, 0, err
		}
		n := 1
		if b != nil {
			n, _ = slices.BinarySearch(offsets, b.LastOffset()+1)
			err = a.visit(p, b.Batch, func(e record.Entry) {
				if _, wanted := slices.BinarySearch(offsets[:n], e.Offset); wanted {
					keys[e.Offset] = queue.KeyOf(e.Key)
				}
			})
		}
		if err != nil {
			return nil, 0, err
		}
		for _, offset := range offsets[:n] {
			if _, exists := keys[offset]; exists {
				found = append(found, offset)
			} else {
				gone = append(gone, offset)
			}
		}
		offsets = offsets[n:]
	}
	if !p.queue.CanReopen(found) {
		return nil, 0, errNoRoom
	}
	for _, offset := range found {
		if p.queue.IsUnfinished(offset) {
			unfinished++
		}
		p.queue.Reopen(offset, keys[offset])
	}
	return gone, unfinished, nil
}
