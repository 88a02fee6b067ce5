package brokersim

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
)

// consumerType is the protocol type of consumers.
const consumerType = "consumer"

// classicClient implements the classic protocol. It joins, the leader computes the assignment, and SyncGroup returns
// the member's part. Heartbeats tell it of the next rebalance.
type classicClient struct {
	*member
	// joins is true from a join until the assignment arrives.
	joins  bool
	flying bool // a heartbeat is in flight
}

func (k *classicClient) name() string {
	if k.speaks == eager {
		return "range"
	}
	return "cooperative-sticky"
}

func (k *classicClient) begin() {
	k.join()
	k.every(k.o.heartbeat, k.heartbeat)
}

func (k *classicClient) again() {
	k.epoch = msg.Unassigned
	k.join()
}

// join begins a rebalance, or takes part in one. An eager member first revokes all its partitions.
func (k *classicClient) join() {
	if k.joins {
		return
	}
	k.joins = true
	k.commitNow()
	if k.speaks == eager {
		k.lose()
	}
	k.askToJoin()
}

func (k *classicClient) askToJoin() {
	q := &msg.JoinGroup{
		Group: k.Group.name, MemberID: k.id, InstanceID: k.instance, ClientID: k.String(), ClientHost: "/simulated",
		ProtocolType:   consumerType,
		Protocols:      []msg.GroupProtocol{{Name: k.name(), Metadata: k.subscription()}},
		SessionTimeout: k.o.session, RebalanceTimeout: k.o.rebalance, HandsShake: k.o.handsShake, SkipsAssignment: k.o.handsShake,
	}
	k.ask(q, k.o.rebalance+requestTimeout, func(_ *node, err error) {
		if err == nil {
			k.admitted = k.cluster.Now()
		}
	}, func(err error) { k.joined(q, err) })
}

func (k *classicClient) subscription() []byte {
	s := kmsg.ConsumerMemberMetadata{Version: 3, Topics: []string{k.topic.name}, Generation: k.epoch}
	if has := k.owned(); len(has) > 0 {
		s.OwnedPartitions = []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: k.topic.name, Partitions: has}}
	}
	return s.AppendTo(nil)
}

func (k *classicClient) joined(q *msg.JoinGroup, err error) {
	switch {
	case err == nil:
		k.id, k.epoch = q.NewMemberID, q.Generation
		k.sync(q)
	case errors.Is(err, kerr.MemberIDRequired):
		k.id = q.NewMemberID
		k.askToJoin()
	case errors.Is(err, kerr.RebalanceInProgress):
		k.in(retryAfter, k.askToJoin)
	case errors.Is(err, kerr.UnknownMemberID):
		k.lose()
		k.id, k.epoch = "", msg.Unassigned
		k.in(retryAfter, k.askToJoin)
	case errors.Is(err, kerr.FencedInstanceID):
		k.fenced()
	case k.moved(err), errors.Is(err, kerr.InconsistentGroupProtocol) && k.book.mixed():
		k.in(retryAfter, k.askToJoin)
	default:
		k.odd("a join", err)
	}
}

// sync requests the assignment, and sends everyone's if this member is the leader.
func (k *classicClient) sync(joined *msg.JoinGroup) {
	q := &msg.SyncGroup{Group: k.Group.name, Generation: k.epoch, MemberID: k.id, InstanceID: k.instance, ProtocolType: joined.Type,
		Protocol: joined.Protocol}
	if joined.Leader == k.id && !joined.Skip && len(joined.Members) > 0 {
		q.Assignments = k.assign(joined.Members)
	}
	sent := k.cluster.Now()
	k.ask(q, k.o.rebalance+requestTimeout, func(_ *node, err error) {
		if err == nil {
			k.book.answered(k.member, q.MemberID, q.Generation, k.assigned(q.Assignment))
		}
	}, func(err error) { k.synced(q, sent, err) })
}

// assigned decodes an assignment.
func (k *classicClient) assigned(b []byte) (all []int32) {
	if len(b) == 0 {
		return nil
	}
	a := kmsg.NewConsumerMemberAssignment()
	if err := a.ReadFrom(b); err != nil {
		k.odd("a sync", err)
	}
	for _, t := range a.Topics {
		if t.Topic == k.topic.name {
			all = append(all, t.Partitions...)
		}
	}
	return all
}

func (k *classicClient) synced(q *msg.SyncGroup, sent time.Duration, err error) {
	switch {
	case err == nil:
		k.joins = false
		k.sure = sent
		mine := k.assigned(q.Assignment)
		if k.get(mine); k.gives(mine) {
			k.in(k.handOver(), func() { k.handedOver(q.Generation, mine) })
		}
	case errors.Is(err, kerr.RebalanceInProgress):
		k.rejoin()
	case errors.Is(err, kerr.UnknownMemberID):
		k.id = ""
		k.joins = false
		k.lost(err)
	case errors.Is(err, kerr.IllegalGeneration):
		k.joins = false
		k.lost(err)
	case errors.Is(err, kerr.FencedInstanceID):
		k.fenced()
	case k.moved(err), errors.Is(err, kerr.InconsistentGroupProtocol) && k.book.mixed():
		k.in(retryAfter, k.rejoin)
	default:
		k.odd("a sync", err)
	}
}

