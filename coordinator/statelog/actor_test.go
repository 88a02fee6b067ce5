//troupe:norace

package statelog

import (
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
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/coordinator/statelog/fakelog"
	"github.com/troupe/troupe/wal/record"
)

var startTime = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// actorTest runs the coordinator of a wordCore step by step.
type actorTest struct {
	*testing.T
	steps   *actors.Deterministic
	clock   *clock.Virtual
	system  *actors.System
	ref     actors.Ref
	log     *fakelog.Log
	image   *metadata.Image
	core    *wordCore // the latest one
	notices []string  // what Notify got
	sent    []sent
	logged  strings.Builder
}

type sent struct {
	message msg.Message
	results msg.Target
}

func newActorTest(t *testing.T) *actorTest {
	test := &actorTest{T: t, steps: actors.NewDeterministic(1), clock: clock.NewVirtual(startTime), log: fakelog.Follower(),
		image: metadatatest.New(t).Image()}
	test.system = actors.NewSystem(actors.Options{Node: 1, Clock: test.clock, Log: zerolog.New(&test.logged), Dispatcher: test.steps})
	var err error
	if test.ref, err = test.system.Spawn(Spec(test.options())); err != nil {
		t.Fatal(err)
	}
	test.run(0)
	return test
}

func (test *actorTest) options() Options {
	return Options{
		Names: Names{Topic: "__words", Actor: func(int32) string { return "words" }, Coordinator: "the word's coordinator", States: "words",
			Change: "the word"},
		Node: 1, Directory: test.log, Image: func() *metadata.Image { return test.image },
		Cores: func(int32, time.Time) Cores { return test },
		Send:  func(m msg.Message, results msg.Target) { test.sent = append(test.sent, sent{m, results}) },
	}
}

// newServingTest is a coordinator that serves.
func newServingTest(t *testing.T) *actorTest {
	test := newActorTest(t)
	test.log.BecomeLeader()
	test.run(0)
	return test
}

// New and Notify implement Cores.
func (test *actorTest) New(int32, time.Time) Core {
	test.core = &wordCore{values: map[string]string{}}
	return test.core
}

func (test *actorTest) Notify(m msg.Message, serving Core) bool {
	text, known := m.(text)
	if serving != nil {
		text += " while serving"
	}
	test.notices = append(test.notices, string(text))
	return known
}

// run lets everything happen, and then time pass.
func (test *actorTest) run(d time.Duration) {
	test.steps.Run()
	for range 10 {
		test.clock.Advance(d / 10)
		test.steps.Run()
	}
}

// ask posts a command and returns where its answer will be.
func (test *actorTest) ask(command string) *ask {
	test.Helper()
	q := &ask{command: command}
	q.Done = func(err error) { q.answers = append(q.answers, answerText(q.value, err)) }
	if err := test.ref.Post(q); err != nil {
		test.Fatal(err)
	}
	test.run(0)
	return q
}

func answerText(value string, err error) string {
	if code := (*kerr.Error)(nil); errors.As(err, &code) {
		return code.Message
	}
	return "ok " + value
}

func (test *actorTest) want(q *ask, answers ...string) {
	test.Helper()
	if !slices.Equal(q.answers, answers) {
		test.Fatalf("%s: answered %q, want %q", q.command, q.answers, answers)
	}
}

func TestRequestsBeyondLimitsAreLoggedOncePerInterval(t *testing.T) {
	test := newServingTest(t)
	for want := 1; want <= 2; want++ {
		test.want(test.ask("exceed"), "POLICY_VIOLATION")
		test.want(test.ask("exceed"), "POLICY_VIOLATION")
		if got := strings.Count(test.logged.String(), "max.words is reached"); got != want {
			t.Fatalf("got %d log lines that name the limit, want %d", got, want)
		}
		test.run(loglimit.Interval)
	}
}

func TestEffectsWaitForCommit(t *testing.T) {
	test := newServingTest(t)
	first := test.ask("set a 1")
	send := test.ask("send hello")
	get := test.ask("get a")
	if test.want(first); len(test.sent) != 0 {
		t.Fatalf("sent %v before the commit", test.sent)
	}
	test.want(get)
	test.log.Commit()
	test.run(0)
	test.want(first, "ok ")
	test.want(get, "ok 1")
	if len(test.sent) != 1 || test.sent[0].message != text("hello") {
		t.Fatalf("sent %v, want hello", test.sent)
	}
	test.want(send)
	if err := test.sent[0].results.Post(text("hi")); err != nil {
		t.Fatal(err)
	}
	test.run(0)
	test.want(send, "ok hi")
}

