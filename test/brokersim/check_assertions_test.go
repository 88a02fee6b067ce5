package brokersim

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/invariants"
)

// failing is the completion of a request. It fails an assertion on the step of the actor that answers.
func failing() msg.Completion {
	return msg.Completion{Done: func(error) { invariants.Check(false, "the test holds") }}
}

// failAssertion sends such a request to an actor, and lets the simulation go on after the violation.
func failAssertion(t *testing.T, c *Cluster, node int, actor string, q msg.Message) {
	t.Helper()
	if err := c.nodes[node-1].inside.At(actor).Post(q); err != nil {
		t.Fatal(err)
	}
	c.Run(time.Second)
	if v := c.broken; v == nil || v.Checker != "assertion" || !strings.Contains(v.What, actor+": assertion failed: the test holds") {
		t.Fatalf("got the violation %v, want one that names actor %s and its assertion", v, actor)
	}
	c.broken = nil
}

// answerOf returns the Kafka error code with which an actor answers a request.
func answerOf(t *testing.T, c *Cluster, node int, actor string, q interface {
	msg.Message
	Slot() *msg.Completion
}) int16 {
	t.Helper()
	var codes []int16
	q.Slot().Done = func(err error) { codes = append(codes, msg.Code(err)) }
	if err := c.nodes[node-1].inside.At(actor).Post(q); err != nil {
		t.Fatal(err)
	}
	if c.Run(time.Second); len(codes) != 1 {
		t.Fatalf("%s on node %d: got %d answers, want 1; violation: %v", actor, node, len(codes), c.Broken())
	}
	return codes[0]
}

func TestAnotherNodeControlsAfterFailedAssertion(t *testing.T) {
	c := New(t, Seed(1))
	c.Run(5 * time.Second)
	old := c.Leader(msg.MetadataTopic, 0)
	failAssertion(t, c, old, msg.ControllerName, &msg.DescribeQuorum{Completion: failing()})
	c.CreateTopic("orders", 1, 3)
	c.Run(10 * time.Second)
	if got := answerOf(t, c, old, msg.ControllerName, &msg.DescribeQuorum{}); got != kerr.NotController.Code {
		t.Errorf("the former controller: got code %d, want %v", got, kerr.NotController)
	}
	image := c.nodes[old-1].inside.Image()
	if _, applied := image.Topic("orders"); !applied || !image.Alive(msg.NodeID(old)) {
		t.Errorf("its node: got new topic %v, alive %v; want both", applied, image.Alive(msg.NodeID(old)))
	}
	c.Check()
}

func TestAnotherNodeCoordinatesAfterFailedAssertion(t *testing.T) {
	c := New(t, Seed(1))
	c.CreateTopic("orders", 1, 3)
	c.Group("readers")
	c.Run(10 * time.Second)
	old, actor := c.Leader(msg.OffsetsTopic, 0), msg.GroupCoordinator(0)
	failAssertion(t, c, old, actor, &msg.ListGroups{Completion: failing()})
	c.Run(3 * time.Second)
	if got := answerOf(t, c, old, actor, &msg.ListGroups{}); got != kerr.NotCoordinator.Code {
		t.Errorf("the former coordinator: got code %d, want %v", got, kerr.NotCoordinator)
	}
	if got := answerOf(t, c, c.Leader(msg.OffsetsTopic, 0), actor, &msg.ListGroups{}); got != 0 {
		t.Errorf("the coordinator at the log's leader: got code %d, want success", got)
	}
	c.Check()
}