// handedOver revokes the partitions that the member must not keep, and joins again so that they can be assigned to
// others.
func (k *classicClient) handedOver(generation int32, mine []int32) {
	if k.epoch == generation && !k.joins {
		k.commitNow()
		k.keep(mine)
		k.join()
	}
}

func (k *classicClient) rejoin() {
	k.joins = false
	k.join()
}

func (k *classicClient) heartbeat() {
	if k.joins || k.flying {
		return
	}
	k.flying = true
	q := &msg.HeartbeatGroup{Group: k.Group.name, Generation: k.epoch, MemberID: k.id, InstanceID: k.instance}
	sent := k.cluster.Now()
	k.ask(q, requestTimeout, nil, func(err error) { k.beaten(q, sent, err) })
}

func (k *classicClient) beaten(q *msg.HeartbeatGroup, sent time.Duration, err error) {
	k.flying = false
	if k.joins || q.Generation != k.epoch {
		return // the answer belongs to an earlier generation
	}
	switch {
	case err == nil:
		k.sure = sent
	case k.moved(err):
	case errors.Is(err, kerr.RebalanceInProgress):
		k.join()
	case errors.Is(err, kerr.UnknownMemberID):
		k.id = ""
		k.lost(err)
	case errors.Is(err, kerr.IllegalGeneration):
		k.lost(err)
	case errors.Is(err, kerr.FencedInstanceID):
		k.fenced()
	default:
		k.odd("a heartbeat", err)
	}
}

// leave tells the coordinator that the member leaves. A static member sends nothing and keeps its place.
func (k *classicClient) leave(done func()) {
	k.joins = true // stops the heartbeats
	if k.instance != nil || k.id == "" {
		done()
		return
	}
	q := &msg.LeaveGroup{Group: k.Group.name, Members: []msg.LeavingMember{{ID: k.id}}}
	k.ask(q, requestTimeout, nil, func(error) { done() })
}

// assign computes the assignment for the leader. Members keep what they own, up to an even share. Unowned partitions go
// to the members with fewer. A partition that moves from one member to another is not assigned yet (KIP-429): its owner
// revokes it and joins again.
func (k *classicClient) assign(members []msg.JoinedMember) []msg.MemberAssignment {
	claims := k.claims(members)
	share := shares(claims, len(k.topic.partitions))
	owner := make([]int, len(k.topic.partitions))
	for p := range owner {
		owner[p] = -1
	}
	for i, c := range claims {
		for _, p := range c.has[:min(share[i], len(c.has))] {
			owner[p] = i
			share[i]--
		}
	}
	given := make([][]int32, len(claims))
	for p, i := range owner {
		if i < 0 {
			i = slices.IndexFunc(share, func(left int) bool { return left > 0 })
			share[i]--
			if claimed(claims, int32(p)) {
				continue
			}
		}
		given[i] = append(given[i], int32(p))
	}
	all := make([]msg.MemberAssignment, len(claims))
	for i, c := range claims {
		a := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: k.topic.name, Partitions: given[i]}}}
		all[i] = msg.MemberAssignment{ID: c.id, Assignment: a.AppendTo(nil)}
	}
	return all
}

// claim lists the partitions that a member says it owns, without those that another member owns with a later
// generation.
type claim struct {
	id         string
	generation int32
	has        []int32
}

func claimed(claims []claim, p int32) bool {
	return slices.ContainsFunc(claims, func(c claim) bool { return slices.Contains(c.has, p) })
}

// claims decodes the members' subscriptions. Members with the most partitions come first.
func (k *classicClient) claims(members []msg.JoinedMember) []claim {
	var all []claim
	for _, m := range members {
		s := kmsg.NewConsumerMemberMetadata()
		if err := s.ReadFrom(m.Metadata); err != nil {
			k.odd("a join", err)
		}
		c := claim{id: m.ID, generation: s.Generation}
		for _, t := range s.OwnedPartitions {
			c.has = append(c.has, t.Partitions...)
		}
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b claim) int { return cmp.Or(cmp.Compare(b.generation, a.generation), cmp.Compare(a.id, b.id)) })
	for i := range all {
		all[i].has = slices.DeleteFunc(all[i].has, func(p int32) bool { return claimed(all[:i], p) })
	}
	slices.SortStableFunc(all, func(a, b claim) int { return len(b.has) - len(a.has) })
	return all
}

// shares returns how many partitions each member gets.
func shares(claims []claim, partitions int) []int {
	all := make([]int, len(claims))
	for i := range all {
		if all[i] = partitions / len(claims); i < partitions%len(claims) {
			all[i]++
		}
	}
	return all
}
