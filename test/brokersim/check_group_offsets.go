package brokersim

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// groupOffsets checks that a commit is in the log before it is acknowledged, that committed offsets never decrease
// unless they are reset, and that OffsetFetch returns what the log contains, and nothing older than what was already
// acknowledged.
type groupOffsets struct {
	book *groupBook
	log  [][]loggedOffset // by partition, in the log's order
	// acked is the position after the last acknowledged entry of log, by partition.
	acked []int
	// owed are offsets that were acknowledged by nodes that had just lost leadership.
	owed []msg.CommittedOffset
	// resets is true if an administrator resets offsets, which may then decrease.
	resets bool
}

// loggedOffset is a committed offset. Its metadata names the member that committed it, and is unique for each commit.
type loggedOffset struct {
	offset   int64
	metadata string
}

// wrote is called with each offset in the log once it is committed there.
func (k *groupOffsets) wrote(p int32, o loggedOffset) {
	if log := k.log[p]; len(log) > 0 && o.offset < log[len(log)-1].offset && !k.resets {
		k.book.violated("group offsets",
			"group %s: partition %d: the committed offset went back from %d, which %s committed, to %d, which %s did",
			k.book.group.name, p, log[len(log)-1].offset, log[len(log)-1].metadata, o.offset, o.metadata)
	}
	k.log[p] = append(k.log[p], o)
}

// find returns the position of the latest equal offset in the log, or -1.
func (k *groupOffsets) find(o *msg.CommittedOffset) int {
	log := k.log[o.Partition]
	for i := range slices.Backward(log) {
		if log[i] == (loggedOffset{o.Offset, o.Metadata}) {
			return i
		}
	}
	return -1
}

// answered is called with each offset that a coordinator acknowledges. A node that has just lost leadership may have
// committed an offset that it can't show any more. Then the next leader must show it.
func (k *groupOffsets) answered(m *member, by *node, o *msg.CommittedOffset) {
	at := k.find(o)
	if p, here := by.partition(k.book.coordinates()); at < 0 && here && serves(by, p.View().State()) {
		// The node's lease may have expired when it published this view, and be valid again now.
		k.book.group.cluster.checks.committed.saw(replicaOf{by.id, k.book.coordinates()}, p.View())
		at = k.find(o)
	}
	if at < 0 {
		if p, here := by.partition(k.book.coordinates()); here && serves(by, p.View().State()) {
			k.book.violated("group offsets", "group %s: the acknowledged commit of %s at offset %d of partition %d is not in the log",
				m.name, m, o.Offset, o.Partition)
		}
		k.owed = append(k.owed, *o)
	}
	k.acked[o.Partition] = max(k.acked[o.Partition], at+1)
}

// settled checks that everything acknowledged is in the log, after all faults have ended.
func (k *groupOffsets) settled() {
	for i := range k.owed {
		if o := &k.owed[i]; k.find(o) < 0 {
			k.book.violated("group offsets", "group %s: offset %d of partition %d was acknowledged (%s), and is lost", k.book.group.name,
				o.Offset, o.Partition, o.Metadata)
		}
	}
}

// acknowledged returns how far each partition's commits are acknowledged now.
func (k *groupOffsets) acknowledged() []int { return slices.Clone(k.acked) }

// fetched is called when a coordinator answers an OffsetFetch. acked is what was acknowledged before the request.
func (k *groupOffsets) fetched(who string, offsets []msg.CommittedOffset, acked []int) {
	for i := range offsets {
		o := &offsets[i]
		at := -1
		if o.Offset >= 0 {
			if at = k.find(o); at < 0 {
				k.book.violated("group offsets",
					"group %s: %s got the committed offset %d of partition %d, by %s, and it is not in the log",
					k.book.group.name, who, o.Offset, o.Partition, o.Metadata)
			}
		}
		if at+1 < acked[o.Partition] {
			k.book.violated("group offsets",
				"group %s: %s got the committed offset %d of partition %d, and %d was acknowledged before",
				k.book.group.name, who, o.Offset, o.Partition, k.log[o.Partition][acked[o.Partition]-1].offset)
		}
	}
}
