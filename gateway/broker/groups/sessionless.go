package groups

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
)

// commitFor commits in a transaction, for a member without a session on this node, or for a group without members.
func (g *Groups) commitFor(q *model.CommitRequest, r *Request) error {
	if err := g.checkTransaction(r.From, q.Transaction); err != nil {
		return err
	}
	if q.After != nil || q.Member != "" && q.MemberEpoch <= 0 && q.Transaction != nil {
		return unknownMember(r.Group) // the deliveries are not known here, and only the client's own epoch fences a transaction
	}
	commit := &msg.CommitOffsets{
		Group: r.Group, Epoch: msg.Unassigned, MemberID: q.Member, KnowsEpochs: true, Retention: -1, Offsets: member.Commits(q.Offsets),
	}
	if t := q.Transaction; t != nil {
		commit.Transaction = &msg.OffsetsTransaction{Version: msg.TransactionV2,
			Producer: msg.Producer{TransactionalID: t.TransactionalID, ID: t.ID, Epoch: t.Epoch}}
		if s := g.find(memberKey{r.Group, q.Member}); s != nil && s.serves(r.From) {
			_ = s.ref.Post(committedInTransaction{}) // an error means that the session has ended
		}
	}
	switch {
	case q.Member == "":
	case q.MemberEpoch > 0:
		commit.Epoch = q.MemberEpoch
	default:
		g.commitOwned(commit, r)
		return nil
	}
	g.commitAlone(commit, r)
	return nil
}

func (g *Groups) commitAlone(q *msg.CommitOffsets, r *Request) {
	var only commits
	g.commit(member.Commit{Request: q, Reply: r.Reply}, r.From, r.Out, &only, func(commitAnswered) {})
	if q.MemberID != "" {
		only.stop() // its next commit may go through a session
	}
}

// commitOwned commits for a member whose epoch neither its client nor this node knows, as after a reconnect. The coordinator would accept
// any partition in the current epoch, so those that the member no longer has are rejected here.
func (g *Groups) commitOwned(q *msg.CommitOffsets, r *Request) {
	g.lookUpMember(r, q.MemberID, sizeOfRequest(q), func(m *msg.DescribedMember, err error) {
		if err != nil {
			r.Out.Refuse(r.Reply, err)
			return
		}
		owned := map[member.Place]bool{}
		for _, t := range m.Assigned {
			for _, n := range t.Partitions {
				owned[member.Place{Topic: t.Name, Partition: n}] = true
			}
		}
		for i := range q.Offsets {
			if o := &q.Offsets[i]; !owned[member.Place{Topic: o.Topic, Partition: o.Partition}] {
				o.Err = msg.Errorf(kerr.StaleMemberEpoch, "committing for partition %d of %s: the member no longer has it", o.Partition,
					o.Topic)
			}
		}
		q.Epoch = m.Epoch
		g.commitAlone(q, r)
	})
}

// renewFor passes the heartbeat of a member without a session to its coordinator, so that a client which has reconnected keeps its
// partitions while it processes records. The response is still an error, by which the client of a push learns that it has ended.
func (g *Groups) renewFor(q *model.CreditRequest, r *Request) error {
	if q.After != nil || r.Reply == "" { // not a pull's heartbeat, or that of a Go client, whose epoch must not change unnoticed
		return unknownMember(r.Group)
	}
	g.lookUpMember(r, q.Member, 0, func(m *msg.DescribedMember, err error) {
		if err != nil {
			r.Out.Refuse(r.Reply, unknownMember(r.Group))
			return
		}
		beat := &msg.HeartbeatConsumer{Group: r.Group, MemberID: m.ID, Epoch: m.Epoch, InstanceID: m.InstanceID, ClientID: m.ClientID,
			ClientHost: r.From.host(), RebalanceTimeout: -1, Owned: m.Assigned}
		g.identify(beat, r.From)
		g.heartbeat(r.Group, beat, func() {}, func(*msg.HeartbeatConsumer, error) { r.Out.Refuse(r.Reply, unknownMember(r.Group)) })
	})
	return nil
}

// lookUpMember gets a member from its coordinator. kept is the size of what done refers to.
func (g *Groups) lookUpMember(r *Request, id string, kept int, done func(*msg.DescribedMember, error)) {
	build := func() *msg.DescribeGroup { return &msg.DescribeGroup{Group: r.Group, Consumer: true} }
	coordinateWithRetry(g, r.From, r.Group, kept, build, func(d *msg.DescribeGroup, err error) {
		switch i := slices.IndexFunc(d.Members, func(m msg.DescribedMember) bool { return m.ID == id && !m.Classic && m.Epoch > 0 }); {
		case err == nil && i >= 0:
			done(&d.Members[i], nil)
		case err == nil || errors.Is(err, kerr.GroupIDNotFound):
			done(nil, msg.Errorf(kerr.UnknownMemberID, "group %s has no such member, so nothing was done: pull or push first", r.Group))
		default:
			done(nil, err)
		}
	})
}
