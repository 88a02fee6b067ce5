package partitions

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/wal"
)

// recordOwner has the log record its owner, with the next sync.
func (r *replicaActor) recordOwner(rd replica.Ready) {
	if rd.Owner != nil {
		r.log.SetOwner(*rd.Owner)
	}
}

// openLog opens the replica's log. If the log belongs to an earlier replica on this node, which was given up, it is
// deleted: that replica's acknowledgements and votes must not be taken for those of this one.
func (r *replicaActor) openLog(c *actors.Context) (err error) {
	name := r.spec.ID.String()
	if r.log, err = r.host.store.Open(name); err != nil {
		return err
	}
	owner := r.log.Owner()
	if owner.Forgot && owner.Replica == 0 { // its disk or its journal is gone; the next replica must not take the log for its own
		owner.Replica = r.spec.Self
		r.recordOwner(replica.Ready{Owner: &owner})
		r.log.Sync(nil, func(error) {}) // a sync that fails ends the node
	}
	past := owner.Replica
	if past == 0 || past >= r.spec.Self {
		return nil
	}
	c.Log().Warn().Uint64("dropped", past).Uint64("replica", r.spec.Self).
		Msg("the log here is that of a replica that was given up; it is dropped, and the new one gets its leader's")
	if err := r.log.Close(); err != nil {
		return err
	}
	r.log = nil
	if err := r.host.store.Remove(name); err != nil {
		return err
	}
	if r.log, err = r.host.store.Open(name); err != nil {
		return err
	}
	r.recordOwner(replica.Ready{Owner: &wal.Owner{Replica: r.spec.Self}})
	r.log.Sync(nil, func(error) {}) // a sync that fails ends the node
	return nil
}

// assign sets the members that the group is to have. If the node is assigned a replica with a higher raft id than this
// one, the actor becomes that replica.
func (r *replicaActor) assign(c *actors.Context, a *msg.Assign) {
	r.assigned = a
	if a.Self <= r.spec.Self {
		r.core.Assign(a, c.Now())
		return
	}
	r.closeForReopen(msg.Errorf(kerr.NotLeaderForPartition, "partition %s of %s: its replica here is replaced; try again", r.spec.ID,
		r.spec.Topic))
	if r.host.files != nil {
		r.host.files.StopFetching(r.spec.ID)
	}
	r.incoming, r.offers = incomingSnapshot{}, offers{}
	r.repair.Replaced()
	r.spec.Self = a.Self
	if err := r.open(c); err != nil {
		r.fail(c, err)
	}
	r.requestRepair(c)
}
