package metadata

import (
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
	nodes, security bool
	topic           map[msg.TopicID]bool
	override        map[resource]bool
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

// writeTopic copies one topic for the draft, so that it can be changed.
func (d *Draft) writeTopic(t *Topic) *Topic {
	if d.copied.topic[t.ID] {
		return t
	}
	own := *t
	own.Partitions = slices.Clone(t.Partitions)
	d.putTopic(&own)
	return &own
}

// putTopic adds or replaces a topic, which belongs to the draft.
func (d *Draft) putTopic(t *Topic) {
	d.next.byName.Set(t.Name, t)
	d.next.byID.Set(t.ID, t)
	d.next.sorted = &sortedTopics{}
	d.copied.topic[t.ID] = true
}

func (d *Draft) addTopic(t *Topic) {
	d.putTopic(t)
	if u := metricName(t.Name); u != "" {
		d.next.byMetricName.Set(u, t.Name)
	}
	d.touched.created[t.ID] = true
}

func (d *Draft) removeTopic(t *Topic) {
	d.next.partitions -= len(t.Partitions)
	d.next.byName.Delete(t.Name)
	d.next.byID.Delete(t.ID)
	d.next.byMetricName.Delete(metricName(t.Name))
	d.next.sorted = &sortedTopics{}
	d.removeOverrides(resource{msg.TopicResource, t.Name})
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

func (d *Draft) removeOverrides(of resource) {
	d.next.overrideCount -= len(d.next.overrides.At(of))
	d.next.overrides.Delete(of)
	delete(d.copied.override, of)
}

// writeOverride copies the overrides of one resource for the draft.
func (d *Draft) writeOverride(of resource) map[string]string {
	own := d.next.overrides.At(of)
	if !d.copied.override[of] {
		own = maps.Clone(own)
		if own == nil {
			own = map[string]string{}
		}
		d.copied.override[of] = true
		d.next.overrides.Set(of, own)
	}
	return own
}
