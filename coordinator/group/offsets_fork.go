package group

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// startInFork returns the offset for a partition in which a group has committed none. That is -1, unless it is of a failback's fork, and
// the group reads the original, too, as with a pattern. The fork has the original's whole history, so the group begins after that. reads
// caches which topics the group reads.
func (c *core) startInFork(g *group, at namedPartition, reads map[string]bool) int64 {
	original, isFork := msg.StemOfFork(at.topic)
	if !isFork || g.kind == nil {
		return -1
	}
	fork, exists := c.image.Topic(at.topic)
	if !exists || !fork.Has(at.partition) || fork.Partitions[at.partition].Beginning.End == 0 {
		return -1
	}
	if _, known := reads[original]; !known {
		// For a moment the original does not exist, so no pattern matches it.
		reads[original] = g.kind.reads(c, original) || slices.ContainsFunc(c.image.Links(), func(l *msg.ClusterLink) bool {
			return l.Topics[original].Fork == at.topic
		})
	}
	if !reads[original] {
		return -1
	}
	return fork.Partitions[at.partition].Beginning.End
}
