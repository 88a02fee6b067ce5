//troupe:norace

package group

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/coordinator/statelog"
	"github.com/troupe/troupe/coordinator/statelog/fakelog"
	"github.com/troupe/troupe/wal/record"
)

// actorTest runs a coordinator on the deterministic dispatcher.
type actorTest struct {
	*testing.T
	steps  *actors.Deterministic
	clock  *clock.Virtual
	system *actors.System
	ref    actors.Ref
	log    *fakelog.Log
	image  *metadata.Image
	// transactions are asked about transactions.
	transactions func(*msg.AddToTransaction)
	diskErr      error // why the disk takes no more
}

func newActorTest(t *testing.T, log *fakelog.Log) *actorTest {
	test := &actorTest{T: t, steps: actors.NewDeterministic(1), clock: clock.NewVirtual(startTime), log: log}
	test.image = metadatatest.New(t).Image()
	test.system = actors.NewSystem(actors.Options{Node: 1, Clock: test.clock, Log: zerolog.Nop(), Dispatcher: test.steps})
	test.startCoordinator()
	return test
}

func (test *actorTest) startCoordinator() {
	var err error
	test.ref, err = test.system.Spawn(statelog.Spec(Options{
		Node: 1, Directory: test.log, Image: func() *metadata.Image { return test.image }, Random: &countingRandom{},
		Static:       map[string]string{"group.initial.rebalance.delay.ms": "0"},
		Transactions: func(q *msg.AddToTransaction) { test.transactions(q) },
		Room:         func(msg.TopicPartition, int) error { return test.diskErr },
	}.statelog()))
	if err != nil {
		test.Fatal(err)
	}
	test.run(0)
}

// newServingTest is a coordinator that coordinates.
func newServingTest(t *testing.T) *actorTest {
	test := newActorTest(t, fakelog.Follower())
	test.log.BecomeLeader()
	test.run(0)
	return test
}

// run lets everything happen, and then time pass.
func (test *actorTest) run(d time.Duration) {
	test.steps.Run()
	for range 10 {
		test.clock.Advance(d / 10)
		test.steps.Run()
	}
}

// answers holds the errors that a request was answered with. There must be at most one.
type answers struct{ codes []string }

func (test *actorTest) post(q request, asked *msg.Completion) *answers {
	a := &answers{}
	asked.Done = func(err error) { a.codes = append(a.codes, code(err)) }
	if err := test.ref.Post(q); err != nil {
		test.Fatal(err)
	}
	test.run(0)
	return a
}

func (test *actorTest) wantAnswers(a *answers, codes ...string) {
	test.Helper()
	if got := strings.Join(a.codes, " "); got != strings.Join(codes, " ") {
		test.Fatalf("answered %q, want %q", got, codes)
	}
}

func (test *actorTest) commitOffset(offset int64) *answers {
	q := &msg.CommitOffsets{Group: "g", Epoch: -1, Retention: -1, Offsets: []msg.CommittedOffset{{Topic: "t", Offset: offset}}}
	return test.post(q, &q.Completion)
}

// fetchOffset is what the coordinator says is committed.
func (test *actorTest) fetchOffset() int64 {
	test.Helper()
	q := &msg.FetchOffsets{Group: "g", MemberEpoch: -1, Offsets: []msg.CommittedOffset{{Topic: "t"}}}
	test.wantAnswers(test.post(q, &q.Completion), "yes")
	return q.Offsets[0].Offset
}

func (test *actorTest) joinGroup(id string) (*msg.JoinGroup, *answers) {
	q := &msg.JoinGroup{Group: "h", MemberID: id, ClientID: "c", ProtocolType: "x", Protocols: []msg.GroupProtocol{{Name: "p"}},
		SessionTimeout: 10 * time.Second, RebalanceTimeout: time.Minute}
	return q, test.post(q, &q.Completion)
}

func TestAnswersWaitForCommit(t *testing.T) {
	test := newServingTest(t)
	first := test.commitOffset(5)
	q := &msg.FetchOffsets{Group: "g", MemberEpoch: -1, All: true}
	fetch := test.post(q, &q.Completion)
	second := test.commitOffset(6)
	test.wantAnswers(first)
	test.wantAnswers(fetch) // it tells what is not committed yet
	test.log.Commit()
	test.run(0)
	test.wantAnswers(first, "yes")
	test.wantAnswers(fetch)
	if q.Offsets[0].Offset != 5 {
		t.Errorf("fetched %d, want 5", q.Offsets[0].Offset)
	}
	test.log.Commit()
	test.run(0)
	test.wantAnswers(second, "yes")
	test.wantAnswers(fetch, "yes")
}

