package brokersim

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The methods of this file are those of members that use the classic protocol. They give up all their partitions before
// each rebalance.

const (
	classicSession = 6 * time.Second
	// classicRebalance is how long the others wait for a member that does not join again.
	classicRebalance = 3 * time.Second
)

// stayOrJoin stays in the group, or joins it again if there is a rebalance or the group has forgotten the member.
func (m *chainMember) stayOrJoin() bool {
	if m.epoch > 0 {
		q := kmsg.NewPtrHeartbeatRequest()
		q.Version, q.Group, q.MemberID, q.Generation = 4, m.chain.topic.name, m.id, m.epoch
		_, err := m.call(m.find, m.forget, q, func(r kmsg.Response) int16 { return r.(*kmsg.HeartbeatResponse).ErrorCode })
		if err == nil {
			return true
		}
		m.lose(err)
	}
	joined, err := m.join()
	if err == nil {
		err = m.sync(joined)
	}
	if err != nil {
		m.lose(err)
		return false
	}
	m.trace("has partitions %v in generation %d", m.owned, m.epoch)
	return true
}

// join takes part in a rebalance.
func (m *chainMember) join() (*kmsg.JoinGroupResponse, error) {
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{m.chain.topic.name}}
	q := kmsg.NewPtrJoinGroupRequest()
	q.Version, q.Group, q.ProtocolType = 7, m.chain.topic.name, consumerType
	q.SessionTimeoutMillis, q.RebalanceTimeoutMillis = int32(classicSession.Milliseconds()), int32(classicRebalance.Milliseconds())
	q.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}}
	for {
		q.MemberID = m.id
		r, err := m.call(m.find, m.forget, q, func(r kmsg.Response) int16 {
			if code := r.(*kmsg.JoinGroupResponse).ErrorCode; code != kerr.MemberIDRequired.Code {
				return code
			}
			return 0
		})
		if err != nil {
			m.id = ""
			return nil, err
		}
		got := r.(*kmsg.JoinGroupResponse)
		if m.id = got.MemberID; got.ErrorCode == 0 {
			m.epoch = got.Generation
			return got, nil
		}
	}
}

// sync gets the member's partitions. The leader of the group assigns them, one after the other.
func (m *chainMember) sync(joined *kmsg.JoinGroupResponse) error {
	q := kmsg.NewPtrSyncGroupRequest()
	q.Version, q.Group, q.MemberID, q.Generation = 5, m.chain.topic.name, m.id, m.epoch
	q.ProtocolType, q.Protocol = joined.ProtocolType, joined.Protocol
	if joined.LeaderID == m.id {
		for i, member := range joined.Members {
			var given []int32
			for p := i; p < len(m.chain.topic.partitions); p += len(joined.Members) {
				given = append(given, int32(p))
			}
			a := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: m.chain.topic.name, Partitions: given}}}
			q.GroupAssignment = append(q.GroupAssignment,
				kmsg.SyncGroupRequestGroupAssignment{MemberID: member.MemberID, MemberAssignment: a.AppendTo(nil)})
		}
	}
	r, err := m.call(m.find, m.forget, q, func(r kmsg.Response) int16 { return r.(*kmsg.SyncGroupResponse).ErrorCode })
	if err != nil {
		return err
	}
	a := kmsg.NewConsumerMemberAssignment()
	if b := r.(*kmsg.SyncGroupResponse).MemberAssignment; len(b) > 0 {
		if err := a.ReadFrom(b); err != nil {
			return err
		}
	}
	for _, t := range a.Topics {
		m.owned = append(m.owned, t.Partitions...)
	}
	return nil
}
