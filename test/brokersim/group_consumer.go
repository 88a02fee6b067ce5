package brokersim

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// consumerClient implements the consumer protocol (KIP-848). It sends heartbeats with the partitions that it owns, and
// gets its target assignment in return.
type consumerClient struct {
	*member
	flying bool
	// full means that the next heartbeat has all fields, changed that it has the member's partitions.
	full, changed bool
	interval      time.Duration
	// beats counts the scheduled heartbeats. Only the latest one is sent.
	beats int
	// target is the member's target assignment. moves is true while the member revokes other partitions.
	target []int32
	moves  bool
	// standbys are the standby tasks of a member of a streams group (group_streams.go).
	standbys []int32
}

// begin joins the group with an id that the client has chosen.
func (k *consumerClient) begin() {
	k.id = fmt.Sprintf("%s/%d.%d", k.Group.name, k.place, k.starts)
	k.again()
}

func (k *consumerClient) again() {
	k.lose()
	k.standbys = nil
	k.epoch, k.full, k.changed, k.moves = 0, true, false, false
	k.beatIn(retryAfter)
}

// beatIn schedules the next heartbeat.
func (k *consumerClient) beatIn(d time.Duration) {
	k.beats++
	beat := k.beats
	k.in(d, func() {
		if beat == k.beats {
			k.heartbeat()
		}
	})
}

func (k *consumerClient) heartbeat() {
	if k.flying {
		return
	}
	k.flying = true
	q := &msg.HeartbeatConsumer{
		Group: k.Group.name, MemberID: k.id, Epoch: k.epoch, InstanceID: k.instance, ClientID: k.String(), ClientHost: "/simulated",
		RebalanceTimeout: -1,
	}
	if k.full {
		q.RebalanceTimeout, q.Topics = k.o.rebalance, []string{k.topic.name}
	}
	if k.full || k.changed {
		q.Owned = k.named()
	}
	k.full, k.changed = false, false
	sent := k.cluster.Now()
	k.send(q, func(err error) {
		if err == nil && q.Assignment != nil {
			k.book.answered(k.member, q.NewMemberID, q.NewEpoch, k.assigned(q))
		}
	}, func(err error) {
		k.flying = false
		k.beaten(q, sent, err)
	})
}

// send sends a heartbeat in the member's protocol. The functions are those of ask.
func (k *consumerClient) send(q *msg.HeartbeatConsumer, answered, done func(error)) {
	if k.speaks == streaming {
		k.sendAsThread(q, answered, done)
		return
	}
	k.ask(q, requestTimeout, func(_ *node, err error) { answered(err) }, done)
}

// named returns the member's partitions in the protocol's format.
func (k *consumerClient) named() []msg.AssignedTopic {
	all := []msg.AssignedTopic{}
	if has := k.owned(); len(has) > 0 {
		all = append(all, msg.AssignedTopic{Topic: k.topic.partitions[0].Topic, Partitions: has})
	}
	return all
}

func (k *consumerClient) assigned(q *msg.HeartbeatConsumer) (all []int32) {
	for _, t := range *q.Assignment {
		if t.Topic == k.topic.partitions[0].Topic {
			all = append(all, t.Partitions...)
		}
	}
	return all
}

func (k *consumerClient) beaten(q *msg.HeartbeatConsumer, sent time.Duration, err error) {
	switch {
	case err == nil:
		k.id, k.epoch, k.interval = q.NewMemberID, q.NewEpoch, q.Interval
		if !k.moves {
			k.sure = sent // the time to revoke partitions runs from when the member was told to
		}
		k.beatIn(k.interval)
		if q.Assignment != nil {
			k.move(k.assigned(q))
		}
	case errors.Is(err, kerr.UnreleasedInstanceID) && k.rival():
		k.fenced()
	case k.moved(err), errors.Is(err, kerr.UnreleasedInstanceID):
		k.full = true
		k.beatIn(4 * retryAfter)
	case errors.Is(err, kerr.UnknownMemberID), errors.Is(err, kerr.FencedMemberEpoch), errors.Is(err, kerr.GroupIDNotFound):
		k.lost(err)
	case errors.Is(err, kerr.FencedInstanceID):
		k.fenced()
	default:
		k.odd("a heartbeat", err)
	}
}

// move applies the target assignment of a heartbeat. Revoking partitions takes a while, during which heartbeats
// continue.
func (k *consumerClient) move(to []int32) {
	k.target = to
	switch {
	case k.moves:
	case k.gives(to):
		k.moves = true
		k.in(k.handOver(), k.handedOver)
	default:
		k.arrive()
	}
}

func (k *consumerClient) handedOver() {
	if k.moves {
		k.moves = false
		k.commitNow()
		k.arrive()
	}
}

// arrive takes the partitions of the target assignment, and confirms that at once.
func (k *consumerClient) arrive() {
	gave := k.keep(k.target)
	if got := k.get(k.target); gave || got {
		k.changed = true
		k.beatIn(k.travel())
	}
}

// leave tells the coordinator that the member leaves: for good, or temporarily if it is static.
func (k *consumerClient) leave(done func()) {
	k.flying = true // stops the heartbeats
	q := &msg.HeartbeatConsumer{Group: k.Group.name, MemberID: k.id, Epoch: -1, InstanceID: k.instance, RebalanceTimeout: -1}
	if k.instance != nil {
		q.Epoch = -2
	}
	k.send(q, func(error) {}, func(error) { done() })
}
