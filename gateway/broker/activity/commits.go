package activity

import (
	"sync/atomic"

	"github.com/troupe/troupe/actors/msg"
)

// commits is a cache of the last committed offsets. An entry has a hash of group and partition in its upper half, and the low bits of the
// offset in its lower. Partitions that commit often displace the others, and only they matter.
type commits [1 << 13]atomic.Uint64

// Committed counts a commit. How far it advances tells a commit per record: the records that were fetched would not, since a consumer
// may work through one large fetch for minutes.
func (c *Counters) Committed(group string, offsets []msg.CommittedOffset) {
	if c == nil {
		return
	}
	ofGroup, advance := hash(hashSeed, group), uint64(0)
	for i := range offsets {
		o := &offsets[i]
		key := (hash(ofGroup, o.Topic) + uint64(o.Partition)) * goldenRatio >> 32
		last := c.of.commits[key%uint64(len(c.of.commits))].Swap(key<<32 | uint64(uint32(o.Offset)))
		if last>>32 == key {
			advance += uint64(uint32(o.Offset) - uint32(last))
		}
	}
	c.Add(Commits, 1)
	if advance == 1 {
		c.Add(SingleCommits, 1)
	}
}
