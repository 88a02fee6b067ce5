package kafka

import (
	"context"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
)

// Start runs one broker until the test ends, and returns its address. properties are additional lines for its server.properties. The
// test is a long one, as with Need.
func Start(t testing.TB, properties string) string {
	t.Helper()
	return StartWith(t, Need(t), func(Node) string { return properties })
}

// StartWith is Start with certain jars, and with properties that depend on the node.
func StartWith(t testing.TB, jars string, properties func(Node) string) string {
	t.Helper()
	at := ports.Free(t, 2)
	dir := t.TempDir()
	_, port, _ := net.SplitHostPort(at[0])
	_, controller, _ := net.SplitHostPort(at[1])
	node := Node{Port: port, ControllerPort: controller, Dir: dir}
	// Without the delay, a fetch fails if the cleaner replaces its segment.
	node.Properties = "log.segment.delete.delay.ms=60000\n"
	node.Properties += properties(node) + "offsets.topic.num.partitions=4\ntransaction.state.log.num.partitions=4\n" +
		// By default, a broker that stalls for 9 s is fenced, and one that needs a minute to register ends.
		"broker.session.timeout.ms=120000\ninitial.broker.registration.timeout.ms=240000\n"
	nodes, err := Cluster(t.Context(), jars, node)
	if err != nil {
		t.Fatal(err)
	}
	nodes[0].Args = slices.Insert(nodes[0].Args, 1, "-XX:TieredStopAtLevel=1") // it ends before the optimizing compiler pays off
	broker := process.Launch(t, nodes[0])
	cl, err := franz.NewClient(kgo.SeedBrokers(at[0]))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	poll.NoError(t, func() error {
		if !broker.Runs() {
			t.Fatalf("Kafka ended: %v", nodes[0].ProcessState)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		err := cl.Ping(ctx)
		return poll.Want(err == nil, "Kafka does not respond: %v", err)
	})
	return at[0]
}