func TestUncommittedChangesAreDiscarded(t *testing.T) {
	test := newServingTest(t)
	test.log.AutoCommit = true
	test.wantAnswers(test.commitOffset(5), "yes")
	test.log.AutoCommit = false
	first := test.commitOffset(6)
	second := test.commitOffset(7)
	test.log.Fail(msg.Errorf(kerr.NotEnoughReplicas, "alone"))
	test.run(time.Second)
	test.wantAnswers(first, "COORDINATOR_NOT_AVAILABLE")
	test.wantAnswers(second, "COORDINATOR_NOT_AVAILABLE")
	if got := test.fetchOffset(); got != 5 {
		t.Errorf("committed %d, want 5", got)
	}
}

func TestFullDiskRefusesCommitsAndJoinsWithoutLoadingAgain(t *testing.T) {
	test := newServingTest(t)
	test.log.AutoCommit = true
	test.wantAnswers(test.commitOffset(5), "yes")
	test.diskErr = errors.New("the disk is full")
	before := test.log.Reads
	test.wantAnswers(test.commitOffset(6), "COORDINATOR_NOT_AVAILABLE")
	_, join := test.joinGroup("")
	test.wantAnswers(join, "COORDINATOR_NOT_AVAILABLE")
	if got := test.fetchOffset(); got != 5 || test.log.Reads != before {
		t.Errorf("committed %d, want 5; the log was read %d times, want 0", got, test.log.Reads-before)
	}
	test.diskErr = nil
	test.wantAnswers(test.commitOffset(7), "yes")
}

func TestFollowerRefusesRequests(t *testing.T) {
	test := newActorTest(t, fakelog.Follower())
	test.wantAnswers(test.commitOffset(5), "NOT_COORDINATOR")
	test.log.BecomeLeader()
	test.run(0)
	joined, newJoin := test.joinGroup("")
	test.log.AutoCommit = true
	if test.wantAnswers(newJoin, "yes"); joined.NewMemberID == "" {
		t.Fatal("no member id")
	}
	_, other := test.joinGroup("")
	test.wantAnswers(other) // until the first has joined again
	test.log.LoseLeadership()
	test.run(0)
	test.wantAnswers(other, "NOT_COORDINATOR")
	test.wantAnswers(test.commitOffset(5), "NOT_COORDINATOR")
	test.log.BecomeLeader()
	test.wantAnswers(test.commitOffset(5), "yes") // noticed by the request, if it comes first
}

func TestLoadingCoordinatorRefusesRequests(t *testing.T) {
	test := newServingTest(t)
	test.log.AutoCommit = true
	for i := range int64(20) {
		test.commitOffset(i)
	}
	test.log.LoseLeadership()
	test.run(0)
	test.log.BecomeLeader()
	q := &msg.ListGroups{}
	a := &answers{}
	q.Done = func(err error) { a.codes = append(a.codes, code(err)) }
	if err := test.ref.Post(q); err != nil {
		t.Fatal(err)
	}
	for range 4 {
		test.steps.Step()
	}
	test.wantAnswers(a, "COORDINATOR_LOAD_IN_PROGRESS")
	test.run(0)
	if got := test.fetchOffset(); got != 19 {
		t.Errorf("committed %d, want 19", got)
	}
}

// A topic may be deleted while the coordinator still loads the offsets that were committed for it. Those that it reads
// afterwards must be removed, too.
func TestOffsetsOfTopicDeletedDuringLoadAreRemoved(t *testing.T) {
	test := newServingTest(t)
	test.log.AutoCommit = true
	for i := range int64(20) {
		test.commitOffset(i)
	}
	test.log.LoseLeadership()
	test.run(0)
	test.log.BecomeLeader()
	for range 3 {
		test.steps.Step()
	}
	if err := test.ref.Post(deletedTopics{{name: "t", id: topicNamed("t")}}); err != nil {
		t.Fatal(err)
	}
	test.run(0)
	if got := test.fetchOffset(); got != -1 {
		t.Errorf("committed %d, want -1", got)
	}
	test.log.LoseLeadership()
	test.run(0)
	test.log.BecomeLeader()
	test.run(0)
	if got := test.fetchOffset(); got != -1 {
		t.Errorf("committed %d after a take-over, want -1", got)
	}
}

