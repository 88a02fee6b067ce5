//troupe:norace

package controller

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/record"
)

// actorTest runs a controller on the deterministic dispatcher.
type actorTest struct {
	t       *testing.T
	steps   *actors.Deterministic
	clock   *clock.Virtual
	system  *actors.System
	ref     actors.Ref
	log     *fakeLog
	options Options
	applied []*metadata.Image
	changes []metadata.Changes
	before  func() // called first by Applied
	printed bytes.Buffer
}

func newActorTest(t *testing.T, seed uint64, log *fakeLog) *actorTest {
	test := &actorTest{t: t, steps: actors.NewDeterministic(seed), clock: clock.NewVirtual(time.UnixMilli(1000)), log: log}
	test.system = actors.NewSystem(actors.Options{Node: 1, Clock: test.clock, Log: zerolog.New(&test.printed), Dispatcher: test.steps})
	test.options = Options{
		Node:     msg.Registration{ID: 1, Incarnation: "first", Directory: "dir1", MinLevel: 1, MaxLevel: metadata.FeatureLevel},
		Founding: Founding{ClusterID: "troupe-1", Quorum: []metadata.Quorum{{Node: 1, Directory: "dir1", RaftID: 1, Voter: true}}},
		Log:      log, Random: &countingRandom{},
		Applied: func(i *metadata.Image, c metadata.Changes) {
			if test.before != nil {
				test.before()
			}
			test.applied, test.changes = append(test.applied, i), append(test.changes, c)
		},
	}
	return test
}

func (test *actorTest) start() *actorTest {
	var err error
	if test.ref, err = test.system.Spawn(Spec(test.options)); err != nil {
		test.t.Fatal(err)
	}
	test.steps.Run()
	return test
}

// run lets everything happen that has no need of time, then some time pass.
func (test *actorTest) run() {
	test.steps.Run()
	test.clock.Advance(recheckDelay)
	test.steps.Run()
}

// createRequest is a request under way.
type createRequest struct {
	*msg.CreateTopics
	answers []error
}

func (test *actorTest) createTopic(topic string) *createRequest {
	a := &createRequest{CreateTopics: &msg.CreateTopics{Topics: []*msg.NewTopic{{Name: topic, Partitions: 1, ReplicationFactor: 1}}}}
	a.Done = func(err error) {
		if _, ok := test.image().Topic(topic); err == nil && a.Topics[0].Err == nil && !ok {
			test.t.Errorf("topic %s is answered before the node has applied it", topic)
		}
		a.answers = append(a.answers, err)
	}
	if err := test.ref.Post(a.CreateTopics); err != nil {
		test.t.Fatal(err)
	}
	return a
}

func (test *actorTest) image() *metadata.Image {
	if len(test.applied) == 0 {
		return metadata.Empty()
	}
	return test.applied[len(test.applied)-1]
}

func (test *actorTest) wantAnswers(a *createRequest, codes ...int16) {
	test.t.Helper()
	var got []int16
	for _, err := range a.answers {
		got = append(got, msg.Code(err))
	}
	if !slices.Equal(got, codes) {
		test.t.Fatalf("topic %s: answered %v, want %v", a.Topics[0].Name, a.answers, codes)
	}
}

// newFoundedCluster returns a controller that has founded its cluster.
func newFoundedCluster(t *testing.T) *actorTest {
	test := newActorTest(t, 1, &fakeLog{state: msg.State{Leader: msg.NoNode}}).start()
	test.log.becomeLeader()
	test.run()
	test.log.commit()
	test.run()
	if got := test.image().ClusterID(); got != "troupe-1" {
		t.Fatalf("cluster id %q", got)
	}
	return test
}

func TestActorAnswersWhenCommittedAndApplied(t *testing.T) {
	test := newFoundedCluster(t)
	a := test.createTopic("a")
	test.run()
	test.wantAnswers(a)
	test.log.commit()
	test.run()
	test.wantAnswers(a, 0)
}

// Leadership that begins in the epoch that the actor has seen already is noticed, though no waiter is woken by it.
func TestActorNoticesLeadershipWithoutNewEpoch(t *testing.T) {
	test := newActorTest(t, 1, &fakeLog{state: msg.State{Leader: msg.NoNode, Epoch: 4}}).start()
	test.log.state.Role, test.log.state.Leader = msg.Leader, 1
	test.run()
	if test.log.pending == nil {
		t.Fatal("nothing is proposed")
	}
}

