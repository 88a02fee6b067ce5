package kafka

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// SyncGroup (14) returns the assignment of a classic group's member, once the group's leader has sent the assignments
// of all members.
//
// v1: throttle time; v3: static members; v4: flexible; v5: protocol type and name are required, checked, and
// returned.
func init() { register(0, 5, (*Server).syncGroup).maxElements = maxSyncAssignments }

// maxSyncAssignments bounds the members that a leader assigns partitions to. Its request waits without a reservation.
const maxSyncAssignments = 50_000

func (s *Server) syncGroup(c *conn.Call, req *kmsg.SyncGroupRequest) {
	if c.Version >= 5 && (req.ProtocolType == nil || req.Protocol == nil) {
		resp := req.ResponseKind().(*kmsg.SyncGroupResponse)
		resp.ErrorCode = kerr.InconsistentGroupProtocol.Code
		c.Failed(resp.ErrorCode)
		c.Reply(resp)
		return
	}
	q := &msg.SyncGroup{
		Group: req.Group, Generation: req.Generation, MemberID: req.MemberID, InstanceID: req.InstanceID,
		ProtocolType: req.ProtocolType, Protocol: req.Protocol,
	}
	for _, a := range req.GroupAssignment {
		q.Assignments = append(q.Assignments, msg.MemberAssignment{ID: a.MemberID, Assignment: bytes.Clone(a.MemberAssignment)})
	}
	c.ReleaseFrame(0) // the request's bytes are copied, and the answer may take long
	s.askGroup(c, req.Group, q, func(err error) {
		resp := req.ResponseKind().(*kmsg.SyncGroupResponse)
		resp.ErrorCode = msg.Code(err)
		c.Failed(resp.ErrorCode)
		if err == nil {
			resp.ProtocolType, resp.Protocol, resp.MemberAssignment = q.Type, q.Chosen, q.Assignment
		}
		c.Reply(resp)
	})
}
