package partitions

import (
	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/transfer"
	"github.com/troupe/troupe/wal/invariants"
)

// After a failed assertion a replica goes offline, as if its disk had failed: it answers every request with
// KAFKA_STORAGE_ERROR, and its group elects another leader at once. Its state is not saved, and its log stays closed until
// the node restarts.

// assertPublishable checks that the actor has done all that the core has asked for, before readers rely on it.
func (r *replicaActor) assertPublishable(s *msg.State) {
	if r.core.Damage() != nil {
		return
	}
	invariants.AtMost(s.HighWatermark, r.log.NextOffset(), "the log holds all records that a view shows")
	if invariants.Enabled {
		invariants.Equal(s.LogEnd, r.log.NextOffset(), "the log ends where the core expects")
	}
}

// rethrowAssertion continues a recovered panic if it is a failed assertion.
func rethrowAssertion(raised any) {
	if f, ok := raised.(*invariants.Failure); ok {
		panic(f)
	}
}

var _ actors.StateLogger = (*replicaActor)(nil)

// LogState implements actors.StateLogger.
func (r *replicaActor) LogState(e *zerolog.Event) {
	e.Str("topic", r.spec.Topic).Int32("partition", r.spec.ID.Partition).Uint64("raft_id", r.spec.Self)
	if r.core != nil {
		r.core.LogState(e)
	}
	if r.log != nil {
		e.Uint64("log_first_index", r.log.FirstIndex()).Uint64("log_last_index", r.log.LastIndex()).
			Int64("log_next_offset", r.log.NextOffset())
	}
}

// halt closes the replica after a failed assertion. The other members are notified, since a group without ticks would not notice
// that its leader is gone.
func (r *replicaActor) halt(failure error) {
	err := r.haltedError(failure)
	r.failedAssertion, r.idleness.log = failure, nil
	if r.core != nil {
		r.core.Halt(err)
	}
	r.close(err)
	if r.core != nil && r.host.files != nil {
		r.notifyHelpers(transfer.RepairRequest{})
	}
}

func (h *hosted) haltedError(failure error) error {
	return msg.Errorf(kerr.KafkaStorageError, "partition %s of %s is offline on this node until it restarts: %v; requests in flight "+
		"may have taken effect; look up the leader and try again", h.spec.ID, h.spec.Topic, failure)
}

// standby is the actor of a replica whose assertion has failed.
type standby struct {
	*hosted
	err error
}

func (h *hosted) newStandby(failure error) actors.Actor { return standby{h, h.haltedError(failure)} }

func (s standby) Started(*actors.Context) error {
	s.setView(closedView(*s.spec, s.err))
	s.announceClosed()
	return nil
}

func (standby) Idle(*actors.Context)    {}
func (standby) Stopped(*actors.Context) {}

func (s standby) Receive(_ *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case *Step:
		s.disownSender(m)
	case *msg.Wait:
		s.waiters.add(m, s.View().State())
	case newsHeard:
		s.host.linkNews.heard(m.group)
	case msg.Request:
		m.Refuse(s.err)
	}
}