func TestWaitingRequestsShareOneRound(t *testing.T) {
	test := newFoundedCluster(t)
	first := test.createTopic("first")
	test.run()
	var others []*createRequest
	for n := range 50 {
		others = append(others, test.createTopic(fmt.Sprint("t", n)))
	}
	test.run()
	test.log.commit()
	test.run()
	test.wantAnswers(first, 0)
	if got := test.log.pending.Batches[0].Count(); got != 150 {
		t.Errorf("the second round has %d records, want 3 for each of 50 topics", got)
	}
	test.log.commit()
	test.run()
	for _, a := range others {
		test.wantAnswers(a, 0)
	}
}

func TestFailedAppendIsAnswered(t *testing.T) {
	for _, c := range []struct {
		err  error
		code int16
	}{
		{msg.Errorf(kerr.KafkaStorageError, "disk full"), kerr.KafkaStorageError.Code},
		{msg.Errorf(kerr.NotLeaderForPartition, "moved"), kerr.RequestTimedOut.Code},
		{msg.Errorf(kerr.FencedLeaderEpoch, "moved"), kerr.NotController.Code},
		{msg.ErrStopped, kerr.RequestTimedOut.Code},
	} {
		test := newFoundedCluster(t)
		a := test.createTopic("a")
		test.run()
		test.log.fail(c.err)
		test.run()
		test.wantAnswers(a, c.code)
		// No trace: the same topic can be made.
		again := test.createTopic("a")
		test.run()
		test.log.commit()
		test.run()
		test.wantAnswers(again, 0)
	}
}

func TestRefusedAppendIsAnswered(t *testing.T) {
	test := newFoundedCluster(t)
	test.log.appendErr = msg.ErrMailboxFull
	a := test.createTopic("a")
	test.run()
	test.wantAnswers(a, kerr.ThrottlingQuotaExceeded.Code)
	test.log.appendErr = msg.ErrStopped
	b := test.createTopic("b")
	test.run()
	test.wantAnswers(b, kerr.NotController.Code)
	if len(test.image().Topics()) != 0 {
		t.Error("a refused topic is in the image")
	}
}

func TestLostLeadershipRefusesRequests(t *testing.T) {
	test := newFoundedCluster(t)
	inFlight := test.createTopic("flying")
	test.run()
	waiting := test.createTopic("waiting")
	test.steps.Run()
	test.log.loseLeadership()
	test.run()
	test.wantAnswers(inFlight, kerr.RequestTimedOut.Code)
	test.wantAnswers(waiting, kerr.NotController.Code)
	late := test.createTopic("late")
	test.run()
	test.wantAnswers(late, kerr.NotController.Code)
	// As a follower it applies what the other node decides.
	test.log.add(record.Build([]record.Record{metadata.Encode(metadata.TopicCreated{ID: msg.TopicID{15: 99}, Name: "late"})},
		time.UnixMilli(0)))
	test.run()
	if _, ok := test.image().Topic("late"); !ok {
		t.Error("the follower has not applied the leader's batch")
	}
}

// A starting node receives only the last image, however long the log is.
func TestStartingNodeGetsOnlyTheLastImage(t *testing.T) {
	log := newFoundedCluster(t).log
	for n := range 30 {
		change := metadata.Encode(metadata.TopicCreated{ID: msg.TopicID{15: byte(n + 50)}, Name: fmt.Sprint("t", n)})
		gone := metadata.Encode(metadata.TopicDeleted{ID: msg.TopicID{15: byte(n + 50)}})
		log.add(record.Build([]record.Record{change}, time.UnixMilli(0)))
		if n > 0 {
			log.add(record.Build([]record.Record{gone}, time.UnixMilli(0)))
		}
	}
	log.waits = nil
	test := newActorTest(t, 1, log)
	test.options.Node.Incarnation = "second"
	test.start()
	if len(test.applied) != 1 || len(test.changes[0].Created) != 1 || len(test.changes[0].Deleted) != 0 {
		t.Fatalf("Applied was called %d times, first with %+v; want once", len(test.applied), test.changes)
	}
	if log.pending == nil {
		t.Error("the new incarnation is not registered")
	}
}

