package group

import (
	"fmt"
	"math/rand"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/statelog"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/wal/record"
)

// handle passes a request to the core and returns its answer: an error code, "yes", or "" if there is none yet. also
// lists the earlier requests that were answered by it.
func (s *coreTest) handle(q request) (answered string, also map[request]string) {
	s.core.Handle(q, s.now)
	return s.collectAnswers(q)
}

// collectAnswers takes what the core wants done.
func (s *coreTest) collectAnswers(q request) (answered string, also map[request]string) {
	out := s.core.TakeEffects()
	s.log.add(out, s.now)
	also = map[request]string{}
	for _, a := range out.Answers {
		if a.Request == q {
			answered = code(a.Err)
		} else {
			also[a.Request] = code(a.Err)
		}
	}
	return answered, also
}

func newJoin(group, id string, metadata int) *msg.JoinGroup {
	return &msg.JoinGroup{Group: group, MemberID: id, ClientID: "c", ProtocolType: "x", SessionTimeout: 10 * time.Second,
		RebalanceTimeout: time.Minute,
		Protocols:        []msg.GroupProtocol{{Name: "p", Metadata: make([]byte, metadata)}}}
}

func newHeartbeat(id string, topics ...string) *msg.HeartbeatConsumer {
	return &msg.HeartbeatConsumer{Group: "g", MemberID: id, ClientID: "c", RebalanceTimeout: time.Minute, Topics: topics,
		Owned: []msg.AssignedTopic{}}
}

func newCommit(group string) *msg.CommitOffsets {
	return &msg.CommitOffsets{Group: group, Epoch: -1, Retention: -1, Offsets: []msg.CommittedOffset{{Topic: "t", Offset: 5}}}
}

// What can't be written to the log, or not be read from it again, is refused alone: nothing is kept of it.
func TestUnstorableRequestsAreRefused(t *testing.T) {
	long, broken := strings.Repeat("x", maxName+1), "\xff"
	join := func(change func(*msg.JoinGroup)) request {
		q := newJoin("g", "", 10)
		change(q)
		return q
	}
	subscribe := func(change func(*msg.HeartbeatConsumer)) request {
		q := newHeartbeat("m", "t")
		change(q)
		return q
	}
	for name, tt := range map[string]struct {
		q    request
		want *kerr.Error
	}{
		"50 MB of metadata": {newJoin("g", "", 50<<20), kerr.UnknownServerError},
		"50 MB of topics": {newHeartbeat("m", strings.Split(strings.Repeat("topic,", 50<<20/6), ",")...),
			kerr.UnknownServerError},
		"a long group id":           {newJoin(long, "", 10), kerr.InvalidGroupID},
		"a broken group id":         {newCommit(broken), kerr.InvalidGroupID},
		"a long protocol":           {join(func(q *msg.JoinGroup) { q.Protocols[0].Name = long }), kerr.InvalidRequest},
		"a broken protocol type":    {join(func(q *msg.JoinGroup) { q.ProtocolType = broken }), kerr.InvalidRequest},
		"a long instance id":        {join(func(q *msg.JoinGroup) { q.InstanceID = &long }), kerr.InvalidRequest},
		"a long client id":          {join(func(q *msg.JoinGroup) { q.ClientID = long[1:] }), kerr.InvalidRequest},
		"a longish instance id":     {join(func(q *msg.JoinGroup) { instance := long[1:]; q.InstanceID = &instance }), kerr.InvalidRequest},
		"a long member id":          {subscribe(func(q *msg.HeartbeatConsumer) { q.MemberID = long }), kerr.InvalidRequest},
		"a broken rack":             {subscribe(func(q *msg.HeartbeatConsumer) { q.Rack = &broken }), kerr.InvalidRequest},
		"a topic that is no text":   {subscribe(func(q *msg.HeartbeatConsumer) { q.Topics[0] = broken }), kerr.InvalidRequest},
		"a broken client id, taken": {join(func(q *msg.JoinGroup) { q.ClientID = broken }), nil},
	} {
		s := newCoreTest(t)
		want := ""
		if tt.want != nil {
			want = tt.want.Message
		}
		if got, _ := s.handle(tt.q); got != want {
			t.Errorf("%s: answered %q, want %q", name, got, want)
		}
		if kept := len(s.core.groups) + len(s.log); tt.want != nil && kept > 0 {
			t.Errorf("%s: something is kept", name)
		}
	}
}

