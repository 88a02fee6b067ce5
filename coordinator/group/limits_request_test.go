package group

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

func (s *coreTest) expect(what string, q request, want string) {
	s.t.Helper()
	if got, _ := s.handle(q); got != want {
		s.t.Fatalf("%s: got %q, want %q", what, got, want)
	}
}

func TestGroupLimitRejectsOnlyNewGroups(t *testing.T) {
	s := newCoreTest(t)
	for _, id := range []string{"a", "b", "c"} {
		s.expect("a commit without a limit", newCommit(id), "yes")
	}
	s.set = settingsOf(s.image, 1, map[string]string{"max.groups.per.coordinator": "2"})
	s.reload(s.log)
	transactional := newCommit("g")
	transactional.Transaction = &msg.OffsetsTransaction{}
	transactional.Offsets[0].Err = kerr.UnknownTopicOrPartition // so that no transaction coordinator is asked
	for _, q := range []request{newCommit("g"), newJoin("g", "", 1), newHeartbeat("m", "t"), transactional} {
		s.expect(fmt.Sprintf("%T for a new group", q), q, kerr.PolicyViolation.Message)
	}
	for _, id := range []string{"a", "b", "c"} {
		s.expect("a commit of a stored group", newCommit(id), "yes")
	}
	s.expect("deleting", &msg.DeleteGroup{Group: "a"}, "yes")
	s.expect("a new group at the limit", newCommit("g"), kerr.PolicyViolation.Message)
	s.expect("deleting", &msg.DeleteGroup{Group: "b"}, "yes")
	s.expect("a new group below the limit", newCommit("g"), "yes")
}

// Every record of an offset repeats the group's id, which a request has once.
func TestLongGroupIDDoesNotMultiplyMemory(t *testing.T) {
	s := newCoreTest(t)
	id := strings.Repeat("g", maxName)
	commit := func(from, n int) *msg.CommitOffsets {
		q := &msg.CommitOffsets{Group: id, Epoch: -1, Retention: -1}
		for p := range n {
			q.Offsets = append(q.Offsets, msg.CommittedOffset{Topic: "t", Partition: int32(from + p)})
		}
		return q
	}
	s.expect("a commit beyond maxCommitBytes", commit(0, 300), kerr.InvalidCommitOffsetSize.Message)
	s.expect("a smaller commit", commit(0, 10), "yes")
	const most = maxGroupBytes / maxName
	for p := range int32(most) {
		s.core.groups[id].offsets.set(namedPartition{"t", p}, offset{})
	}
	s.expect("one more partition", commit(most, 1), kerr.InvalidCommitOffsetSize.Message)
	s.core.groups[id].offsets.set(namedPartition{"t", most}, offset{})
	s.expect("a partition that is stored beyond the limit", commit(most, 1), "yes")
}

func TestJournalKeepsOnlyTheStartOfReasons(t *testing.T) {
	s := newCoreTest(t)
	join := newJoin("g", "", 1)
	join.Reason = strings.Repeat("x", 1<<20)
	leave := &msg.LeaveGroup{Group: "g", Members: []msg.LeavingMember{{Reason: join.Reason}}}
	s.handle(join)
	s.advance(5 * time.Second)
	leave.Members[0].ID = join.NewMemberID
	s.expect("leaving", leave, "yes")
	for _, e := range s.core.groups["g"].journal.all() {
		if len(e.Why) > 2*maxReasonBytes {
			t.Errorf("event %s: got a reason of %d bytes, want about %d", e.What, len(e.Why), maxReasonBytes)
		}
	}
}

func TestReasonsHaveNoControlCharacters(t *testing.T) {
	if got, want := shortReason("a\n\x1b[2Jb\u202ec\xff ü"), "a  [2Jb c ü"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestHeartbeatListsAreBounded(t *testing.T) {
	s := newCoreTest(t)
	s.expect("too many empty names", newHeartbeat("m", make([]string, maxHeartbeatItems+1)...), kerr.InvalidRequest.Message)
	join := newHeartbeat("m", make([]string, 10_000)...)
	s.expect("repeated names", join, "yes")
	if got := cap(s.core.groups["g"].consumer().members.get("m").topics); got != 1 {
		t.Errorf("got memory for %d names, want 1", got)
	}
	q := newHeartbeat("m")
	q.Epoch, q.Owned = join.NewEpoch, []msg.AssignedTopic{{Partitions: make([]int32, maxHeartbeatItems)}}
	s.expect("too many partitions", q, kerr.InvalidRequest.Message)
}

func TestOwnedPartitionsMayComeInAnyOrder(t *testing.T) {
	a, b := topicNamed("a"), topicNamed("b")
	got := assignmentOf([]msg.AssignedTopic{{Topic: a, Partitions: []int32{3, 1}}, {Topic: b}, {Topic: a, Partitions: []int32{3, 0}}})
	if want := (assignment{a: {0, 1, 3}}); !got.equal(want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSubscriptionsOfConsumerGroupAreBounded(t *testing.T) {
	s := newCoreTest(t)
	names := make([]string, 25)
	for i := range names {
		names[i] = fmt.Sprint(i, strings.Repeat("t", 32_000))
	}
	const most = maxGroupBytes / (25 * 32_020)
	s.expect("the first member", newHeartbeat("first", names...), "yes")
	k := s.core.groups["g"].consumer()
	add := func(id string, topics []string) {
		k.members.add(id, &consumerMember{id: id, topics: topics, assigned: assignment{}, revoking: assignment{}})
	}
	for i := range 2 * most {
		add(fmt.Sprint("same", i), k.members.get("first").topics)
	}
	s.expect("a member among many with one subscription", newHeartbeat("second", names...), "yes")
	for i := range most {
		add(fmt.Sprint("other", i), slices.Clone(names))
	}
	s.expect("a member among many with their own", newHeartbeat("third", names...), kerr.GroupMaxSizeReached.Message)
	classic := newJoin("g", "", 0)
	classic.ProtocolType, classic.Protocols[0].Metadata = consumerType, subscriptionTo(names, nil)
	s.expect("a classic member", classic, kerr.GroupMaxSizeReached.Message)
	s.expect("a member that joins again", newHeartbeat("second", names...), "yes")
}

func TestClassicGroupWithTooManyTopicsReadsAll(t *testing.T) {
	names := make([]string, maxSubscribedTopics+1)
	for i := range names {
		names[i] = fmt.Sprint(i)
	}
	k := &classic{protocolType: consumerType, protocol: "p"}
	k.members.add("m", &member{protocols: []msg.GroupProtocol{{Name: "p", Metadata: subscriptionTo(names, nil)}}})
	if got := k.subscribedTopics(); got != nil {
		t.Errorf("got %d remembered topics, want none", len(got))
	}
}

func TestUniformStopsAtItsStepLimitWithCompleteTarget(t *testing.T) {
	s := largeGroup(100, uniform(new(largeGroup(1, nil)).input()))
	s.topics[s.members[0].topics[0]] += 50
	u := newUniform(s.input())
	u.steps = maxAssignorSteps - 100
	u.assign(s.members)
	if extra := u.steps - maxAssignorSteps; extra > 100 {
		t.Errorf("got %d steps beyond the limit, want at most 100", extra)
	}
	result := map[string]assignment{}
	for _, share := range u.shares {
		for _, partitions := range share.assigned {
			slices.Sort(partitions)
		}
		result[share.id] = share.assigned
	}
	s.check(t, result)
	for i := range s.members {
		s.members[i].before = result[s.members[i].id]
	}
	s.checkEven(t, uniform(s.input()))
}
