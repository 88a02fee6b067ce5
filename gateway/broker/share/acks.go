package share

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/wal/record"
)

// pendingAcks is one of a call's Acks.
type pendingAcks struct {
	call  *call
	index int
}

// acknowledge applies one of a request's Acks.
func (a *actor) acknowledge(c *call, index int) {
	acks := &c.Acks[index]
	p, err := a.partitions[acks.Partition], error(nil)
	if acks.Reopen != nil {
		if p, err = a.openPartition(c, acks.Partition); err == nil {
			p.reopening = append(p.reopening, c.await(index))
			a.stir(p)
		}
	} else if err = a.apply(c, p, acks); err == nil && slices.ContainsFunc(acks.List, needsSaving) {
		p.unsaved = append(p.unsaved, c.await(index))
		a.markDirty(p)
	}
	c.response.Acked[index].Err = err
}

func needsSaving(a queue.Ack) bool { return a.Outcome != queue.Renew && a.Outcome != queue.Return }

func (c *call) await(index int) pendingAcks {
	if c.unsaved == nil {
		c.unsaved = map[int]bool{}
	}
	c.unsaved[index] = true
	return pendingAcks{c, index}
}

// apply passes acknowledgements to the queue of a partition, which is nil if it is not open.
func (a *actor) apply(c *call, p *partition, acks *Acks) error {
	_, view, err := a.leading(acks.Partition)
	if err != nil {
		return err
	}
	if end := view.State().HighWatermark; slices.ContainsFunc(acks.List, func(a queue.Ack) bool { return a.Last >= end }) {
		return msg.Errorf(kerr.InvalidRequest, "%v: the log ends at offset %d", queue.ErrInvalid, end)
	}
	if p == nil || !p.serves() || a.viewOf(p) == nil {
		return msg.Errorf(kerr.InvalidRecordState, "%v: its lock has ended, or was lost with a failover", queue.ErrNotHeld)
	}
	p.used, c.member.acknowledges = a.now, true
	a.stir(p)
	switch err := p.queue.Acknowledge(c.Member, acks.List, !c.Worker, a.now); {
	case errors.Is(err, queue.ErrInvalid):
		return msg.Errorf(kerr.InvalidRequest, "%v", err)
	case err != nil:
		return msg.Errorf(kerr.InvalidRecordState, "%v", err)
	}
	return nil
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
		if p.serves() && p.queue.Holds(member) {
			p.queue.Leave(member, a.now)
			a.stir(p)
		}
	}
	a.forget(member)
}

var errNoRoom = msg.Errorf(kerr.ThrottlingQuotaExceeded,
	"the group has too many unfinished records, or is still writing a dead letter for one of these: try again when its workers have "+
		"caught up")

// reopen carries out the requests to deliver records again, until one has to wait for the log.
func (a *actor) reopen(p *partition, view msg.View) {
	for ; len(p.reopening) > 0; p.reopening = p.reopening[1:] {
		r := p.reopening[0]
		if !r.call.unsaved[r.index] {
			continue
		}
		gone, err := a.reopenOffsets(p, view, r.call.Acks[r.index].Reopen)
		if errors.Is(err, errLater) {
			return
		} else if r.call.response.Acked[r.index].Gone = gone; err != nil {
			a.settle(p.reopening[:1], err)
		} else {
			p.unsaved = append(p.unsaved, r)
			a.markDirty(p)
		}
	}
}

// reopenOffsets reopens all records or none. Otherwise some could be finished by the time that the request is repeated, and come twice.
func (a *actor) reopenOffsets(p *partition, view msg.View, offsets []int64) (gone []int64, _ error) {
	found, keys := []int64{}, map[int64]queue.Key{}
	for len(offsets) > 0 {
		b, err := a.batchAt(p, view, offsets[0])
		if err != nil {
			return nil, err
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
			return nil, err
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
		return nil, errNoRoom
	}
	for _, offset := range found {
		p.queue.Reopen(offset, keys[offset])
	}
	return gone, nil
}