func TestInvalidUTF8MetadataIsReplaced(t *testing.T) {
	s := newCoreTest(t)
	q := newCommit("g")
	q.Offsets[0].Metadata = "a\xffb"
	if got, _ := s.handle(q); got != "yes" {
		t.Fatal(got)
	}
	s.reload(s.log)
	if g, _ := s.core.find("g"); g == nil || g.offsets["t"][0].metadata != "a\uFFFDb" {
		t.Errorf("after a take-over: %+v", g)
	}
}

// Longer metadata does not fit a record, whatever offset.metadata.max.bytes allows.
func TestOffsetMetadataFitsIntoRecord(t *testing.T) {
	s := newCoreTest(t)
	s.core.observe(s.image, settingsOf(s.image, 1, map[string]string{"offset.metadata.max.bytes": "100000"}))
	for length, want := range map[int]error{maxName: nil, maxName + 1: kerr.OffsetMetadataTooLarge} {
		q := newCommit("g")
		q.Offsets[0].Metadata = strings.Repeat("x", length)
		if s.handle(q); q.Offsets[0].Err != want {
			t.Errorf("%d bytes: answered %v, want %v", length, q.Offsets[0].Err, want)
		}
	}
}

// The members of a group may say so much, all together.
func TestGroupMetadataIsBounded(t *testing.T) {
	s := newCoreTest(t)
	const each = 900 << 10
	joined := 0
	for {
		got, _ := s.handle(newJoin("g", "", each))
		if got == "" {
			joined++
			continue
		}
		if got != kerr.GroupMaxSizeReached.Message {
			t.Fatal(got)
		}
		break
	}
	if joined != maxGroupBytes/each {
		t.Errorf("%d members got in", joined)
	}
	if got, _ := s.handle(newCommit("other")); got != "yes" {
		t.Errorf("another group's commit was answered %q", got)
	}
}

// A request may list millions of protocols. Their memory is accounted for, and checking them takes time in proportion
// to their number.
func TestManyProtocolsDoNotDelayOtherGroups(t *testing.T) {
	s := newCoreTest(t)
	endless := func(group string, n int) *msg.JoinGroup {
		q := newJoin(group, "", 0)
		q.ProtocolType, q.Protocols = consumerType, make([]msg.GroupProtocol, n)
		for i := range q.Protocols {
			q.Protocols[i].Name = fmt.Sprint(i)
		}
		return q
	}
	if got, _ := s.handle(endless("g", 150_000)); got != "" {
		t.Errorf("a member with 150,000 protocols was answered %q, want nothing before the rebalance is over", got)
	}
	if got, _ := s.handle(endless("g", 200_000)); got != kerr.GroupMaxSizeReached.Message {
		t.Errorf("one beyond maxJoinBytes was answered %q, want %q", got, kerr.GroupMaxSizeReached.Message)
	}
	if got, _ := s.handle(newCommit("other")); got != "yes" {
		t.Errorf("another group's commit was answered %q, want yes", got)
	}
	consumer := newHeartbeat("m", "t")
	consumer.Group = "h"
	s.handle(consumer)
	many := endless("h", 100_000)
	many.Protocols[0].Metadata = subscriptionTo([]string{"t"}, nil)
	if got, _ := s.handle(many); got != kerr.UnknownServerError.Message {
		t.Errorf("in a consumer group, whose records have all protocols, a member with 100,000 was answered %q, want %q", got,
			kerr.UnknownServerError.Message)
	}
}

// If a leader assigns more than fits a record, it and all waiting members get an error, and the group rebalances again.
func TestOversizedAssignmentRestartsRebalance(t *testing.T) {
	s := newCoreTest(t)
	a, b := newJoin("g", "", 10), newJoin("g", "", 10)
	s.handle(a)
	s.handle(b)
	s.advance(10 * time.Second)
	sync := func(id string, size int) *msg.SyncGroup {
		q := &msg.SyncGroup{Group: "g", Generation: a.Generation, MemberID: id}
		if id == a.Leader {
			q.Assignments = []msg.MemberAssignment{{ID: id, Assignment: make([]byte, size)}}
		}
		return q
	}
	follower := a
	if a.Leader == a.NewMemberID {
		follower = b
	}
	waiting := sync(follower.NewMemberID, 0)
	s.handle(waiting)
	got, also := s.handle(sync(a.Leader, 2<<20))
	if want := kerr.UnknownServerError.Message; got != want || also[waiting] != want {
		t.Fatalf("the leader was answered %q, the follower %q, want both %s", got, also[waiting], want)
	}
	if g, _ := s.core.find("g"); g.classic().state != preparing || len(s.log) != 0 {
		t.Fatalf("the group is %s, and %d records are written", g.classic().state, len(s.log))
	}
	again := []*msg.JoinGroup{newJoin("g", a.NewMemberID, 10), newJoin("g", b.NewMemberID, 10)}
	s.handle(again[0])
	if got, _ := s.handle(again[1]); got != "yes" {
		t.Fatalf("joining again was answered %q", got)
	}
	a = again[0]
	if got, _ := s.handle(sync(a.Leader, 100)); got != "yes" {
		t.Errorf("an assignment that fits was answered %q", got)
	}
}