// recreateTopic deletes the topic t, if there is one, and creates one with the same name and another id. It notifies the
// coordinator.
func (test *actorTest) recreateTopic(id string) {
	test.Helper()
	next := metadatatest.From(test, test.image)
	var deleted deletedTopics
	if old, ok := test.image.Topic("t"); ok {
		deleted = deletedTopics{{old.Name, old.ID}}
		next.Apply(metadata.TopicDeleted{ID: old.ID})
	}
	if err := test.ref.Post(deleted); err != nil {
		test.Fatal(err)
	}
	test.image = next.Topic("t", topicNamed(id), 0).Image()
	test.run(0)
}

// The topic is deleted while its groups have no coordinator, so the next coordinator removes the offsets. Those that
// were committed for a new topic with the same name stay.
func TestOffsetsOfTopicDeletedWithoutCoordinatorAreRemoved(t *testing.T) {
	test := newServingTest(t)
	test.log.AutoCommit = true
	test.recreateTopic("old")
	test.wantAnswers(test.commitOffset(5), "yes")
	test.log.LoseLeadership()
	test.run(0)
	test.recreateTopic("new")
	for _, next := range []int64{-1, 7, 7} {
		test.log.BecomeLeader()
		test.run(0)
		if got := test.fetchOffset(); got != next {
			t.Errorf("committed %d, want %d", got, next)
		}
		test.wantAnswers(test.commitOffset(7), "yes")
		test.log.LoseLeadership()
		test.run(0)
	}
}

// TestLostTombstonesAreWrittenAgain are forgotten when they are loaded again.
func TestLostTombstonesAreWrittenAgain(t *testing.T) {
	test := newServingTest(t)
	test.log.AutoCommit = true
	test.recreateTopic("old")
	test.wantAnswers(test.commitOffset(5), "yes")
	test.log.AutoCommit = false
	test.recreateTopic("new")
	test.log.Fail(errors.New("the disk is full"))
	test.log.AutoCommit = true
	test.run(time.Second)
	if got := test.fetchOffset(); got != -1 {
		t.Errorf("committed %d, want -1", got)
	}
}

// The previous coordinator stopped after the deletion and before it had removed the offsets. A new one gets no
// notification of that deletion.
func TestOffsetsOfTopicDeletedBeforeStartAreRemoved(t *testing.T) {
	test := newServingTest(t)
	test.log.AutoCommit = true
	test.recreateTopic("old")
	test.wantAnswers(test.commitOffset(5), "yes")
	restart := func(meanwhile func()) {
		test.log.LoseLeadership()
		test.system.Stop(test.ref, func() {})
		test.run(time.Second)
		meanwhile()
		test.startCoordinator()
		test.log.BecomeLeader()
		test.run(0)
	}
	restart(func() {})
	if got := test.fetchOffset(); got != 5 {
		t.Fatalf("committed %d after a restart, want 5", got)
	}
	restart(func() {
		test.image = metadatatest.From(t, test.image).Apply(metadata.TopicDeleted{ID: topicNamed("old")}).
			Topic("t", topicNamed("new"), 0).Image()
	})
	if got := test.fetchOffset(); got != -1 {
		t.Errorf("the new topic of that name begins at %d, want -1", got)
	}
}

// TestUnreadableLogIsRetriedOncePerSecond, however many ask.
func TestUnreadableLogIsRetriedOncePerSecond(t *testing.T) {
	test := newServingTest(t)
	test.log.AutoCommit = true
	test.wantAnswers(test.commitOffset(5), "yes")
	test.log.LoseLeadership()
	test.run(0)
	test.log.ReadErr, test.log.Reads = errors.New("i/o error"), 0
	test.log.BecomeLeader()
	for range 20 {
		test.wantAnswers(test.commitOffset(6), "COORDINATOR_LOAD_IN_PROGRESS")
	}
	if test.log.Reads != 1 {
		t.Errorf("it was read %d times at once", test.log.Reads)
	}
	test.run(time.Second)
	if test.log.Reads != 2 {
		t.Errorf("after a second it was read %d times, want twice", test.log.Reads)
	}
	test.log.ReadErr = nil
	test.run(time.Second)
	if got := test.fetchOffset(); got != 5 {
		t.Errorf("committed %d, want 5", got)
	}
}

