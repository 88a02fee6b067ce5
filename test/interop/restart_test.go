//go:build e2e

package interop

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

const restartPartitions = 3

// Each client has a topic and a group of its name. It produces the numbers from 1, ten per second, consumes them, and reports:
//
//	acknowledged NUMBER
//	consumed PARTITION NUMBER
//	error TEXT
//
// Its settings are the defaults, with acks=all and a reset to the earliest offset. Each partition begins with the number 0, which the
// group has already committed, so a client consumes it only after a reset.
func TestRollingRestartCausesNoErrorResetOrLoss(t *testing.T) {
	long.Test(t)
	programs := map[string][]string{
		"java":         consumerCommand(t, "java/Steady"),
		"kafkajs":      consumerCommand(t, "node/steady.js"),
		"sarama":       consumerCommand(t, "go/steady"),
		"librdkafka":   consumerCommand(t, "python/steady.py"),
		"kafka-python": consumerCommand(t, "python/steady.py"),
	}
	c := cluster.Start(t, cluster.Nodes(3), cluster.Direct(), cluster.Set("offsets.topic.num.partitions", "6"))
	var clients []*steadyClient
	add := func(name string) *steadyClient {
		createCommittedTopic(t, c, name)
		client := &steadyClient{name: name, consumed: map[int]bool{}}
		clients = append(clients, client)
		return client
	}
	startFranzGo(t, c.Bootstrap(), add("franz-go"))
	startKafkaGo(t, c.Bootstrap(), add("kafka-go"))
	for name, command := range programs {
		startProgram(t, c.Bootstrap(), add(name), command)
	}

	awaitProgress(t, clients)
	for _, n := range c.All() {
		awaitInSync(t, c)
		if err := n.Stop(); err != nil {
			t.Fatal(err)
		}
		awaitProgress(t, clients) // a client that only waits for the node's return must not pass
		n.Start()
	}
	awaitInSync(t, c)
	awaitProgress(t, clients)
	for _, client := range clients {
		client.check(t)
	}
}

// createCommittedTopic creates a topic with the number 0 in each partition, and commits that for the group of the same name.
func createCommittedTopic(t *testing.T, c *cluster.Cluster, name string) {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if _, err := franz.CreateTopic(t.Context(), cl, restartPartitions, 3, nil, name); err != nil {
		t.Fatal(err)
	}
	var offsets kadm.Offsets
	for p := range int32(restartPartitions) {
		if err := cl.ProduceSync(t.Context(), &kgo.Record{Topic: name, Partition: p, Value: []byte("0")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		offsets.AddOffset(name, p, 1, -1)
	}
	if err := kadm.NewClient(cl).CommitAllOffsets(t.Context(), name, offsets); err != nil {
		t.Fatal(err)
	}
}

// startProgram runs a client's program until the test ends.
func startProgram(t *testing.T, brokers []string, client *steadyClient, command []string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], slices.Concat(command[1:], []string{strings.Join(brokers, ","), client.name})...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	runUntilCleanup(t, func() {
		for lines := bufio.NewScanner(stdout); lines.Scan(); {
			client.report(lines.Text())
		}
		err := cmd.Wait()
		client.report(fmt.Sprintf("error: the program has exited: %v\n%s", err, &stderr))
	})
}

// runUntilCleanup runs f, which must return when the test's context ends, on a new goroutine.
func runUntilCleanup(t *testing.T, f func()) {
	var running sync.WaitGroup
	running.Go(f)
	t.Cleanup(running.Wait)
}

// steadyClient collects the reports of one client.
type steadyClient struct {
	name string

	mu           sync.Mutex
	acknowledged []int
	consumed     map[int]bool
	highest      [restartPartitions]int // consumed, by partition
	resets       int
	errors       []string
}

func (c *steadyClient) report(line string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var partition, number int
	if _, err := fmt.Sscanf(line, "acknowledged %d", &number); err == nil {
		c.acknowledged = append(c.acknowledged, number)
		return
	}
	if _, err := fmt.Sscanf(line, "consumed %d %d", &partition, &number); err != nil {
		c.errors = append(c.errors, time.Now().Format(time.TimeOnly+" ")+line)
		return
	}
	if number == 0 {
		c.resets++
	}
	c.consumed[number], c.highest[partition] = true, max(c.highest[partition], number)
}

// progress returns the highest number that was acknowledged, and the number up to which all partitions were consumed.
func (c *steadyClient) progress() (acknowledged, consumed int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Max(append([]int{0}, c.acknowledged...)), slices.Min(c.highest[:])
}

// check fails the test if the client has had an error or a reset, or has skipped an acknowledged record.
func (c *steadyClient) check(t *testing.T) {
	t.Helper()
	_, end := c.progress()
	c.mu.Lock()
	defer c.mu.Unlock()
	missing := slices.DeleteFunc(slices.Clone(c.acknowledged), func(number int) bool { return number > end || c.consumed[number] })
	if len(c.errors) > 0 || c.resets > 0 || len(missing) > 0 {
		t.Errorf("%s: got %d errors, %d resets and the missing records %v, want none\n%s", c.name, len(c.errors), c.resets, missing,
			strings.Join(c.errors[:min(len(c.errors), 5)], "\n"))
	}
}

// awaitProgress waits until each client has consumed, from each partition, a record that was not yet acknowledged when the wait began.
func awaitProgress(t *testing.T, clients []*steadyClient) {
	t.Helper()
	before := map[*steadyClient]int{}
	for _, c := range clients {
		before[c], _ = c.progress()
	}
	for _, c := range clients {
		poll.NoError(t, func() error {
			_, consumed := c.progress()
			c.mu.Lock()
			defer c.mu.Unlock()
			return poll.Want(consumed > before[c], "%s has consumed all partitions up to record %d, want beyond %d; %d resets, errors %q",
				c.name, consumed, before[c], c.resets, c.errors[:min(len(c.errors), 5)])
		})
	}
}

// awaitInSync waits until all nodes pass the check that the manual prescribes between two restarts.
func awaitInSync(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	for _, n := range c.All() {
		poll.NoError(t, func() error {
			err := checkInSync(n)
			return poll.Want(err == nil, "node %d is not in sync: %v", n.ID, err)
		})
	}
}

func checkInSync(n *cluster.Node) error {
	resp, err := http.Get("http://" + n.HTTP + "/readyz?replicas=in-sync")
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", resp.Status, body)
	}
	return err
}
