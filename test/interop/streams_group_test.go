//go:build e2e

package interop

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/internal/kafka"
)

var (
	streamsRounds = flag.Int("streams.rounds", 0,
		"how often an instance of the Kafka Streams application leaves and joins; 0 skips the test")
	streamsBootstrap = flag.String("streams.bootstrap", "", "run that application on this new cluster, whose nodes are not killed")
)

// distinctWords is enough for each of the six stateful tasks to count some.
const distinctWords = 30

// counterTest feeds testdata/Counter.java, and checks its output.
type counterTest struct {
	*testing.T
	cl                   *kgo.Client
	bootstrap, classpath string
	// sent is the number of records for each word, and counts the last result.
	sent   int
	counts map[string]int
}

type counterInstance struct {
	*exec.Cmd
	in  io.Writer
	out *bufio.Scanner
}

func TestKafkaStreamsCountsExactlyOnceInAStreamsGroup(t *testing.T) {
	if *streamsRounds == 0 {
		t.Skip("a soak test: set -streams.rounds")
	}
	var nodes []*cluster.Node
	bootstrap := *streamsBootstrap
	if bootstrap == "" {
		three := cluster.Start(t, cluster.Nodes(3), cluster.Direct())
		nodes, bootstrap = three.All(), strings.Join(three.Bootstrap(), ",")
	}
	c := newCounterTest(t, bootstrap, max(len(nodes), 1))
	x, y, z := c.launch("x"), c.launch("y"), c.launch("z")
	c.step("classic protocol", 0, func() { x.do("classic") })
	x.do("stop")
	c.step("streams protocol", 3, func() { x.do("streams"); y.do("streams"); z.do("streams") })
	for range *streamsRounds {
		c.step("no change", 3, func() {})
		c.step("an instance leaves", 2, func() { z.do("stop") })
		c.step("an instance joins", 3, func() { z.do("streams") })
	}
	if got := x.do("peers"); got != "RUNNING 3" {
		t.Errorf("state and known endpoints: got %q, want RUNNING 3", got)
	}
	for _, n := range nodes {
		c.step("a node is killed", 3, n.Kill)
		n.Start()
	}
	c.step("an instance is killed", 2, func() { _ = z.Process.Kill() })
	x.do("stop")
	y.do("stop")
	c.step("classic protocol again", 0, func() { x.do("classic") })
	t.Logf("%d results, each once and in order", c.sent*distinctWords)
}

func newCounterTest(t *testing.T, bootstrap string, replicas int) *counterTest {
	classes := t.TempDir()
	c := &counterTest{T: t, bootstrap: bootstrap, counts: map[string]int{},
		classpath: classes + ":" + kafka.NeedLibrary(t, "org.apache.kafka", "kafka-streams", "4.4.0")}
	shell(t, "", "javac", "-J-XX:TieredStopAtLevel=1", "-cp", c.classpath, "-d", classes, "testdata/Counter.java")
	var err error
	c.cl, err = franz.NewClient(kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.cl.Close)
	_, errWords := franz.CreateTopic(t.Context(), c.cl, 6, int16(replicas), nil, "words")
	_, errCounts := franz.CreateTopic(t.Context(), c.cl, 1, int16(replicas), nil, "counts")
	_, err = c.cl.Request(t.Context(), &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "counter",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "streams.num.standby.replicas", Value: new("1")}}}}})
	if err := errors.Join(err, errWords, errCounts); err != nil {
		t.Fatal(err)
	}
	c.cl.AddConsumeTopics("counts")
	return c
}

func (c *counterTest) launch(name string) *counterInstance {
	cmd := exec.CommandContext(c.Context(), "java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-Djava.io.tmpdir="+c.TempDir(),
		"-cp", c.classpath, "Counter", c.bootstrap, c.TempDir(), name)
	cmd.Stderr = os.Stderr
	in, errIn := cmd.StdinPipe()
	out, errOut := cmd.StdoutPipe()
	if err := errors.Join(errIn, errOut, cmd.Start()); err != nil {
		c.Fatal(err)
	}
	c.Cleanup(func() { _ = cmd.Wait() }) // it was killed
	return &counterInstance{cmd, in, bufio.NewScanner(out)}
}

// do returns the line that a command prints, or "" if the instance has failed.
func (i *counterInstance) do(command string) string {
	fmt.Fprintln(i.in, command)
	i.out.Scan()
	return i.out.Text()
}

// step makes a change while records are in flight, and sends more until the group has been settled for some rounds. It logs the longest
// time that a round took through all tasks. members is 0 for a classic group.
func (c *counterTest) step(what string, members int, change func()) {
	ctx, cancel := context.WithTimeout(c.Context(), 5*time.Minute)
	defer cancel()
	var longest time.Duration
	for settled := 0; settled < 5; change = func() {} {
		began := time.Now()
		c.send(ctx)
		change()
		c.awaitCounts(ctx, what)
		longest = max(longest, time.Since(began))
		if members == 0 || c.isSettled(ctx, members) {
			settled++
		}
	}
	c.Logf("%s: results took at most %v", what, longest.Round(10*time.Millisecond))
}

func (c *counterTest) send(ctx context.Context) {
	var records []*kgo.Record
	for word := range distinctWords {
		records = append(records, &kgo.Record{Topic: "words", Value: fmt.Append(nil, word)})
	}
	if err := c.cl.ProduceSync(ctx, records...).FirstErr(); err != nil {
		c.Fatal(err)
	}
	c.sent++
}

func (c *counterTest) awaitCounts(ctx context.Context, what string) {
	for got := 0; got < distinctWords; {
		for _, r := range c.cl.PollFetches(ctx).Records() {
			if word := string(r.Key); string(r.Value) != fmt.Sprint(c.sent) || c.counts[word] == c.sent {
				c.Fatalf("%s: got the count %s after %d for word %s, want %d once", what, r.Value, c.counts[word], word, c.sent)
			}
			c.counts[string(r.Key)], got = c.sent, got+1
		}
		if ctx.Err() != nil {
			c.Fatalf("%s: got the counts %v, want %d for all", what, c.counts, c.sent)
		}
	}
}

func (c *counterTest) isSettled(ctx context.Context, members int) bool {
	g, standbys := anygroup.Find(ctx, c.cl, "counter", anygroup.Streams), 0
	for _, m := range g.Members {
		standbys += len(m.Thread.Standby)
	}
	return g.State == "Stable" && len(g.Members) == members && standbys == 6
}
