package partitions

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
)

// recovered notifies the actor that the entry that makes it the only voter is durable, or why it may not be.
type recovered struct {
	request *msg.RecoverUnsafe
	err     error
}

func (*recovered) Bytes() int { return 0 }

func (r *replicaActor) inspect(c *actors.Context, q *msg.InspectReplica) {
	r.drain(c)
	q.Remains = r.core.Remains()
	q.Answer(nil)
}

// recoverUnsafe writes the entry that makes this replica the only voter. Until that is durable, and the partition is
// opened again, the replica does nothing else.
func (r *replicaActor) recoverUnsafe(c *actors.Context, q *msg.RecoverUnsafe) {
	r.drain(c)
	rd, err := r.core.RecoverUnsafe(c.Now())
	if err != nil {
		q.Answer(err)
		return
	}
	r.reportRollback()
	r.becomeOnlyVoter(c, q, rd)
}

// reportRollback reports that this replica continues with a log that may have lost entries. That suspends the deletion of objects.
func (r *replicaActor) reportRollback() {
	if o := &r.host.o; o.Objects != nil && o.Recovered != nil {
		o.Recovered(r.spec.ID, replica.Recovered{Voters: []uint64{r.spec.Self}})
	}
}

// continueAlone continues alone when the only other voter will never vote again. If this replica still knows a leader,
// it first has to notice that the other voter is gone, and continues when that one's node repeats its message.
func (r *replicaActor) continueAlone(c *actors.Context, from msg.NodeID, upTo uint64) {
	r.drain(c)
	if !r.core.CanContinueAlone(from, upTo) {
		return
	}
	if r.core.LeaderKnown() {
		r.core.PeerDown(from, c.Now())
		r.scheduleCampaign(c, r.core.PeerGone(from))
		return
	}
	rd, err := r.core.ContinueAlone()
	if err != nil {
		c.Log().Error().Err(err).Msg("this replica can't continue alone")
		return
	}
	r.becomeOnlyVoter(c, &msg.RecoverUnsafe{Completion: msg.Completion{Done: func(error) {}}}, rd)
}

func (r *replicaActor) becomeOnlyVoter(c *actors.Context, q *msg.RecoverUnsafe, rd replica.Ready) {
	if err := r.appendFrames(rd); err != nil {
		q.Answer(msg.Errorf(kerr.KafkaStorageError, "making this replica the only voter of partition %s of %s: %v", r.spec.ID, r.spec.Topic,
			err))
		r.fail(c, err)
	}
	r.recovering = true
	r.recordOwner(rd)
	self := c.Self()
	r.log.Sync(rd.HardState, func(err error) {
		// A stopped actor has answered the request.
		_ = self.Post(&recovered{q, err})
	})
}

// reopen answers the request, and fails, so that the partition is opened anew.
func (r *replicaActor) reopen(c *actors.Context, m *recovered) {
	if m.err != nil {
		m.err = storageError{m.err}
	}
	m.request.Answer(m.err)
	r.fail(c, errors.Join(errors.New("the replica is now the only voter of its group, and is opened as that"), m.err))
}

// refuseWhileRecovering refuses requests while a recovery is being made durable, and drops other messages. It reports
// whether it did.
func (r *replicaActor) refuseWhileRecovering(m msg.Message) bool {
	if _, last := m.(*recovered); last || !r.recovering {
		return false
	}
	if q, ok := m.(msg.Request); ok {
		q.Refuse(msg.Errorf(kerr.NotLeaderForPartition, "partition %s of %s is being recovered; try again", r.spec.ID, r.spec.Topic))
	}
	return true
}
