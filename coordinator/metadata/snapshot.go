package metadata

import (
	"errors"
	"maps"
	"reflect"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// A snapshot repeats the whole image at the end of the log, so that everything before it can be deleted.
//
//	… SnapshotBegun  ClusterFounded RaftIDsIssued NodeRegistered … ProducerIDsAllocated  SnapshotEnded …
//	  ^ the log's start, once the end is committed
//
// No other records are written between its first and last one. A node that already has the image compares it with the
// snapshot; a node that starts reading there uses the snapshot as its image.

// Snapshot returns the records that recreate this image, except for its offset. They depend on the image alone. The
// cluster must be founded and at level 2.
func (i *Image) Snapshot() []Record {
	records := []Record{ClusterFounded{ClusterID: i.clusterID, Level: i.level, Secret: i.secret, Founders: i.founders}}
	var founded uint64 = 1
	for _, f := range i.founders {
		founded = max(founded, f.RaftID+1)
	}
	if i.nextRaftID > founded {
		records = append(records, RaftIDsIssued{i.nextRaftID})
	}
	if !slices.Equal(i.quorum, i.founders) {
		records = append(records, QuorumChanged{i.quorum})
	}
	for _, n := range i.nodes {
		records = append(records, n.snapshot()...)
	}
	for _, r := range i.removed {
		records = append(records, r)
	}
	for _, r := range i.verified {
		records = append(records, r)
	}
	for _, t := range i.Topics() {
		records = append(records, i.topicSnapshot(t)...)
	}
	records = append(records, i.overridesSnapshot(msg.BrokerResource)...)
	records = append(records, i.overridesSnapshot(msg.GroupResource)...)
	records = append(records, i.security.snapshot()...)
	for _, l := range i.links {
		records = append(records, LinkSet{*l})
	}
	if i.collector.Version > 0 {
		records = append(records, CollectorChanged{i.collector})
	}
	if i.nextProducerID > 0 {
		records = append(records, ProducerIDsAllocated{Node: msg.NoNode, Next: i.nextProducerID})
	}
	return records
}

func (n *Node) snapshot() []Record {
	records := []Record{NodeRegistered{n.Registration}}
	if n.Fenced {
		records = append(records, NodeFenced{n.ID})
	}
	if n.Sick != 0 {
		records = append(records, NodeSick{n.ID, n.Sick})
	}
	if n.Draining {
		records = append(records, NodeDraining{n.ID, true})
	}
	if n.Abandoned {
		records = append(records, NodeAbandoned{n.ID})
	}
	if n.Leaving {
		records = append(records, NodeLeaving{n.ID, true})
	}
	return records
}

func (i *Image) topicSnapshot(t *Topic) []Record {
	records := []Record{TopicCreated{ID: t.ID, Name: t.Name, Internal: t.Internal, AutoFactor: t.AutoFactor}}
	records = append(records, overrides(msg.TopicResource, t.Name, i.Overrides(msg.TopicResource, t.Name))...)
	if t.WantedFactor > 0 {
		records = append(records, TopicFactorSet{t.ID, t.WantedFactor})
	}
	for n, p := range t.Partitions {
		created := PartitionCreated{Topic: t.ID, Number: int32(n), Replicas: p.Replicas, Target: p.Target, Dropped: p.Dropped, Move: p.Move}
		if !slices.Equal(p.Founders, p.Replicas) {
			created.Founders = p.Founders
		}
		records = append(records, created)
		if p.Restart != (Restart{}) {
			records = append(records, PartitionRestarted{t.ID, int32(n), p.Founders, p.Restart})
		}
		if p.Beginning != (msg.Beginning{}) {
			records = append(records, PartitionBegun{Topic: t.ID, Number: int32(n), Beginning: p.Beginning})
		}
	}
	return append(records, t.manualSnapshot()...)
}

func (i *Image) overridesSnapshot(t msg.ResourceType) []Record {
	var records []Record
	for _, name := range i.Resources(t) {
		records = append(records, overrides(t, name, i.Overrides(t, name))...)
	}
	return records
}

func overrides(t msg.ResourceType, name string, values map[string]string) []Record {
	var records []Record
	for _, key := range slices.Sorted(maps.Keys(values)) {
		records = append(records, SetConfig(t, name, key, values[key]))
	}
	return records
}

// Live is the approximate number of records of a snapshot of the image.
func (i *Image) Live() int64 {
	return int64(len(i.nodes) + len(i.removed) + i.TopicCount() + i.partitions + len(i.links) + i.overrideCount + i.security.Size())
}

// SnapshotOpen reports whether the log ends inside a snapshot.
func (i *Image) SnapshotOpen() bool { return i.snapshot != nil }

// LastSnapshot returns the offsets of the first and the last record of the last complete snapshot, or -1 if there is
// none.
func (i *Image) LastSnapshot() (begin, end int64) { return i.snapshotBegin, i.snapshotEnd }

// Rebuild starts an empty image at the log's start. The draft's Changes will be the differences from this image.
func (i *Image) Rebuild(start int64) *Draft {
	d := Empty().Draft()
	d.before = i
	d.next.offset = start - 1
	d.touched.rebuilt = true
	return d
}

func (SnapshotBegun) apply(d *Draft) error {
	d.snapshot = Empty().Draft()
	d.next.snapshot, d.next.snapshotBegun = d.snapshot.next, d.at
	return nil
}

// writeSnapshot returns the draft of the snapshot that is being read.
func (d *Draft) writeSnapshot() *Draft {
	if d.snapshot == nil {
		d.snapshot = d.next.snapshot.Draft()
		d.next.snapshot = d.snapshot.next
	}
	return d.snapshot
}

func (SnapshotEnded) apply(d *Draft) error {
	snapshot := d.next.snapshot
	switch {
	case snapshot == nil:
		return errors.New("a snapshot ends that was not begun")
	case d.next.clusterID == "":
		d.replaceImage(snapshot)
	case !snapshot.describesSame(d.next):
		return errors.New("the snapshot tells another cluster than the log before it")
	}
	d.next.snapshotBegin, d.next.snapshotEnd = d.next.snapshotBegun, d.at
	d.next.snapshot, d.snapshot = nil, nil
	return nil
}

// replaceImage replaces the draft's image with the snapshot's.
func (d *Draft) replaceImage(snapshot *Image) {
	next := *snapshot
	next.offset, next.snapshotBegun = d.next.offset, d.next.snapshotBegun
	*d.next = next
	d.copied = copied{topic: map[msg.TopicID]bool{}, override: map[resource]bool{}}
	d.touched.rebuilt = true
}

// describesSame reports whether two images describe the same cluster, regardless of their offsets.
func (i *Image) describesSame(o *Image) bool {
	return i.clusterID == o.clusterID && i.level == o.level && i.secret == o.secret &&
		i.nextProducerID == o.nextProducerID && i.nextRaftID == o.nextRaftID && slices.Equal(i.verified, o.verified) &&
		slices.Equal(i.founders, o.founders) && slices.Equal(i.quorum, o.quorum) && slices.Equal(i.removed, o.removed) &&
		slices.EqualFunc(i.nodes, o.nodes, (*Node).equal) && slices.EqualFunc(i.Topics(), o.Topics(), (*Topic).equal) &&
		reflect.DeepEqual(i.overrides, o.overrides) && i.security.equal(o.security) && reflect.DeepEqual(i.collector, o.collector) &&
		slices.EqualFunc(i.links, o.links, func(a, b *msg.ClusterLink) bool { return reflect.DeepEqual(a, b) })
}

func (n *Node) equal(o *Node) bool {
	return n.Registration.Equal(&o.Registration) && n.Fenced == o.Fenced && n.Draining == o.Draining && n.Leaving == o.Leaving &&
		n.Sick == o.Sick && n.Abandoned == o.Abandoned
}

func (t *Topic) equal(o *Topic) bool {
	return t.ID == o.ID && t.Name == o.Name && t.Internal == o.Internal && t.AutoFactor == o.AutoFactor &&
		t.WantedFactor == o.WantedFactor && slices.EqualFunc(t.Partitions, o.Partitions, Partition.Equal)
}

// Equal reports whether two partitions have the same replicas and the same move.
func (p Partition) Equal(o Partition) bool {
	return slices.Equal(p.Replicas, o.Replicas) && slices.Equal(p.Founders, o.Founders) && slices.Equal(p.Target, o.Target) &&
		slices.Equal(p.Dropped, o.Dropped) && p.Move == o.Move && p.Beginning == o.Beginning && p.Manual == o.Manual &&
		p.Restart == o.Restart
}

// compare finds the differences between two images of which the second was built from a snapshot.
func (t *touched) compare(before, after *Image) {
	t.nodes = !slices.EqualFunc(before.nodes, after.nodes, (*Node).equal)
	t.quorum = !slices.Equal(before.quorum, after.quorum)
	for _, topic := range after.Topics() {
		old, known := before.byID.Get(topic.ID)
		switch {
		case !known:
			t.created[topic.ID] = true
			continue
		case len(old.Partitions) < len(topic.Partitions):
			t.created[topic.ID] = true
		}
		if !slices.EqualFunc(old.Partitions, topic.Partitions, Partition.Equal) {
			t.moved[topic.ID] = true
		}
		// The node can find out more cheaply which configs have changed.
		t.reconfigured[topic.ID] = true
	}
	for _, topic := range before.Topics() {
		if _, stays := after.byID.Get(topic.ID); !stays {
			t.deleted[topic.ID] = true
		}
	}
}
