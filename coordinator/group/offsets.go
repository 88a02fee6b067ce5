package group

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// offsets are a group's committed offsets by topic and partition. No inner map is empty.
type offsets map[string]map[int32]offset

// offset is a committed offset.
type offset struct {
	offset   int64
	epoch    int32 // leader epoch of the last consumed record, or -1 if unknown
	metadata string
	topic    msg.TopicID // zero if unknown
	// partitions is how many the topic had at the commit, or 0 if that is unknown.
	partitions int32
	// position grows with every offset that is written to the log.
	position int64
	// committed is the commit time. expires is when the offset expires regardless of its group, or -1 if that depends
	// on the group's state. Both are in milliseconds.
	committed int64
	expires   int64
	// loss is nil unless the group has lost records, or has stood at markers. Each commit takes it over from the previous one.
	loss *loss
}

// namedPartition is a partition, identified by its topic's name.
type namedPartition struct {
	topic     string
	partition int32
}

func (p namedPartition) compare(other namedPartition) int {
	return cmp.Or(cmp.Compare(p.topic, other.topic), cmp.Compare(p.partition, other.partition))
}

func (o offsets) get(at namedPartition) (offset, bool) {
	v, ok := o[at.topic][at.partition]
	return v, ok
}

func (o offsets) set(at namedPartition, v offset) {
	if o[at.topic] == nil {
		o[at.topic] = map[int32]offset{}
	}
	o[at.topic][at.partition] = v
}

func (o offsets) remove(at namedPartition) {
	delete(o[at.topic], at.partition)
	if len(o[at.topic]) == 0 {
		delete(o, at.topic)
	}
}

func (o offsets) count() int {
	n := 0
	for _, partitions := range o {
		n += len(partitions)
	}
	return n
}

// partitions returns the partitions whose offsets are wanted, sorted. A nil function selects all.
func (o offsets) partitions(wanted func(namedPartition, offset) bool) []namedPartition {
	var all []namedPartition
	for topic, partitions := range o {
		for p, v := range partitions {
			if at := (namedPartition{topic, p}); wanted == nil || wanted(at, v) {
				all = append(all, at)
			}
		}
	}
	slices.SortFunc(all, namedPartition.compare)
	return all
}

// commit stores offsets, if the client may commit.
func (c *core) commit(q *msg.CommitOffsets) error {
	g, err := c.committer(q)
	if err != nil {
		return err
	}
	for i := range q.Offsets {
		o := &q.Offsets[i]
		at := namedPartition{o.Topic, o.Partition}
		if q.SetBackBefore != 0 && g.hasCommittedSince(at, q.SetBackBefore) {
			continue
		}
		v, valid := c.acceptOffset(q, o)
		if !valid {
			continue
		}
		if q.SetBackBefore != 0 && v.offset < 0 {
			c.dropOffsets(g, func(other namedPartition, _ offset) bool { return other == at })
			continue
		}
		c.noteJump(g, at, v)
		g.offsets.set(at, v)
		g.measureCommit(at, v)
		c.write(offsetRecord(g.id, at, v))
	}
	c.forgetUnused(g) // the group may have been created for a commit without valid offsets
	return nil
}

// hasCommittedSince takes a time in milliseconds. The offset of an open transaction counts, since a later write would outlast its commit.
func (g *group) hasCommittedSince(at namedPartition, since int64) bool {
	v, exists := g.offsets.get(at)
	return exists && v.committed >= since || g.isPending(at)
}

// acceptOffset returns what is to be stored for an offset of a commit. If that is invalid, it sets the item's Err.
func (c *core) acceptOffset(q *msg.CommitOffsets, o *msg.CommittedOffset) (v offset, valid bool) {
	if o.Err != nil {
		return offset{}, false
	}
	metadata := strings.ToValidUTF8(o.Metadata, "\uFFFD")
	if len(o.Metadata) > c.settings.maxMetadata || len(metadata) > maxName {
		o.Err = kerr.OffsetMetadataTooLarge
		return offset{}, false
	}
	if c.hasCursor(q.Group, namedPartition{o.Topic, o.Partition}) && !strings.HasPrefix(metadata, cursorMetadata) {
		o.Err = errCursor(kerr.PolicyViolation, o.Topic)
		return offset{}, false
	}
	v = offset{offset: o.Offset, epoch: o.LeaderEpoch, metadata: metadata, committed: c.now.UnixMilli(), expires: -1}
	if q.Retention >= 0 {
		v.expires = c.now.Add(q.Retention).UnixMilli()
	}
	if v.topic = o.TopicID; !c.identify(o.Topic, &v.topic) {
		o.Err = msg.Errorf(kerr.UnknownTopicID, "committing for partition %d of %s: the topic of that name is another one", o.Partition,
			o.Topic)
		return offset{}, false
	}
	if t, known := c.image.Topic(o.Topic); known {
		v.partitions = int32(len(t.Partitions))
	}
	if g, exists := c.find(q.Group); exists && g.offsets[o.Topic][o.Partition].topic == v.topic {
		v.loss = g.offsets[o.Topic][o.Partition].lossAfter(v.offset)
	}
	v.position = c.nextPosition()
	return v, true
}

