package migration

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/internal/kafka"
	"github.com/troupe/troupe/test/internal/process"
	"github.com/troupe/troupe/test/ports"
)

// sources start the clusters to move from, and return their address.
var sources = map[string]func(*testing.T) string{"Troupe": startTroupe, "Kafka": startKafka}

func startTroupe(t *testing.T) string {
	return process.Start(t, process.Args("--set", "log.cleaner.backoff.ms=50", "--set", "transaction.state.log.num.partitions=4",
		"--set", "offsets.topic.num.partitions=4")).Bootstrap
}

func startKafka(t *testing.T) string {
	jars := kafka.Need(t)
	at := ports.Free(t, 2)
	dir := t.TempDir()
	_, port, _ := net.SplitHostPort(at[0])
	_, controller, _ := net.SplitHostPort(at[1])
	nodes, err := kafka.Cluster(t.Context(), jars, kafka.Node{Port: port, ControllerPort: controller, Dir: dir,
		Properties: "log.cleaner.backoff.ms=50\noffsets.topic.num.partitions=4\ntransaction.state.log.num.partitions=4\n" +
			// By default, a broker that stalls for 9 s is fenced, and one that needs a minute to register ends.
			"broker.session.timeout.ms=120000\ninitial.broker.registration.timeout.ms=240000\n"})
	if err != nil {
		t.Fatal(err)
	}
	log, err := os.Create(filepath.Join(dir, "kafka.log"))
	if err != nil {
		t.Fatal(err)
	}
	nodes[0].Args = slices.Insert(nodes[0].Args, 1, "-XX:TieredStopAtLevel=1") // it ends before the optimizing compiler pays off
	nodes[0].Stdout, nodes[0].Stderr = log, log
	if err := nodes[0].Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		nodes[0].Wait()
	}()
	t.Cleanup(func() {
		nodes[0].Process.Kill()
		<-ended
		log.Close()
		if said, _ := os.ReadFile(log.Name()); t.Failed() {
			t.Logf("Kafka said:\n%s", said[max(0, len(said)-4000):])
		}
	})
	cl, err := franz.NewClient(kgo.SeedBrokers(at[0]))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	await(t, "Kafka answers", func() bool {
		select {
		case <-ended:
			t.Fatalf("Kafka ended: %v", nodes[0].ProcessState)
		default:
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		return cl.Ping(ctx) == nil
	})
	return at[0]
}

// await waits for an event.
func await(t *testing.T, event string, happened func() bool) {
	t.Helper()
	for deadline := time.Now().Add(4 * time.Minute); !happened(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("after 4 minutes it is not true that %s", event)
		}
	}
}
