package group

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

func (s *coreTest) limitMemory(bytes int) {
	s.set = settingsOf(s.image, 1, map[string]string{"max.group.memory.per.coordinator": fmt.Sprint(bytes)})
	s.core.observe(s.image, s.set)
}

// fill sends requests until one gets an error, and fails if more than most come before it.
func (s *coreTest) fill(what string, most int, want *kerr.Error, next func(i int) request) {
	s.t.Helper()
	for i := range most + 1 {
		if got, _ := s.handle(next(i)); got == want.Message {
			if i == 0 {
				s.t.Errorf("%s: got %s for the first request, want it accepted", what, got)
			}
			return
		}
	}
	s.t.Errorf("%s: got no %s in %d requests, want it within %d", what, want.Message, most+1, most)
}

func TestMemoryLimitCoversAllThatClientsAdd(t *testing.T) {
	const limit, size = 256 << 10, 4000
	long := strings.Repeat("x", size)
	for what, next := range map[string]func(i int) request{
		"groups":    func(i int) request { return newCommit(fmt.Sprint(i)) },
		"protocols": func(int) request { return newJoin("g", "", size) },
		"unused member ids": func(int) request {
			q := newJoin("g", "", 0)
			q.ClientID, q.HandsShake = long, true
			return q
		},
		"member ids":    func(i int) request { return newHeartbeat(fmt.Sprint(i, long), "t") },
		"subscriptions": func(i int) request { return newHeartbeat(fmt.Sprint(i), fmt.Sprint(i, long)) },
		"patterns": func(i int) request {
			q := newHeartbeat(fmt.Sprint(i))
			q.Regex = new(fmt.Sprint(i, "x{100}"))
			return q
		},
		"offsets": func(i int) request {
			q := newCommit("g")
			q.Offsets[0].Partition, q.Offsets[0].Metadata = int32(i), long
			return q
		},
	} {
		s := newCoreTest(t)
		s.limitMemory(limit)
		s.fill(what, limit/size, kerr.PolicyViolation, next)
	}
}

func TestAbandonedGroupsOfOnePrefixLeaveRoomForOthers(t *testing.T) {
	for limit, value := range map[string]string{"max.groups.per.coordinator": "20", "max.group.memory.per.coordinator": "262144"} {
		s := newCoreTest(t)
		s.set = settingsOf(s.image, 1, map[string]string{limit: value})
		s.set.shares = configs.StateShares{{Prefix: "shop.", Percent: 50}}
		s.core.observe(s.image, s.set)
		s.fill(limit, 10, kerr.PolicyViolation, func(i int) request { return newCommit(fmt.Sprint("shop.", i)) })
		s.expect(limit+": a group that exists", newCommit("shop.0"), "yes")
		s.expect(limit+": the group of a queue's redrive", newCommit(msg.RedriveGroupPrefix+"shop.0"), kerr.PolicyViolation.Message)
		for i := range 8 {
			s.expect(limit+": a group of another prefix", newCommit(fmt.Sprint("hr.", i)), "yes")
		}
	}
}

func TestGroupsBeyondTheMemoryLimitKeepWorking(t *testing.T) {
	s := newCoreTest(t)
	join, heartbeat := newJoin("classic", "", 10), newHeartbeat("m", "t")
	sync := func(bytes int) *msg.SyncGroup {
		return &msg.SyncGroup{Group: "classic", MemberID: join.NewMemberID, Generation: join.Generation,
			Assignments: []msg.MemberAssignment{{ID: join.NewMemberID, Assignment: make([]byte, bytes)}}}
	}
	s.handle(join)
	s.advance(5 * time.Second)
	s.expect("an assignment", sync(10), "yes")
	s.expect("a consumer", heartbeat, "yes")
	s.expect("a commit", newCommit("offsets"), "yes")

	s.limitMemory(1)
	s.expect("a new group", newCommit("new"), kerr.PolicyViolation.Message)
	s.expect("a new member", newHeartbeat("other", "t"), kerr.PolicyViolation.Message)
	s.expect("a stored offset", newCommit("offsets"), "yes")
	transactional := newCommit("offsets")
	transactional.Transaction = &msg.OffsetsTransaction{}
	if err := s.core.checkMemory(transactional); err != nil {
		t.Errorf("a stored offset in a transaction: got %v, want no error", err)
	}
	s.expect("a consumer that joins again", newHeartbeat("m", "t"), "yes")
	join = newJoin("classic", join.NewMemberID, 10)
	s.expect("a classic member that joins again", join, "yes")
	s.expect("a larger assignment", sync(11), kerr.PolicyViolation.Message)
	s.expect("the same assignment", sync(10), "yes")
}

func TestNewGroupsLeaveRoomForRebalances(t *testing.T) {
	s := newCoreTest(t)
	s.limitMemory(16 * groupOverhead)
	join := newJoin("classic", "", 10)
	s.handle(join)
	s.advance(5 * time.Second)
	s.fill("groups", 16, kerr.PolicyViolation, func(i int) request { return newCommit(fmt.Sprint(i)) })
	// The metadata of a sticky assignor lists the member's partitions, so it grows with the first rebalance.
	s.expect("a member that joins again", newJoin("classic", join.NewMemberID, 3*groupOverhead/2), "yes")
}

func TestDeletedGroupMakesRoom(t *testing.T) {
	s := newCoreTest(t)
	s.limitMemory(3 * groupOverhead)
	s.fill("groups", 3, kerr.PolicyViolation, func(i int) request { return newCommit(fmt.Sprint(i)) })
	s.reload(s.log)
	s.expect("a new group at the next coordinator", newCommit("g"), kerr.PolicyViolation.Message)
	s.expect("deleting", &msg.DeleteGroup{Group: "0"}, "yes")
	s.advance(remeasureDelay)
	s.expect("a new group", newCommit("g"), "yes")
}

func TestOneGroupIsBoundedWithoutASetting(t *testing.T) {
	s := newCoreTest(t)
	s.expect("a commit", newCommit("g"), "yes")
	metadata := strings.Repeat("x", maxName)
	for p := range int32(maxGroupMemory / maxName) {
		s.core.groups["g"].offsets.set(namedPartition{"other", p}, offset{metadata: metadata})
	}
	commit := newCommit("g")
	commit.Offsets[0].Partition = 1
	s.expect("another offset", commit, kerr.InvalidCommitOffsetSize.Message)
	s.expect("a member", newJoin("g", "", 1), kerr.GroupMaxSizeReached.Message)
	s.expect("another group", newCommit("h"), "yes")
	s.limitMemory(2 * maxGroupMemory)
	s.expect("another offset with a higher limit", commit, "yes")
}

func TestWaitingFollowerKeepsNoAssignments(t *testing.T) {
	s := newCoreTest(t)
	follower := newJoin("g", "", 1)
	s.handle(newJoin("g", "", 1))
	s.handle(follower)
	s.advance(7 * time.Second)
	q := &msg.SyncGroup{Group: "g", MemberID: follower.NewMemberID, Generation: follower.Generation,
		Assignments: make([]msg.MemberAssignment, 1)}
	if s.expect("waiting for the leader", q, ""); q.Assignments != nil {
		t.Errorf("got %d kept assignments, want none", len(q.Assignments))
	}
}
