package partitions

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/wal"
)

// quarantineForgetful quarantines a replica that lacks what it has acknowledged.
func (r *replicaActor) quarantineForgetful(c *actors.Context, why error) {
	c.Log().Error().Err(why).Msg("this replica has forgotten what it acknowledged: its disk is an older copy")
	r.giveUpVote(c)
}

// voteGivenUpDurable notifies the actor that it is durable that the replica has given up its vote.
type voteGivenUpDurable struct{}

func (voteGivenUpDurable) Bytes() int { return 0 }

// giveUpVote quarantines the replica, now and after each start. Once that is durable, the other members are notified.
func (r *replicaActor) giveUpVote(c *actors.Context) {
	r.givingUpVote = true
	r.recordOwner(replica.Ready{Owner: &wal.Owner{Replica: r.spec.Self, Forgot: true}})
	self := c.Self()
	r.log.Sync(nil, func(err error) {
		if err == nil { // a sync that fails ends the node
			_ = self.Post(voteGivenUpDurable{})
		}
	})
	if err := r.reopenCore(c); err != nil {
		r.fail(c, err)
	}
}

func (r *replicaActor) reportVoteGivenUp(c *actors.Context) {
	r.givingUpVote = false
	r.requestRepair(c)
}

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
	r.incoming, r.offers, r.givingUpVote = incomingSnapshot{}, offers{}, false
	r.spec.Self = a.Self
	if err := r.open(c); err != nil {
		r.fail(c, err)
	}
	r.requestRepair(c)
}