// If the node's Applied panics, waiting requests are refused and the node receives the image again. The log is not read again.
func TestRevisitReportsTopicAgain(t *testing.T) {
	test := newFoundedCluster(t)
	test.createTopic("orders")
	test.run()
	test.log.commit()
	test.run()
	topic, ok := test.image().Topic("orders")
	if !ok {
		t.Fatal("there is no topic")
	}
	before := len(test.changes)
	_ = test.ref.Post(Revisit(topic.ID))
	_ = test.ref.Post(Revisit(msg.TopicID{9})) // deleted meanwhile
	test.run()
	if calls := test.changes[before:]; len(calls) != 1 || len(calls[0].Moved) != 1 || calls[0].Moved[0] != topic {
		t.Fatalf("got the calls of Applied %+v", calls)
	}
}

func TestActorRecoversFromPanicInApplied(t *testing.T) {
	test := newFoundedCluster(t)
	a := test.createTopic("a")
	test.run()
	calls := 0
	test.beforeApplied(func() { calls++; panic("the node fails") })
	test.log.commit()
	test.steps.Run()
	test.wantAnswers(a, kerr.RequestTimedOut.Code)
	test.beforeApplied(func() { calls++ })
	reads := test.log.reads
	test.clock.Advance(time.Second)
	test.steps.Run()
	if calls != 2 || test.log.reads != reads+1 {
		t.Errorf("Applied was called %d times, want twice; %d more reads, want one", calls, test.log.reads-reads)
	}
	b := test.createTopic("b")
	test.run()
	test.log.commit()
	test.run()
	test.wantAnswers(b, 0)
}

// beforeApplied puts a function in front of Applied.
func (test *actorTest) beforeApplied(f func()) { test.before = f }

func TestStoppingActorAnswersRequests(t *testing.T) {
	test := newFoundedCluster(t)
	inFlight := test.createTopic("flying")
	test.run()
	waiting := test.createTopic("waiting")
	test.steps.Run()
	test.system.Stop(test.ref, nil)
	test.steps.Run()
	test.wantAnswers(inFlight, kerr.RequestTimedOut.Code)
	test.wantAnswers(waiting, kerr.NotController.Code)
	for _, w := range test.log.waits {
		if !w.Waiter.Expired() {
			t.Error("a waiter is left behind")
		}
	}
	test.log.commit()
	test.steps.Run()
	test.wantAnswers(inFlight, kerr.RequestTimedOut.Code)
}

// The answer to what an actor proposed before it failed is not taken for that to the next one's proposal.
func TestRestartedActorIgnoresOldAppendResult(t *testing.T) {
	test := newFoundedCluster(t)
	old := test.createTopic("old")
	test.run()
	test.beforeApplied(func() { panic("the node fails") })
	late := test.log.commitWithoutAnswer()
	test.steps.Run()
	test.wantAnswers(old, kerr.RequestTimedOut.Code)
	test.beforeApplied(func() {})
	test.clock.Advance(time.Second)
	test.steps.Run()
	fresh := test.createTopic("fresh")
	test.run()
	late.Answer()
	test.run()
	test.log.fail(msg.Errorf(kerr.KafkaStorageError, "disk full"))
	test.run()
	test.wantAnswers(fresh, kerr.KafkaStorageError.Code)
}

// What can't be decided yet, and has no event that would say when, is looked at again.
func TestActorRetriesWithoutWakeUp(t *testing.T) {
	test := newActorTest(t, 1, &fakeLog{state: msg.State{Leader: msg.NoNode}, appendErr: msg.ErrMailboxFull}).start()
	test.log.becomeLeader()
	test.run()
	test.log.appendErr = nil
	test.run()
	if test.log.pending == nil {
		t.Fatal("the cluster is not founded when the log has room again")
	}
	test.log.commit()
	test.run()
	test.log.state.LogEnd += 2
	a := test.createTopic("a")
	test.run()
	test.log.state.LogEnd -= 2
	test.run()
	if test.log.pending == nil {
		t.Fatal("the request is not decided when the log's uncommitted end is gone")
	}
	test.log.commit()
	test.run()
	test.wantAnswers(a, 0)
}

