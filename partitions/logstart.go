package partitions

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
)

// advanceLogStart deletes records for another node, which can't check the lease. Without one, the high watermark may be out of date.
func (r *replicaActor) advanceLogStart(c *actors.Context, q *msg.AdvanceLogStart) {
	if r.published.Expired(c.Now()) {
		q.Refuse(msg.Errorf(kerr.NotLeaderForPartition, "deleting records of partition %s of %s: the leader's lease has ended; try again",
			r.spec.ID, r.spec.Topic))
		return
	}
	r.core.DeleteRecords(q.Local())
}
