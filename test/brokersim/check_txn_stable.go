package brokersim

import "github.com/troupe/troupe/actors/msg"

// stable checks that no replica shows a last stable offset beyond the start of a transaction that is still open there.
func (k *transactions) stable(at replicaOf, s *msg.State) {
	if k.cluster.checks.committed.log(at.id).next < s.HighWatermark {
		return // the replica could not be read; a later view shows the rest
	}
	if limit := max(k.log(at.id).stable(s.HighWatermark), s.LogStart); s.LastStable > limit {
		k.cluster.violated("last stable offset", "node %d: partition %s: the last stable offset is %d, and a transaction is open from "+
			"offset %d on, with high watermark %d", at.node, at.id, s.LastStable, limit, s.HighWatermark)
	}
}
