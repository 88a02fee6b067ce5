package metadata

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/invariants"
	"github.com/troupe/troupe/wal/record"
)

// Draft is the next image while it is being built. It shares unchanged parts with the previous image, and copies each
// part only once, when it first changes.
//
// If Apply fails, the draft is incomplete and must be discarded.
type Draft struct {
	before  *Image
	next    *Image
	copied  copied
	touched touched
	// snapshot is the draft of the snapshot that is being read, if this draft has added to it. at is the offset of the
	// current record.
	snapshot *Draft
	at       int64
}

// copied records which parts of the next image belong to the draft and may be changed.
type copied struct {
	nodes, topics, overrides bool
	topic                    map[msg.TopicID]bool
	override                 map[resource]bool
	security                 copiedSecurity
}

// Draft starts the next image.
func (i *Image) Draft() *Draft {
	next := *i
	d := &Draft{before: i, next: &next, touched: newTouched()}
	d.copied = copied{topic: map[msg.TopicID]bool{}, override: map[resource]bool{}}
	return d
}

// Image returns the draft as an image. It may be read between two records, and is immutable after the last one.
func (d *Draft) Image() *Image { return d.next }

// Changes returns the differences from the image that the draft started from.
func (d *Draft) Changes() Changes {
	if invariants.Enabled {
		d.next.assertConsistent()
	}
	return d.touched.changes(d.before, d.next)
}

// Apply makes one change. The records of a snapshot repeat what the image already has, so they are applied to an image
// of their own.
func (d *Draft) Apply(r Record) error {
	switch r.(type) {
	case SnapshotBegun, SnapshotEnded:
		return r.apply(d)
	}
	if d.next.snapshot != nil {
		return r.apply(d.writeSnapshot())
	}
	return r.apply(d)
}

// ApplyBatch applies a batch of the metadata log and advances the offset past it. Control batches only advance the
// offset.
func (d *Draft) ApplyBatch(b record.Batch) error {
	if b.BaseOffset() <= d.next.offset {
		return fmt.Errorf("applying the metadata batch at offset %d: the image is at offset %d already", b.BaseOffset(), d.next.offset)
	}
	if !b.Control() {
		d.next.hasGap = d.next.hasGap || b.Count() == 0
		for r, err := range b.Records() {
			if err != nil {
				return fmt.Errorf("reading the metadata batch at offset %d: %w", b.BaseOffset(), err)
			}
			d.at = r.Offset
			change, err := Decode(r)
			if err == nil && !d.dependsOnGap(change) {
				err = d.Apply(change)
			}
			if err != nil {
				return fmt.Errorf("applying the metadata record at offset %d: %w", r.Offset, err)
			}
		}
	}
	d.next.offset = b.LastOffset()
	return nil
}

// dependsOnGap reports whether a record can't be applied after a repair has dropped others, such as the creation of its topic. It is
// skipped, or no node could start with this log.
func (d *Draft) dependsOnGap(r Record) bool { return d.next.hasGap && d.next.Draft().Apply(r) != nil }

// writeTopics copies the topic list for the draft.
func (d *Draft) writeTopics() {
	if d.copied.topics {
		return
	}
	d.copied.topics = true
	d.next.topics = slices.Clone(d.next.topics)
	d.next.byName = maps.Clone(d.next.byName)
	d.next.byID = maps.Clone(d.next.byID)
	d.next.byMetricName = maps.Clone(d.next.byMetricName)
}

// writeTopic copies one topic for the draft, so that it can be changed.
func (d *Draft) writeTopic(t *Topic) *Topic {
	if d.copied.topic[t.ID] {
		return t
	}
	d.writeTopics()
	own := *t
	own.Partitions = slices.Clone(t.Partitions)
	d.copied.topic[t.ID] = true
	at, _ := d.topicAt(t.Name)
	d.next.topics[at] = &own
	d.next.byName[t.Name] = &own
	d.next.byID[t.ID] = &own
	return &own
}

func (d *Draft) topicAt(name string) (int, bool) {
	return slices.BinarySearchFunc(d.next.topics, name, func(t *Topic, name string) int { return cmp.Compare(t.Name, name) })
}

func (d *Draft) addTopic(t *Topic) {
	d.writeTopics()
	at, _ := d.topicAt(t.Name)
	d.next.topics = slices.Insert(d.next.topics, at, t)
	d.next.byName[t.Name] = t
	d.next.byID[t.ID] = t
	if u := metricName(t.Name); u != "" {
		d.next.byMetricName[u] = t.Name
	}
	d.copied.topic[t.ID] = true
	d.touched.created[t.ID] = true
}

func (d *Draft) removeTopic(t *Topic) {
	d.writeTopics()
	d.next.partitions -= len(t.Partitions)
	at, _ := d.topicAt(t.Name)
	d.next.topics = slices.Delete(d.next.topics, at, at+1)
	delete(d.next.byName, t.Name)
	delete(d.next.byID, t.ID)
	delete(d.next.byMetricName, metricName(t.Name))
	d.writeOverrides()
	delete(d.next.overrides, resource{msg.TopicResource, t.Name})
	delete(d.copied.override, resource{msg.TopicResource, t.Name})
	d.touched.deleted[t.ID] = true
}

func (d *Draft) writeNodes() {
	if !d.copied.nodes {
		d.copied.nodes = true
		d.next.nodes = slices.Clone(d.next.nodes)
	}
	d.touched.nodes = true
}

func (d *Draft) removeNode(id msg.NodeID) {
	d.writeNodes()
	d.next.nodes = slices.DeleteFunc(d.next.nodes, func(n *Node) bool { return n.ID == id })
}

func (d *Draft) putNode(n *Node) {
	d.writeNodes()
	if at, ok := d.next.nodeAt(n.ID); ok {
		d.next.nodes[at] = n
	} else {
		d.next.nodes = slices.Insert(d.next.nodes, at, n)
	}
}

func (d *Draft) writeOverrides() {
	if !d.copied.overrides {
		d.copied.overrides = true
		d.next.overrides = maps.Clone(d.next.overrides)
	}
}

// writeOverride copies the overrides of one resource for the draft.
func (d *Draft) writeOverride(of resource) map[string]string {
	d.writeOverrides()
	own := d.next.overrides[of]
	if !d.copied.override[of] {
		own = maps.Clone(own)
		if own == nil {
			own = map[string]string{}
		}
		d.copied.override[of] = true
		d.next.overrides[of] = own
	}
	return own
}
