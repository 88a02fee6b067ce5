package kafka

import (
	"bytes"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// JoinGroup (11) adds a client to a classic group. The response comes when the group's next generation begins.
//
// v1: a rebalance timeout, for which v0 uses the session timeout; v4: the client must rejoin with a member id that it
// is given (KIP-394); v5: static members (KIP-345); v6: flexible; v7: the protocol type in the response; v8: a reason
// (KIP-800); v9: the response can tell the leader to skip the assignment (KIP-814).
func init() {
	a := register(0, 9, (*Server).joinGroup)
	a.maxElements = maxJoinProtocols
	setAnswerSize(a, func(*Server, *kmsg.JoinGroupRequest) int { return 0 }) // the leader's is reserved when it is encoded
}

// maxJoinProtocols bounds the protocols of a member. Its request waits for the rebalance without a reservation.
const maxJoinProtocols = 1000

func (s *Server) joinGroup(c *conn.Call, req *kmsg.JoinGroupRequest) {
	q := &msg.JoinGroup{
		Group: req.Group, MemberID: req.MemberID, InstanceID: req.InstanceID, ClientID: c.ClientID, ClientHost: clientHost(c),
		ProtocolType:     req.ProtocolType,
		SessionTimeout:   time.Duration(req.SessionTimeoutMillis) * time.Millisecond,
		RebalanceTimeout: time.Duration(req.RebalanceTimeoutMillis) * time.Millisecond,
		HandsShake:       c.Version >= 4, SkipsAssignment: c.Version >= 9, Reason: orEmpty(req.Reason),
	}
	if c.Version == 0 {
		q.RebalanceTimeout = q.SessionTimeout
	}
	for _, p := range req.Protocols {
		q.Protocols = append(q.Protocols, msg.GroupProtocol{Name: p.Name, Metadata: bytes.Clone(p.Metadata)})
	}
	c.ReleaseFrame(0) // the request's bytes are copied, and the answer may take long
	if wait := s.waitBeforeJoin(c, req); wait > 0 {
		s.Clock.AfterFunc(wait, func() { c.Resume(func() { s.askToJoin(c, req, q) }) })
		return
	}
	s.askToJoin(c, req, q)
}

// timeForMetadata is how long a client with joinsBeforeMetadata must not become the leader of a group.
const timeForMetadata = 150 * time.Millisecond

// waitBeforeJoin returns the time that a new member needs beyond the group's initial delay. It passes before the coordinator hears of the
// member, so no other member waits for it.
func (s *Server) waitBeforeJoin(c *conn.Call, req *kmsg.JoinGroupRequest) time.Duration {
	if req.MemberID != "" {
		return 0
	}
	wait := timeForMetadata - time.Duration(s.configs.BrokerNumber(s.Image(), "group.initial.rebalance.delay.ms"))*time.Millisecond
	if wait <= 0 || !s.hasQuirk(c.Connection(), joinsBeforeMetadata) {
		return 0
	}
	return wait
}

func (s *Server) askToJoin(c *conn.Call, req *kmsg.JoinGroupRequest, q *msg.JoinGroup) {
	s.askGroup(c, req.Group, q, func(err error) {
		resp := req.ResponseKind().(*kmsg.JoinGroupResponse)
		resp.ErrorCode, resp.Generation = msg.Code(err), -1
		c.Failed(resp.ErrorCode)
		if err != nil {
			// The coordinator may still be using the request, except after MEMBER_ID_REQUIRED, which is the
			// coordinator's own answer.
			if resp.MemberID = req.MemberID; resp.ErrorCode == kerr.MemberIDRequired.Code {
				resp.MemberID = q.NewMemberID
			}
			c.Reply(resp)
			return
		}
		resp.Generation, resp.ProtocolType, resp.Protocol = q.Generation, q.Type, q.Protocol
		resp.LeaderID, resp.MemberID, resp.SkipAssignment = q.Leader, q.NewMemberID, q.Skip
		for _, m := range q.Members {
			resp.Members = append(resp.Members, kmsg.JoinGroupResponseMember{MemberID: m.ID, InstanceID: m.InstanceID,
				ProtocolMetadata: m.Metadata})
		}
		c.Reply(resp)
	})
}