func TestMessagesOfLostChangesAreNotSent(t *testing.T) {
	test := newServingTest(t)
	set := test.ask("set a 1")
	send := test.ask("send hello")
	test.log.Fail(msg.Errorf(kerr.NotEnoughReplicas, "alone"))
	test.run(time.Second)
	test.want(set, "COORDINATOR_NOT_AVAILABLE")
	test.want(send, "COORDINATOR_NOT_AVAILABLE")
	test.want(test.ask("get a"), "ok ")
	if len(test.sent) != 0 {
		t.Errorf("sent %v", test.sent)
	}
}

func TestResultsOfDiscardedCoreAreDropped(t *testing.T) {
	test := newServingTest(t)
	old := test.ask("send hello")
	test.log.LoseLeadership()
	test.run(0)
	test.want(old, "NOT_COORDINATOR")
	test.log.BecomeLeader()
	test.run(0)
	current := test.ask("send again")
	for _, s := range test.sent {
		if err := s.results.Post("result of " + s.message.(text)); err != nil {
			t.Fatal(err)
		}
	}
	test.run(0)
	test.want(current, "ok result of again")
}

func TestBatchesAreAppendedInOrder(t *testing.T) {
	test := newServingTest(t)
	test.log.AutoCommit = true
	test.want(test.ask("set a 1, transactional b 2, marker, set c 3, set d 4"), "ok ")
	test.log.LoseLeadership()
	test.run(0)
	test.log.BecomeLeader()
	test.run(0)
	got := strings.Join(test.core.replayed, ", ")
	if want := "a=1, b=2 of producer 7 epoch 1, marker of producer 7 epoch 1, c=3, d=4"; got != want {
		t.Errorf("replayed %s, want %s", got, want)
	}
	if n := len(test.log.Batches); n != 4 {
		t.Errorf("%d batches, want 4", n)
	}
}

func TestEffectsAreJoinedInOrder(t *testing.T) {
	var all Effects
	for _, name := range []string{"a", "b"} {
		e := Effects{Records: []record.Record{{Key: []byte(name + "1")}}}
		e.WriteBatch(record.Build([]record.Record{{Key: []byte(name + "2")}}, startTime))
		e.Records = append(e.Records, record.Record{Key: []byte(name + "3")})
		all.add(e)
	}
	var got []string
	for _, b := range batches(all, startTime) {
		for r, err := range b.Records() {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, string(r.Key))
		}
	}
	if want := []string{"a1", "a2", "a3", "b1", "b2", "b3"}; !slices.Equal(got, want) {
		t.Errorf("appended %v, want %v", got, want)
	}
}

func TestErrorsNameTheTopicsCoordinator(t *testing.T) {
	test := newActorTest(t)
	var got error
	q := &ask{command: "get a"}
	q.Done = func(err error) { got = err }
	if err := test.ref.Post(q); err != nil {
		t.Fatal(err)
	}
	test.run(0)
	want := "node 1 does not lead partition 0 of __words: look up the word's coordinator"
	if !errors.Is(got, kerr.NotCoordinator) || !strings.Contains(got.Error(), want) {
		t.Errorf("answered %v, want %s", got, want)
	}
}

func TestNotificationsArriveInEveryPhase(t *testing.T) {
	test := newActorTest(t)
	notify := func(m text) {
		if err := test.ref.Post(m); err != nil {
			t.Fatal(err)
		}
		test.run(0)
	}
	notify("first")
	test.log.BecomeLeader()
	test.run(0)
	notify("second")
	if want := []string{"first", "second while serving"}; !slices.Equal(test.notices, want) {
		t.Errorf("notified of %q, want %q", test.notices, want)
	}
}

func TestCoreIsCalledAtItsDeadline(t *testing.T) {
	test := newServingTest(t)
	late := test.ask("wait")
	test.run(9 * time.Second)
	test.want(late)
	test.run(2 * time.Second)
	test.want(late, "ok late")
}

func TestStopAnswersWaitingRequests(t *testing.T) {
	test := newServingTest(t)
	waiting, pending := test.ask("wait"), test.ask("set a 1")
	test.system.Stop(test.ref, nil)
	test.run(0)
	test.want(waiting, "NOT_COORDINATOR")
	test.want(pending, "NOT_COORDINATOR")
}

func TestLogWhoseEndIsLostIsNotServed(t *testing.T) {
	test := newActorTest(t)
	test.log.State.LostEnd = msg.Errorf(kerr.KafkaStorageError, "the last entry is corrupt")
	test.log.BecomeLeader()
	test.run(5 * time.Second)
	test.want(test.ask("get a"), kerr.CoordinatorLoadInProgress.Message)
}

func TestLeadershipThatMovesIsNoError(t *testing.T) {
	for err, want := range map[error]zerolog.Level{
		msg.Errorf(kerr.NotLeaderForPartition, "it stops here"): zerolog.InfoLevel,
		errors.New("input/output error"):                        zerolog.ErrorLevel,
	} {
		if got := failureLevel(fmt.Errorf("reading the log: %w", err)); got != want {
			t.Errorf("%v is reported at level %v, want %v", err, got, want)
		}
	}
}
