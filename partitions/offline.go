package partitions

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/transfer"
)

// A store may keep its logs on several disks (partitions/directories). When one of them fails, the partitions there go
// offline: they answer every request with KAFKA_STORAGE_ERROR, and their groups elect other leaders at once. They stay
// offline until the next start, or until the node gets another replica of the partition.

// ErrOffline is returned by a Store for a log whose disk has failed.
var ErrOffline = errors.New("its disk has failed")

// reopenLog makes a partition close its log, and open what the store has under the log's name by then.
type reopenLog struct{}

func (reopenLog) Bytes() int { return 0 }

// ReopenLog makes a partition open its log again, because the store wants to move it, or because its disk has failed. The
// partition goes on with the new copy of the log, and keeps its leadership and all requests. It waits while the store
// moves the log.
func (h *Host) ReopenLog(id msg.TopicPartition) {
	if p, here := h.Partition(id); here {
		_ = p.Post(reopenLog{}) // a stopped partition does not use its log
	}
}

// reopenLog carries out the message of that name.
func (r *replicaActor) reopenLog(c *actors.Context) {
	r.drain(c)
	if r.host.files != nil { // file transfers begin again with the new copy
		r.host.files.StopFetching(r.spec.ID)
		r.closeOffers()
	}
	aborted := r.log.Reader().Aborted(0, r.log.NextOffset())
	r.breakPins()
	err := r.log.Close()
	r.log = nil
	if err == nil {
		err = r.openLog(c)
	}
	if r.goOffline(c, err) {
		return
	}
	if err == nil {
		for _, a := range aborted { // the log has stored those before the last saved state, and the core won't find the others again
			r.log.AddAborted(a)
		}
		err = r.core.ReplaceLog(r.log, r.room())
	}
	if err != nil {
		r.fail(c, fmt.Errorf("opening the log again: %w", err))
	}
	r.incoming.openedAt = r.log.LastIndex()
	r.repair.Moved()
	r.watchDamage(c)
	r.reportLogChange()
	r.published.Err = errOldLog // publishes a view of the new log
	r.publish(c.Now())
}

var errOldLog = errors.New("the log has moved")

// goOffline reports whether err means that the log's disk has failed. The partition then goes offline. Its other
// replicas are notified, since a group without traffic would not notice that it is gone.
func (r *replicaActor) goOffline(c *actors.Context, err error) bool {
	if !errors.Is(err, ErrOffline) {
		return false
	}
	r.offline = msg.Errorf(kerr.KafkaStorageError, "partition %s of %s is offline on this node: %v", r.spec.ID, r.spec.Topic, err)
	r.close(r.offline)
	r.announceClosed()
	c.Log().Info().Err(err).Msg("the partition is offline on this node")
	r.reportOffline(c)
	return true
}

// offlineDue reminds an offline replica to notify the other members again.
type offlineDue struct{}

func (offlineDue) Bytes() int { return 0 }

// offlineTicks is the pause between these notifications.
const offlineTicks = 20

// reportOffline makes followers leave this replica, and a leader drop it from the ISR. It repeats that, since the message may be lost, or
// overtake the last acknowledgement.
func (r *replicaActor) reportOffline(c *actors.Context) {
	c.After(r.host.ticks(offlineTicks), offlineDue{})
	if r.host.files == nil || r.assigned == nil {
		return
	}
	for _, m := range r.assigned.Members {
		if m.Node != r.host.o.Node {
			r.disownFollower(m.Node)
		}
	}
}

// disownFollower makes the replica on another node leave a leader on this node, or drop this replica from its ISR if it leads. A request
// for repair that names no member does only that.
func (h *hosted) disownFollower(node msg.NodeID) {
	h.host.files.Send(node, h.spec.ID, transfer.RepairRequest{})
}

// disownSender disowns the sender of an answer to a heartbeat. It follows the leader that was here, as a heartbeat arrived
// after the notification.
func (h *hosted) disownSender(m *Step) {
	if h.host.files != nil && m.Message.GetType() == raftpb.MsgHeartbeatResp {
		h.disownFollower(m.From)
	}
}

// refuseOffline refuses requests while the partition is offline, and drops other messages. It reports whether it did. If
// the node gets another replica of the partition, that one begins with an empty log on another disk.
func (r *replicaActor) refuseOffline(c *actors.Context, m msg.Message) bool {
	if r.offline == nil {
		return false
	}
	switch m := m.(type) {
	case *finish:
		m.done()
	case offlineDue:
		r.reportOffline(c)
	case *Step:
		r.disownSender(m)
	case *msg.Assign:
		if r.assigned = m; m.Self > r.spec.Self {
			r.spec.Self = m.Self
			r.fail(c, errors.Join(errors.New("another replica takes the place of the one on the failed disk"),
				r.host.store.Remove(r.spec.ID.String())))
		}
	case msg.Request:
		m.Refuse(r.offline)
	}
	return true
}
