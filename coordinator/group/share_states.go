package group

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// shareState is the state of a share group in a partition.
type shareState struct {
	msg.ShareState
	// owner is the token of the last load, or 0 after a reset. A leader epoch would not do: a sole replica resumes in the same one, and a
	// group may be deleted and created again. sequence is that of the owner's last write.
	owner    uint64
	sequence int64
	// partitions is how many the topic had when the group began to read this one.
	partitions int32
	// node is the owner's, if that can hand the state over.
	node *msg.NodeID
	// partEnds has where each stored part of Ranges ends.
	partEnds []int
	// presumedLost counts the lost offsets that no owner has added to Lost yet.
	presumedLost int64

	activity msg.ShareActivity
	reported time.Time
}

func (s *shareState) size() int { return partitionOverhead + len(s.Ranges) + len(s.activity.Problem) }

// reset makes the state begin at an offset, without an owner. It keeps the totals.
func (s *shareState) reset(start int64) {
	*s = shareState{ShareState: msg.ShareState{Start: start, DeadLettered: s.DeadLettered, Dropped: s.Dropped, Lost: s.lost()},
		partitions: s.partitions}
}

// loadBytes is the size from which on a response gets no further state.
const loadBytes = 1 << 20

// loadShares hands the states of partitions to a new owner.
func (c *core) loadShares(q *msg.LoadShares) error {
	creates := q.Workers.Count > 0 && slices.ContainsFunc(q.Partitions, func(p msg.LoadedShare) bool { return !p.Existing })
	g, k, err := c.shareGroup(q.Group, creates)
	if err != nil {
		return err
	}
	var random [8]byte
	if n, err := c.random.Read(random[:]); err != nil || n < len(random) {
		return msg.Errorf(kerr.UnknownServerError, "making an owner's token: got %d random bytes, error %v", n, err)
	}
	c.hearWorkers(g, k, q.Workers)
	fewest, size := map[string]int32{}, 0
	for i := range q.Partitions {
		p := &q.Partitions[i]
		t, known := c.image.TopicByID(p.ID.Topic)
		if !known || !t.Has(p.ID.Partition) {
			p.Err = msg.Errorf(kerr.UnknownTopicID, "the coordinator of group %.255s does not know the partition yet: try again", g.id)
			continue
		}
		at := namedPartition{t.Name, p.ID.Partition}
		s := k.stateOf(at, t.ID)
		switch {
		case size >= loadBytes:
			p.Err = msg.Errorf(kerr.CoordinatorLoadInProgress, "the response has no room for another state: try again")
			continue
		case s == nil && p.Existing:
			p.Err = msg.Errorf(kerr.InvalidRecordState, "group %.255s has not read the partition", g.id)
			continue
		case s != nil && s.node != nil && p.Yielded != nil && *s.node != q.Workers.Node && *s.node != *p.Yielded:
			p.OwnedBy = s.node
			continue
		case s == nil:
			if _, counted := fewest[t.Name]; !counted {
				fewest[t.Name] = k.fewestPartitions(t)
			}
			if s, p.Err = c.newShareState(g, t); p.Err != nil {
				continue
			}
			if s.Start = p.Start; p.ID.Partition >= fewest[t.Name] {
				s.Start = p.LogStart
			}
		}
		s.owner, s.sequence = binary.BigEndian.Uint64(random[:])|1, 0
		s.node, s.activity, s.reported = nil, msg.ShareActivity{}, c.now
		if p.Yielded != nil {
			s.node = new(q.Workers.Node)
		}
		size += len(s.Ranges)
		c.storeShareState(g, k, at, t.ID, s)
		p.Owner, p.State = s.owner, s.ShareState
	}
	return nil
}

// stateOf returns the state for a partition, or nil. That of an earlier topic with its name does not count.
func (k *shared) stateOf(at namedPartition, topic msg.TopicID) *shareState {
	if v, some := k.progress.get(at); some && v.topic == topic {
		return k.states[at]
	}
	return nil
}

// fewestPartitions returns how many partitions a topic had when the group began to read it.
func (k *shared) fewestPartitions(t *metadata.Topic) int32 {
	fewest := int32(len(t.Partitions))
	for p := range k.progress[t.Name] {
		if s := k.stateOf(namedPartition{t.Name, p}, t.ID); s != nil {
			fewest = min(fewest, s.partitions)
		}
	}
	return fewest
}

func (c *core) newShareState(g *group, t *metadata.Topic) (*shareState, error) {
	// The group's id counts, since deleting the group writes it once for each state.
	if err := c.reserve(g.id, 2*partitionOverhead+len(g.id), kerr.GroupMaxSizeReached); err != nil {
		return nil, err
	}
	return &shareState{partitions: int32(len(t.Partitions))}, nil
}

func (k *shared) setState(at namedPartition, topic msg.TopicID, s *shareState, changed int64) offset {
	v := offset{offset: s.Start + s.Finished, topic: topic, committed: changed}
	k.states[at] = s
	k.progress.set(at, v)
	return v
}

// saveShares stores the states whose owner the sender is. No limit on memory rejects them, as acknowledgements are what shrinks them.
func (c *core) saveShares(q *msg.SaveShares) {
	g, k, err := c.shareGroup(q.Group, false)
	if err == nil {
		c.hearWorkers(g, k, q.Workers)
	}
	for i := range q.Partitions {
		p := &q.Partitions[i]
		var s *shareState
		var at namedPartition
		if t, known := c.image.TopicByID(p.ID.Topic); known && err == nil {
			at = namedPartition{t.Name, p.ID.Partition}
			s = k.stateOf(at, t.ID)
		}
		if s == nil || s.owner != p.Owner || q.Sequence <= s.sequence {
			p.Err = msg.Errorf(kerr.FencedStateEpoch, "the state of group %.255s has another owner, or was reset or deleted", q.Group)
			continue
		}
		s.activity, s.reported = p.Activity, c.now
		if p.State == nil {
			continue
		}
		s.sequence = q.Sequence
		c.saveShare(g, k, at, s, p)
	}
}

func (c *core) saveShare(g *group, k *shared, at namedPartition, s *shareState, p *msg.SavedShare) {
	next, store := *p.State, c.storeShareState
	if p.Appends {
		next.Ranges, store = append(s.Ranges, next.Ranges...), c.storeShareChanges
	}
	c.charge(g, max(0, len(next.Ranges)-len(s.Ranges)))
	next.Lost = max(next.Lost, s.Lost)
	c.retention.lost += max(next.Lost-s.lost(), 0)
	s.ShareState, s.presumedLost = next, max(s.lost()-next.Lost, 0)
	store(g, k, at, p.ID.Topic, s)
}

func (c *core) hearWorkers(g *group, k *shared, w msg.ShareWorkers) {
	if delete(k.workers, w.Node); w.Count > 0 {
		k.workers[w.Node] = workersReport{w.Count, c.now.Add(msg.ShareReportLife)}
		c.setAlarm(g, k.workers[w.Node].until)
	}
}

func (k *shared) forgetTopics(c *core, g *group, gone func(namedPartition, offset) bool) {
	for _, at := range k.progress.partitions(gone) {
		for part := range k.highestParts[at] + 1 {
			c.write(tombstone(shareStateKeyOf(g.id, at, part)))
		}
		k.removeState(at)
		delete(g.commitRates, at)
	}
}

func (k *shared) removeState(at namedPartition) {
	delete(k.states, at)
	delete(k.highestParts, at)
	k.progress.remove(at)
}
