package group

import (
	"fmt"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// Replay implements statelog.Core.
func (c *core) Replay(b record.Batch, r record.Record) error {
	switch {
	case b.Control():
		m, err := b.Marker()
		if err == nil {
			c.endTransaction(m, b.MaxTimestamp())
		}
		return err
	case b.Transactional():
		return c.replayPending(b, r)
	}
	return c.replay(r)
}

// replay applies a committed record when a coordinator takes over. An error means that the record can't be read; the
// core is unchanged then.
func (c *core) replay(r record.Record) error {
	k := newReader(r.Key)
	version := k.Int16()
	id := k.string()
	if !k.Ok() {
		return fmt.Errorf("the key of a group's record: %w", k.Complete())
	}
	c.memberRecords.note(version, id, k, r)
	var err error
	switch version {
	case offsetKeyOld, offsetKey:
		err = c.replayOffset(id, &k, r.Value)
	case classicKey:
		err = c.replayClassic(id, r.Value)
	case consumerKey, targetKey:
		err = c.replayEpoch(version, id, r.Value, time.UnixMilli(r.Timestamp))
	case memberKey, targetMemberKey, currentKey:
		err = c.replayMember(version, id, &k, r.Value)
	case shareGroupKey, shareMemberKey, shareStateKey, sharePartKey:
		err = c.replayShare(version, id, &k, r.Value)
	case topologyKey:
		err = c.replayTopology(id, r.Value)
	case queueMarkKey:
		err = c.replayQueueMark(id, r.Value)
	default: // the topics that a pattern matched, and records from later versions
	}
	if err != nil {
		return fmt.Errorf("a record of group %q: %w", id, err)
	}
	return nil
}

func (c *core) replayOffset(id string, k *reader, value []byte) error {
	at := namedPartition{k.string(), k.Int32()}
	if !k.Ok() {
		return k.Complete()
	}
	g, known := c.groups[id]
	if value == nil {
		if known {
			c.removeOffsets(g, at, nil)
			c.forgetUnused(g)
		}
		return nil
	}
	v, err := readOffset(value)
	if err != nil {
		return err
	}
	if !known {
		g = c.create(id)
	}
	v.position = c.nextPosition()
	g.offsets.set(at, v)
	return nil
}

// replayPending applies an offset that was committed in a transaction.
func (c *core) replayPending(b record.Batch, r record.Record) error {
	k := newReader(r.Key)
	version := k.Int16()
	id, at := k.string(), namedPartition{k.string(), k.Int32()}
	v, err := readOffset(r.Value)
	switch {
	case !k.Ok():
		return fmt.Errorf("the key of an offset in a transaction: %w", k.Complete())
	case version != offsetKeyOld && version != offsetKey:
		return fmt.Errorf("a record of group %q in a transaction: version %d is that of no offset", id, version)
	case err != nil:
		return fmt.Errorf("an offset of group %q in a transaction: %w", id, err)
	}
	g, known := c.groups[id]
	if !known {
		g = c.create(id)
	}
	p := c.producerOf(b.ProducerID())
	if !p.InTransaction {
		p.Number = msg.InheritedNumber(b.BaseOffset())
	}
	p.begin(msg.Producer{ID: b.ProducerID(), Epoch: b.ProducerEpoch()}, b.MaxTimestamp())
	v.position = c.nextPosition()
	g.setPending(p, at, v)
	return nil
}

func (c *core) forgetUnused(g *group) {
	if g.unused() {
		delete(c.groups, g.id)
	}
}

// finishLoading starts coordination after all committed records have been replayed. The sessions of all members start
// anew.
func (c *core) finishLoading(now time.Time) {
	c.now = now
	c.nextExpiry = now.Add(c.settings.expiryInterval)
	for _, g := range c.sorted() {
		g.kind.resume(c, g)
	}
	for name := range c.unstarted.marks {
		c.followQueue(name) // also one whose configs are gone, so that its mark is removed
	}
	c.removeRestoredMembers()
	c.startAddedPartitions()
}