// While the log has no leader, the actor registers at most one waiter, however often it is woken.
func TestChecksWithoutLeaderAreRateLimited(t *testing.T) {
	test := newActorTest(t, 1, &fakeLog{state: msg.State{Leader: msg.NoNode}}).start()
	if len(test.log.waits) != 1 {
		t.Errorf("%d waiters at the log from the start, want one", len(test.log.waits))
	}
	for range 20 {
		test.log.state.Epoch++
		test.log.wake()
		test.steps.Run()
	}
	before := test.log.views
	for range 10 {
		test.run()
	}
	if got := test.log.views - before; got > 30 {
		t.Errorf("%d looks in ten times the pace", got)
	}
	if len(test.log.waits) != 1 {
		t.Errorf("%d waiters at the log, want one", len(test.log.waits))
	}
}

// A failed log wakes its waiters at once, and a stopped one accepts none. The actor must not poll either in a busy
// loop, and must continue when the log is back.
func TestChecksOfFailedLogAreRateLimited(t *testing.T) {
	for _, fall := range []func(l *fakeLog){
		func(l *fakeLog) { l.state.Err = errors.New("damaged") },
		func(l *fakeLog) { l.waitErr = msg.ErrStopped },
	} {
		test := newFoundedCluster(t)
		fall(test.log)
		test.log.state.Epoch++
		test.log.wake()
		before := test.log.views
		for range 10 {
			test.run()
		}
		if got := test.log.views - before; got > 50 {
			t.Errorf("%d looks in ten times the pace", got)
		}
		test.log.state.Err, test.log.waitErr = nil, nil
		test.run()
		test.log.add(record.Build([]record.Record{metadata.Encode(metadata.RaftIDsIssued{Next: 9})}, time.UnixMilli(0)))
		test.steps.Run()
		if got := test.image().NextRaftID(); got != 9 {
			t.Errorf("the next raft id is %d: the log is not followed again", got)
		}
	}
}

// A leader whose lease has expired can't read its own log. The actor must not treat that as damage.
func TestExpiredLeaseDoesNotFailActor(t *testing.T) {
	test := newFoundedCluster(t)
	test.log.readErr = msg.Errorf(kerr.NotLeaderForPartition, "no majority was heard lately")
	test.log.add(record.Build([]record.Record{metadata.Encode(metadata.RaftIDsIssued{Next: 9})}, time.UnixMilli(0)))
	for range 10 {
		test.run()
	}
	if got := test.printed.String(); strings.Contains(got, "failed") {
		t.Errorf("logged %s", got)
	}
	test.log.readErr = nil
	test.run()
	if got := test.image().NextRaftID(); got != 9 {
		t.Errorf("the next raft id is %d: the log is not followed again", got)
	}
}

func TestActorLogsFatalErrors(t *testing.T) {
	test := newActorTest(t, 1, &fakeLog{state: msg.State{Leader: msg.NoNode}})
	test.options.Founding.ClusterID = ""
	test.start()
	if want := "no cluster id"; !strings.Contains(test.printed.String(), want) {
		t.Errorf("logged %s, want %q", test.printed.String(), want)
	}
	test = newActorTest(t, 1, &fakeLog{empty: true, state: msg.State{Leader: msg.NoNode, HighWatermark: 3}}).start()
	if want := "at offset 0: nothing there, below the high watermark 3"; !strings.Contains(test.printed.String(), want) {
		t.Errorf("logged %s, want %q", test.printed.String(), want)
	}
}

// A log that this node can't read any further stops it: an image that has missed a record must not be decided on.
func TestActorFailsOnUnknownRecord(t *testing.T) {
	test := newFoundedCluster(t)
	test.log.add(record.Build([]record.Record{{Key: []byte("Rebalanced"), Value: []byte(`{"v":1,"data":{}}`)}}, time.UnixMilli(0)))
	test.run()
	var e *msg.Error
	a := &msg.CreateTopics{Completion: msg.Completion{Done: func(err error) { errors.As(err, &e) }}}
	if err := test.ref.Post(a); err == nil {
		test.run()
	}
	if e == nil {
		t.Error("a request to the failed controller was not refused")
	}
	if got := test.image().Offset(); got != 1 {
		t.Errorf("the image is at offset %d, want 1", got)
	}
}
