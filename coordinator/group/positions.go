package group

import (
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/record"
)

// Positions is how far a group has come in one topic.
type Positions struct {
	Group string
	Share bool
	// Offsets are ordered by partition, and have only that, the offset and its metadata. Those of a share group are its start offsets, or 0
	// where it begins at the log start: in a partition that was added, and that no member has fetched.
	Offsets []msg.CommittedOffset
}

// Copy is the groups of one partition of msg.OffsetsTopic, read from a copy of its log. Nothing coordinates them.
type Copy struct{ core *core }

// NewCopy returns a Copy without groups.
func NewCopy() Copy { return Copy{newCore(nil)} }

// Replay takes the log's next batch. Like a coordinator, it leaves out the records that it can't read.
func (c Copy) Replay(b record.Batch) {
	for r, err := range b.Records() {
		if err == nil {
			_ = c.core.Replay(b, r)
		}
	}
}

// PositionsIn returns the groups that have read a topic, by name. Offsets of open transactions don't count.
func (c Copy) PositionsIn(t *metadata.Topic) (all []Positions) {
	for _, g := range c.core.sorted() {
		p := Positions{Group: g.id}
		if k, isShare := kindAs[*shared](g); isShare {
			p.addShares(k, t)
		} else {
			p.addOffsets(g, t)
		}
		if len(p.Offsets) > 0 {
			all = append(all, p)
		}
	}
	return all
}

func (p *Positions) addOffsets(g *group, t *metadata.Topic) {
	for number := range int32(len(t.Partitions)) {
		v, some := g.offsets.get(namedPartition{t.Name, number})
		if some && v.offset >= 0 && (v.topic == t.ID || v.topic == msg.TopicID{}) {
			p.Offsets = append(p.Offsets, msg.CommittedOffset{Partition: number, Offset: v.offset, Metadata: v.metadata})
		}
	}
}

func (p *Positions) addShares(k *shared, t *metadata.Topic) {
	p.Share = true
	firstAdded := k.fewestPartitions(t)
	for number := range int32(len(t.Partitions)) {
		if s := k.stateOf(namedPartition{t.Name, number}, t.ID); s != nil {
			p.Offsets = append(p.Offsets, msg.CommittedOffset{Partition: number, Offset: s.Start})
		} else if number >= firstAdded {
			p.Offsets = append(p.Offsets, msg.CommittedOffset{Partition: number})
		}
	}
}
