//troupe:norace

package txn

import (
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
	"github.com/troupe/troupe/coordinator/statelog"
	"github.com/troupe/troupe/coordinator/statelog/fakelog"
)

// actorTest runs a coordinator on the deterministic dispatcher. Node 1 leads all partitions unless leader says otherwise.
type actorTest struct {
	*testing.T
	*fakelog.Log
	steps  *actors.Deterministic
	clock  *clock.Virtual
	ref    actors.Ref
	core   *coreTest // has the image
	leader msg.NodeID
	// markers are the requests that were sent, each with its node and actor, and sentTo describes them.
	markers []*msg.WriteMarkers
	meter   Meter
	sentTo  []string
}

func newActorTest(t *testing.T) *actorTest {
	test := &actorTest{T: t, Log: fakelog.Follower(), steps: actors.NewDeterministic(1), clock: clock.NewVirtual(startTime), leader: 1,
		core: newCoreTest(t)}
	test.core.createTopic(msg.OffsetsTopic, 1)
	test.core.createTopic(msg.TransactionsTopic, 1)
	system := actors.NewSystem(actors.Options{Node: 1, Clock: test.clock, Log: zerolog.Nop(), Dispatcher: test.steps})
	var err error
	test.ref, err = system.Spawn(statelog.Spec(Options{
		Node: 1, Directory: test, Image: func() *metadata.Image { return test.core.image }, At: test.at,
		TakeProducerID: func(f func(int64, error)) { f(1000, nil) }, Meter: &test.meter,
	}.statelog()))
	if err != nil {
		t.Fatal(err)
	}
	test.BecomeLeader()
	test.run(0)
	return test
}

// Leadership implements msg.Directory.
func (test *actorTest) Leadership(msg.TopicPartition) (msg.Leadership, bool) {
	return msg.Leadership{Leader: test.leader}, true
}

func (test *actorTest) at(node msg.NodeID, actor string) msg.Target {
	return targetFunc(func(m msg.Message) error {
		test.sentTo = append(test.sentTo, fmt.Sprintf("%d %s", node, actor))
		test.markers = append(test.markers, m.(*msg.WriteMarkers))
		return nil
	})
}

type targetFunc func(msg.Message) error

func (f targetFunc) Post(m msg.Message) error { return f(m) }

// run lets everything happen, and then time pass.
func (test *actorTest) run(d time.Duration) {
	test.steps.Run()
	test.clock.Advance(d)
	test.steps.Run()
}

// ask posts a request and returns where its answers will be.
func (test *actorTest) ask(q request) *[]string {
	test.Helper()
	answers := &[]string{}
	q.(interface{ Slot() *msg.Completion }).Slot().Done = func(err error) { *answers = append(*answers, describeAnswer(q, err)) }
	if err := test.ref.Post(q); err != nil {
		test.Fatal(err)
	}
	test.run(0)
	return answers
}

func (test *actorTest) want(what string, got *[]string, want ...string) {
	test.Helper()
	if !slices.Equal(*got, want) {
		test.Fatalf("%s: got %q, want %q", what, *got, want)
	}
}

// begin opens a transaction of producer 1000 with epoch 0.
func (test *actorTest) begin(partitions ...string) msg.Producer {
	test.Helper()
	test.AutoCommit = true
	p := msg.Producer{TransactionalID: "x", ID: noID, Epoch: noEpoch}
	test.want("init", test.ask(&msg.InitTransactions{Producer: p, Timeout: time.Minute}), "1000/0")
	p.ID, p.Epoch = 1000, 0
	add := &msg.AddToTransaction{Producer: p, Version: 2}
	for _, name := range partitions {
		add.Partitions = append(add.Partitions, test.core.partition(name))
	}
	test.want("add", test.ask(add), "ok")
	test.AutoCommit = false
	return p
}

func TestMarkersFollowTheCommittedDecision(t *testing.T) {
	test := newActorTest(t)
	p := test.begin("t-0", msg.OffsetsTopic+"-0")
	end := test.ask(&msg.EndTransaction{Producer: p, Version: 2, Commit: true})
	test.want("commit before the decision is stored", end)
	test.want("markers before the decision is stored", &test.sentTo)
	test.Commit()
	test.run(0)
	test.want("commit", end, "1000/1")
	// Offsets are the group coordinator's.
	test.want("markers", &test.sentTo, "1 "+msg.GroupCoordinator(0), "1 "+msg.PartitionName(test.core.partition("t-0").TopicPartition))
	want := msg.Marker{ProducerID: 1000, Epoch: 1, Version: 2, Commit: true, CoordinatorEpoch: 1}
	if got := test.markers[0].Markers[0]; got != want {
		t.Errorf("sent %+v, want %+v", got, want)
	}
	for _, m := range test.markers {
		m.Answer(nil)
	}
	test.run(0)
	test.Commit()
	test.run(0)
	d := &msg.DescribeTransaction{TransactionalID: "x"}
	if test.ask(d); d.Described.State != "CompleteCommit" {
		t.Errorf("in the end the state is %s, want CompleteCommit", d.Described.State)
	}
}

// A coordinator that loses its leadership has decided nothing that is not committed. The next one may decide otherwise.
func TestLostDecisionsAreNotCarriedOut(t *testing.T) {
	test := newActorTest(t)
	p := test.begin("t-0")
	commit := test.ask(&msg.EndTransaction{Producer: p, Version: 2, Commit: true})
	test.LoseLeadership()
	test.run(0)
	test.want("commit", commit, "NOT_COORDINATOR")
	test.BecomeLeader()
	test.AutoCommit = true
	test.run(0)
	test.want("abort", test.ask(&msg.EndTransaction{Producer: p, Version: 2}), "1000/1")
	if len(test.markers) != 1 || test.markers[0].Markers[0].Commit || test.markers[0].Markers[0].CoordinatorEpoch != 3 {
		t.Errorf("sent markers %+v, want one that aborts, of coordinator epoch 3", test.markers)
	}
}

func TestUnreachablePartitionIsDescribed(t *testing.T) {
	test := newActorTest(t)
	p := test.begin("t-0")
	test.AutoCommit = true
	test.ask(&msg.EndTransaction{Producer: p, Version: 2, Commit: true})
	test.markers[0].Answer(msg.ErrStopped)
	test.steps.Run()
	d := &msg.DescribeTransaction{TransactionalID: "x"}
	test.ask(d)
	if got := d.Described.WaitsFor; len(got) != 1 || !strings.Contains(got[0].LastError, "can't be reached") {
		t.Errorf("the transaction waits for %+v, want one partition that can't be reached", got)
	}
}

func TestMarkersAreRepeatedUntilWritten(t *testing.T) {
	test := newActorTest(t)
	p := test.begin("t-0")
	test.AutoCommit = true
	test.leader = msg.NoNode
	test.want("commit", test.ask(&msg.EndTransaction{Producer: p, Version: 2, Commit: true}), "1000/1")
	test.run(time.Second)
	test.want("markers without a leader", &test.sentTo)
	name := msg.PartitionName(test.core.partition("t-0").TopicPartition)
	for node := range msg.NodeID(3) {
		test.leader = node
		test.run(time.Second)
		test.run(time.Second)
		if len(test.markers) != int(node)+1 || test.sentTo[node] != fmt.Sprintf("%d %s", node, name) {
			t.Fatalf("markers were sent to %q, want the last one to node %d", test.sentTo, node)
		}
		test.markers[node].Answer(kerr.NotLeaderForPartition)
		test.steps.Run()
	}
}
