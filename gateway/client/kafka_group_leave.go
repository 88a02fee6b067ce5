package client

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// franz-go revokes its partitions and sends LeaveGroup only after a pending JoinGroup has returned, which can take as long as a session.
// So the member does the first itself, and the second if franz-go does not.

// leavePatience is how long franz-go has to leave the group.
const leavePatience = 500 * time.Millisecond

func (s *kafkaGroupSession) leave(ctx context.Context) error {
	defer s.confirming.Wait()
	defer s.cancelRequests()
	if s.transactional {
		s.committer.Close()
		s.noteRemoval(ctx)
	}
	keepRequests := context.AfterFunc(ctx, s.cancelRequests) // a running callback may wait for a response
	cancel := func() {}
	s.inCallback(func() {
		keepRequests()
		s.leaving = true
		ctx, cancel = revokeBeforeLeaving(ctx, func() { s.listener.partitionsRevoked(s.removePartitions(s.ownedPartitions())) })
	})
	defer cancel()
	defer context.AfterFunc(ctx, s.cancelRequests)() // otherwise closing waits for all outstanding responses
	s.lastID, _ = s.cl.GroupMetadata()
	err := s.leaveGroup(ctx)
	s.cl.Close()
	return wrapError("leaving group "+s.group, err)
}

// noteRemoval reports the partitions as lost if the coordinator no longer knows the member. A transaction can fail for that reason before
// franz-go has noticed it, and leave would call them revoked.
func (s *kafkaGroupSession) noteRemoval(ctx context.Context) {
	if len(s.ownedPartitions()) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, leaveGrace)
	defer cancel()
	q := kmsg.NewPtrHeartbeatRequest()
	q.Group = s.group
	q.MemberID, q.Generation = s.cl.GroupMetadata()
	r, err := q.RequestWith(ctx, s.cl)
	if s.checkID(q.MemberID) != nil || err == nil && r.ErrorCode == kerr.UnknownMemberID.Code {
		s.inCallback(func() { s.listener.partitionsLost(s.removePartitions(s.ownedPartitions())) })
	}
}

// inCallback calls f when no other rebalance callback runs, unless the member has given up its partitions to leave.
func (s *kafkaGroupSession) inCallback(f func()) {
	s.callbackSemaphore <- struct{}{}
	defer func() { <-s.callbackSemaphore }()
	if !s.leaving {
		f()
	}
}

func (s *kafkaGroupSession) leaveGroup(ctx context.Context) error {
	left := make(chan error, 1)
	go func() { left <- s.cl.LeaveGroupContext(ctx) }()
	select {
	case err := <-left:
		return err
	case <-time.After(leavePatience):
	}
	defer s.cancelRequests() // ends the JoinGroup
	if id, _ := s.cl.GroupMetadata(); id != "" {
		s.lastID = id
	}
	return s.sendLeave(ctx, s.cl) // JoinGroup has a connection to itself, so this does not wait behind it
}

func (s *kafkaGroupSession) leaveAgain(ctx context.Context) error {
	return wrapError("leaving group "+s.group, s.sendLeave(ctx, s.backend.adminClient.franz))
}

func (s *kafkaGroupSession) sendLeave(ctx context.Context, cl kmsg.Requestor) error {
	if s.lastID == "" || s.instanceID != nil { // a static member keeps its place
		return nil
	}
	q := &kmsg.LeaveGroupRequest{Group: s.group, MemberID: s.lastID, Members: []kmsg.LeaveGroupRequestMember{{MemberID: s.lastID}}}
	response, err := q.RequestWith(ctx, cl)
	if err != nil || response.ErrorCode == kerr.UnknownMemberID.Code { // franz-go may have left meanwhile
		return err
	}
	return kerr.ErrorForCode(response.ErrorCode)
}