func TestUnreadableRecordAffectsOnlyItsGroup(t *testing.T) {
	log := fakelog.Follower()
	now := startTime
	for _, r := range [][]record.Record{
		{offsetRecord("g", namedPartition{"t", 0}, offset{offset: 5})},
		{{Key: []byte{0, 2, 0, 1, 'h'}, Value: []byte{0, 9}}, {Key: []byte("junk"), Value: []byte("x")}},
		{offsetRecord("g", namedPartition{"t", 0}, offset{offset: 6})},
	} {
		b := record.Build(r, now)
		b.Stamp(log.State.HighWatermark, 0)
		log.Batches = append(log.Batches, b)
		log.State.HighWatermark = b.LastOffset() + 1
	}
	test := newActorTest(t, log)
	log.BecomeLeader()
	test.run(0)
	if got := test.fetchOffset(); got != 6 {
		t.Errorf("committed %d, want 6", got)
	}
}

func TestAppendIsRetriedWhenMailboxIsFull(t *testing.T) {
	test := newServingTest(t)
	test.log.AppendErr = msg.ErrMailboxFull
	a := test.commitOffset(5)
	test.run(time.Second)
	test.wantAnswers(a)
	test.log.AppendErr, test.log.AutoCommit = nil, true
	test.run(time.Second)
	test.wantAnswers(a, "yes")
}

func TestSilentMembersExpire(t *testing.T) {
	test := newServingTest(t)
	test.log.AutoCommit = true
	first, _ := test.joinGroup("")
	sync := &msg.SyncGroup{Group: "h", Generation: 1, MemberID: first.NewMemberID}
	test.wantAnswers(test.post(sync, &sync.Completion), "yes")
	_, other := test.joinGroup("")
	test.run(9 * time.Second)
	test.wantAnswers(other)
	test.run(2 * time.Second)
	test.wantAnswers(other, "yes")
}

func TestStoppedCoordinatorAnswersParkedRequests(t *testing.T) {
	test := newServingTest(t)
	test.log.AutoCommit = true
	test.joinGroup("")
	_, other := test.joinGroup("")
	test.log.AutoCommit = false
	pending := test.commitOffset(5)
	test.system.Stop(test.ref, nil)
	test.run(0)
	test.wantAnswers(other, "NOT_COORDINATOR")
	test.wantAnswers(pending, "NOT_COORDINATOR")
}

func TestExpiredLeaseRefusesRequestsAndKeepsState(t *testing.T) {
	test := newServingTest(t)
	test.log.AutoCommit = true
	test.joinGroup("")
	_, parked := test.joinGroup("")
	test.log.State.Lease = fakelog.Lease(startTime)
	test.wantAnswers(test.commitOffset(5), "NOT_COORDINATOR")
	test.wantAnswers(parked)
	test.log.State.Lease = fakelog.Lease(startTime.Add(time.Hour))
	test.wantAnswers(test.commitOffset(5), "yes")
}

func TestGroupsHashAsInKafka(t *testing.T) {
	for group, want := range map[string]int32{"": 0, "a": 47, "my-group": 12, "größe": 7, "polygenelubricants": 0} {
		if got := msg.GroupPartition(group, 50); got != want {
			t.Errorf("group %q is in partition %d, want %d", group, got, want)
		}
	}
}

// The old topic's coordinators have the names of the new one's until they have stopped, and no other image may come.
func TestRecreatedOffsetsTopicHasCoordinators(t *testing.T) {
	test := newServingTest(t)
	test.system.Stop(test.ref, func() {})
	test.run(0)
	test.log.AutoCommit = true
	s := newCoreTest(t)
	s.topic(msg.OffsetsTopic, 1)
	all := NewCoordinators(Options{
		Node: 1, Directory: test.log, Image: func() *metadata.Image { return s.image }, Random: &countingRandom{},
	}, test.system, zerolog.Nop())
	all.Follow(s.image)
	test.run(0)
	all.Follow(metadatatest.From(t, s.image).Apply(metadata.TopicDeleted{ID: topicNamed(msg.OffsetsTopic)}).
		Topic(msg.OffsetsTopic, topicNamed("another"), 1).Image())
	test.run(time.Minute)
	if err := test.system.At(1, msg.GroupCoordinator(0)).Post(deletedTopics{}); err != nil {
		t.Errorf("there is no coordinator: %v", err)
	}
}