// nextPosition returns the position of an offset that is written to the log.
func (c *core) nextPosition() int64 {
	c.position++
	return c.position
}

// identify sets the topic's id if it is zero. It returns false if the topic with that name has a different id.
func (c *core) identify(name string, id *msg.TopicID) bool {
	t, known := c.image.Topic(name)
	if known && *id == (msg.TopicID{}) {
		*id = t.ID
	}
	return !known || *id == t.ID
}

// committer returns the group that a commit is for, and checks that the client may commit.
func (c *core) committer(q *msg.CommitOffsets) (*group, error) {
	g, ok := c.find(q.Group)
	switch {
	case !ok && q.Epoch < 0:
		// This is a consumer that assigns its partitions itself, or an administrator. The group has no state but its
		// offsets.
		return c.createForClient(q.Group)
	case !ok && q.KnowsEpochs:
		return nil, kerr.GroupIDNotFound
	case !ok:
		return nil, kerr.IllegalGeneration
	}
	if _, isShare := g.kind.(*shared); q.SetBackBefore != 0 && !isShare {
		return g, nil
	}
	return g, g.kind.checkCommit(c, g, q)
}

// transactionalCommitter returns the group that a commit of a transaction is for, and checks that the client may commit.
func (c *core) transactionalCommitter(q *msg.CommitOffsets) (*group, error) {
	g, ok := c.find(q.Group)
	switch {
	case !ok && q.Epoch < 0:
		return c.createForClient(q.Group)
	case !ok:
		return nil, kerr.IllegalGeneration
	}
	return g, g.kind.checkTransactionalCommit(c, q)
}

// needsNoMember reports whether a commit of a transaction is accepted without a check of its member. As in Kafka, clients that don't
// say which member they are may commit at any time: old ones have only their producer's epoch to fence them.
func needsNoMember(k kind, q *msg.CommitOffsets) bool {
	return q.Epoch < 0 && (q.MemberID == "" && q.InstanceID == nil || k.empty())
}

// fetch returns a group's committed offsets, and -1 for partitions or groups without any.
func (c *core) fetch(q *msg.FetchOffsets) error {
	g, ok := c.find(q.Group)
	if !ok {
		g = &group{}
	} else if err := g.kind.checkFetch(q); err != nil {
		return err
	}
	if q.All {
		list := g.offsets.partitions
		if q.AlsoPending {
			list = g.partitions
		}
		for _, at := range list(nil) {
			q.Offsets = append(q.Offsets, msg.CommittedOffset{Topic: at.topic, Partition: at.partition})
		}
	}
	reads, added := map[string]bool{}, addedPartitions{core: c, group: g, firstAdded: map[string]int32{}}
	for i := range q.Offsets {
		o := &q.Offsets[i]
		at := namedPartition{o.Topic, o.Partition}
		v, committed := g.offsets.get(at)
		if q.RequireStable && g.isPending(at) {
			o.Err, committed = kerr.UnstableOffsetCommit, false
		}
		if !committed || o.TopicID != (msg.TopicID{}) && v.topic != (msg.TopicID{}) && v.topic != o.TopicID {
			v = offset{offset: c.startInFork(g, at, reads), epoch: -1}
			if v.offset < 0 && o.Err == nil && added.has(at, o.TopicID) {
				v.offset = 0
			}
		}
		o.Offset, o.LeaderEpoch, o.Metadata, o.Loss = v.offset, v.epoch, v.metadata, v.lost().Loss
	}
	return nil
}

// deleteOffsets removes offsets, except for topics that the group subscribes to.
func (c *core) deleteOffsets(q *msg.DeleteOffsets) error {
	if q.Group == "" {
		return kerr.InvalidGroupID
	}
	g, ok := c.find(q.Group)
	if !ok {
		return kerr.GroupIDNotFound
	}
	if err := g.kind.checkDeleteOffsets(); err != nil {
		return err
	}
	reads := map[string]bool{} // finding out goes through all members
	for i := range q.Offsets {
		o := &q.Offsets[i]
		at := namedPartition{o.Topic, o.Partition}
		if o.Err != nil {
			continue
		}
		if _, known := reads[o.Topic]; !known {
			reads[o.Topic] = g.kind.reads(c, o.Topic)
		}
		if reads[o.Topic] || c.hasCursor(q.Group, at) {
			o.Err = kerr.GroupSubscribedToTopic
			continue
		}
		if _, committed := g.offsets.get(at); committed || g.isPending(at) {
			c.removeOffsets(g, at, nil)
			c.write(offsetTombstone(g.id, at))
		}
	}
	return nil
}