// A target that is too much for one member is not too much for more.
func TestOversizedTargetSucceedsWithMoreMembers(t *testing.T) {
	s := newCoreTest(t)
	var names []string
	for _, name := range []string{"t1", "t2", "t3"} {
		s.topic(name, 30_000)
		names = append(names, name)
	}
	if got, _ := s.handle(newHeartbeat("a", names...)); got != kerr.UnknownServerError.Message {
		t.Fatalf("one member alone was answered %q", got)
	}
	if got, _ := s.handle(newHeartbeat("b", names...)); got != "yes" {
		t.Fatalf("a second member was answered %q", got)
	}
	for _, r := range s.log.records() {
		if statelog.SizeOf(r) > s.set.maxRecord {
			t.Errorf("a record of %d bytes", statelog.SizeOf(r))
		}
	}
	s.reload(s.log)
	s.advance(time.Hour)
	if g, there := s.core.find("g"); there && len(g.consumer().members.list) != 0 {
		t.Error("a member that was refused its target never times out")
	}
}

func TestEstimatedAssignmentSizeIsLargeEnough(t *testing.T) {
	a := assignment{}
	for i := range 50 {
		for p := range int32(i * 20) {
			a.add(topicNamed(string(rune('a'+i))), p)
		}
	}
	m := &consumerMember{id: "m"}
	newConsumer().setOwned(m, a, a)
	var r record.Record = currentRecord("g", m)
	if size := statelog.SizeOf(r); a.size() < size-100 {
		t.Errorf("a size of %d is guessed for a record of %d", a.size(), size)
	}
}

// cpuTime returns the processor time that this process has used. Other work on the machine does not add to it.
func cpuTime(t *testing.T) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// Ten thousand members that join at once cost the other groups moments, and end up with everything shared out.
func TestManyMembersCanJoinAtOnce(t *testing.T) {
	members := long.Size(2000, 10_000)
	for name, join := range map[string]func(i int) request{
		"consumer": func(i int) request { return newHeartbeat(fmt.Sprintf("m%05d", i), "t") },
		"classic":  func(int) request { return newJoin("g", "", 20) },
	} {
		s := newCoreTest(t)
		s.set.maxRecord = 16 << 20
		s.core.random = rand.New(rand.NewSource(1))
		s.topic("t", 10_000)
		began := cpuTime(t)
		var longest time.Duration // of events
		timed := func(event func()) {
			at := cpuTime(t)
			event()
			longest = max(longest, cpuTime(t)-at)
			s.collectAnswers(nil)
		}
		pass := func(d time.Duration) {
			until := s.now.Add(d)
			for at := s.core.NextDeadline(); !at.After(until); at = s.core.NextDeadline() {
				s.now = at
				timed(func() { s.core.Tick(at) })
			}
			s.now = until
		}
		for i := range members {
			timed(func() { s.core.Handle(join(i), s.now) })
			if i%100 == 0 {
				pass(100 * time.Millisecond)
			}
		}
		pass(5 * time.Second)
		t.Logf("%s: %d members took %s of CPU time, the longest event %s", name, members, cpuTime(t)-began, longest)
		targets := 0
		for _, r := range s.log.records() {
			if r.Key[1] == targetKey {
				targets++
			}
		}
		if targets > members/20 {
			t.Errorf("%s: %d targets were computed for %d members", name, targets, members)
		}
		g, _ := s.core.find("g")
		if k, is := kindAs[*classic](g); is && (k.state != completing || k.size() != members) {
			t.Errorf("the group is %s with %d members", k.state, k.size())
		}
		if k, is := kindAs[*consumer](g); is && (k.targetEpoch != k.epoch || len(k.target) != members) {
			t.Errorf("the group is in epoch %d, its target in %d, for %d members", k.epoch, k.targetEpoch, len(k.target))
		}
		pass(10 * time.Minute)
		t.Logf("%s: when all are silent, the longest event takes %s", name, longest)
		if longest > 10*time.Second || !g.kind.empty() {
			t.Errorf("%s: when all are silent, got %s of CPU time for one event and an empty group: %v; want at most 10s and true",
				name, longest, g.kind.empty())
		}
	}
}
