//go:build e2e

package delays

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/manual"
	"github.com/troupe/troupe/test/parallel"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/program"
)

func TestMain(m *testing.M) { parallel.Main(m, 6) }

// small returns the options for nodes whose internal topics have few partitions, and start quickly.
func small(more ...cluster.Option) []cluster.Option {
	return append(more, cluster.Set("offsets.topic.num.partitions", "2"), cluster.Set("transaction.state.log.num.partitions", "2"))
}

func connect(t *testing.T, url string, opts ...client.Option) client.Client {
	t.Helper()
	c, err := client.Connect(t.Context(), url, append(opts, client.WithTimeout(time.Minute))...)
	check(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

func kafkaOf(c *cluster.Cluster) string { return "kafka://" + strings.Join(c.Bootstrap(), ",") }

// request returns the status and the body of a response.
func request(t *testing.T, with *http.Client, method, url, body string) string {
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	check(t, err)
	q.Header.Set("Content-Type", "application/json")
	if strings.Contains(body, `"records"`) {
		q.Header.Set("Content-Type", "application/vnd.kafka.json.v2+json")
	}
	response, err := with.Do(q)
	check(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	check(t, err)
	return fmt.Sprint(response.StatusCode, " ", string(text))
}

func matches(got any, pattern string) error {
	if !regexp.MustCompile(pattern).MatchString(fmt.Sprint(got)) {
		return fmt.Errorf("got %.2000v, want %s", got, pattern)
	}
	return nil
}

func wantMatch(t *testing.T, got any, pattern string) {
	t.Helper()
	if err := matches(got, pattern); err != nil {
		t.Error(err)
	}
}

// troupe runs the command against a node, and returns its output and its error.
func troupe(t *testing.T, n *cluster.Node, input string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program.Troupe(t), append(args, "--timeout", "1m")...)
	cmd.Env, cmd.Stdin = []string{"TROUPE_BOOTSTRAP=" + n.Kafka, "TROUPE_OPERATOR=" + n.HTTP}, strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	return fmt.Sprintf("%s%v", out, err)
}

// watch returns the records that a read_committed consumer has got when stop is called, with the times at which they arrived.
func watch(ctx context.Context, c client.Client) (stop func() []client.Message) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan []client.Message, 1)
	go func() {
		var all []client.Message
		for m, err := range c.Consumer(target, client.From(client.Earliest()), client.ReadCommitted()).Messages(ctx) {
			if m.Time = time.Now(); err == nil {
				all = append(all, m)
			}
		}
		done <- all
	}()
	return func() []client.Message { cancel(); return <-done }
}

func TestNoRecordIsEarlyLostOrDoubledWhileLeadersAreKilled(t *testing.T) {
	t.Parallel()
	nodes := cluster.Start(t, small()...)
	c, l := connect(t, nodes.NATS()), newLedger()
	createTopics(t, c, target, 2, 2)
	stop, p := watch(t.Context(), c), c.Publisher()
	for round := range long.Size(1, 2) {
		for n := range 300 {
			l.publish(t.Context(), p, time.Duration(n)*10*time.Millisecond)
		}
		check(t, p.Flush(t.Context()))
		var leader *cluster.Node
		poll.NoError(t, func() error { // for the middle of the deliveries
			delivered, _ := committed(t.Context(), c, target)
			topic, err := c.Admin().Topic(t.Context(), staging)
			if err != nil || topic.Partitions[0].Leader < 0 || len(delivered) < round*300+50 {
				return fmt.Errorf("got %d records and %+v, %v, want more and a leader", len(delivered), topic, err)
			}
			leader = nodes.Node(topic.Partitions[0].Leader)
			return nil
		})
		leader.Kill()
		leader.Start()
	}
	poll.NoError(t, func() error { return l.settled(t, c) })
	_ = l.verify(t, stop()) // it may not have got the last ones yet
}

func TestAnIdleStagingPartitionDeliversAfterAStart(t *testing.T) {
	t.Parallel()
	nodes := cluster.Start(t, small(cluster.Nodes(1), cluster.IdleAfter(100*time.Millisecond))...)
	c, n := connect(t, nodes.NATS()), nodes.Node(1)
	createTopics(t, c, target, 1, 1)
	for _, m := range []client.Message{delayed("far", time.Hour), delayed("near", 3*time.Second)} {
		_, err := c.Publisher().Publish(t.Context(), m)
		check(t, err)
	}
	metrics := func() string { return request(t, http.DefaultClient, "GET", "http://"+n.HTTP+"/metrics", "") }
	poll.NoError(t, func() error { // then the scheduler has read both, and won't open the log again
		return matches(metrics(), `troupe_delay_(pending_records{topic="orders.delayed"} 2|delivered_records_total{topic="orders.delayed"} 1)\n`)
	})
	poll.NoError(t, func() error { // only the metadata log and the coordinators' four, which are never closed
		return matches(metrics(), `\ntroupe_wal_open_tails 5\n`)
	})
	check(t, n.Stop()) // a kill could come before the journal has recorded the closing
	n.Start()
	poll.NoError(t, holds(t, c, target, "near"))
	poll.NoError(t, func() error { return matches(metrics(), `troupe_delay_pending_records{topic="orders.delayed"} 1\n`) })
	named, err := os.ReadFile(manual.Root(t) + "/cmd/troupe/packaging/helm/troupe/monitoring/alerts.yaml")
	check(t, err)
	for _, page := range manual.Pages(t) {
		named = append(named, page.Text...)
	}
	for _, name := range regexp.MustCompile(`\btroupe_delay_[a-z_]+`).FindAllString(string(named), -1) {
		wantMatch(t, metrics(), "\n"+name+"{")
	}
}

func TestEachDelayedRetryOfAMessageWithAnIDIsStoredOnce(t *testing.T) {
	t.Parallel()
	nodes := cluster.Start(t, small(cluster.Nodes(1))...)
	c := connect(t, kafkaOf(nodes))
	createTopics(t, c, target, 1, 1)
	retry := func(topic, offset string, duplicate bool) {
		t.Helper()
		nc, err := nats.Connect(nodes.NATS(), nats.Timeout(time.Minute))
		check(t, err)
		defer nc.Close()
		var got string
		poll.NoError(t, func() error {
			got = publishOverNATS(t, nc, protocol.PublishSubject(target), topic+offset, protocol.MessageID, "id", protocol.DelayMillis, "1",
				protocol.TopicHeader, topic, protocol.OffsetHeader, offset)
			return matches(got, `"offset"`)
		})
		if strings.Contains(got, `"duplicate":true`) != duplicate {
			t.Fatalf("the retry of offset %s of %s: got %s, want the duplicate %v", offset, topic, got, duplicate)
		}
	}
	retry("a", "0", false)
	retry("a", "0", true)
	retry("a", "1", false)
	check(t, nodes.Node(1).Stop())
	nodes.Node(1).Start()
	retry("a", "1", true)
	retry("b", "1", false)
	poll.NoError(t, holds(t, c, target, "a0", "a1", "b1"))
	delivered, err := committed(t.Context(), c, target)
	check(t, err)
	if len(delivered[0].Headers) != 1 {
		t.Errorf("got the headers %s, want only the id", delivered[0].Headers)
	}
}

func TestTheCommandLineDelaysAndListsRecordsAndCopiesDeliverNone(t *testing.T) {
	long.Test(t)
	t.Parallel()
	nodes := cluster.Start(t, small(cluster.Nodes(1))...)
	c, n, dir := connect(t, nodes.NATS()), nodes.Node(1), t.TempDir()+"/backup"
	createTopics(t, c, target, 1, 1)
	wantMatch(t, troupe(t, n, "later\n", "produce", target, "--key", "k", "--delay", "1h"), `produced 1 record to orders\n<nil>`)
	wantMatch(t, troupe(t, n, "now\n", "produce", target, "--deliver-at", "2020-01-01T00:00:00Z"), `<nil>`)
	wantMatch(t, troupe(t, n, "x\n", "produce", target, "--deliver-at", "noon"), `--deliver-at noon: want a time`)
	poll.NoError(t, holds(t, c, target, "now"))
	poll.NoError(t, func() error {
		return matches(troupe(t, n, "", "topic", "delayed", target), `^1 record pending in orders.delayed for orders\n.*\n\S+Z +0 +0 +k +5\n`)
	})
	wantMatch(t, troupe(t, n, "", "topic", "fork", staging, "forked"), `<nil>`)
	wantMatch(t, troupe(t, n, "", "topic", "backup", staging, "--to", dir), `<nil>`)
	wantMatch(t, troupe(t, n, "", "topic", "restore", dir, "--as", "restored"), `<nil>`)
	for _, name := range []string{"forked", "restored"} {
		wantMatch(t, troupe(t, n, "", "topic", "delayed", name), "topic "+name+" has no delayed delivery")
		wantMatch(t, troupe(t, n, "x\n", "produce", name, "--delay", "1s"), "topic "+name+" has no delayed delivery")
	}
}

func TestALinkedCopyContinuesAtTheCursorAfterASwitchover(t *testing.T) {
	long.Test(t)
	t.Parallel()
	pair := cluster.StartPair(t, small(cluster.Nodes(1))...)
	east, west := connect(t, pair.East.NATS()), connect(t, pair.West.NATS())
	createTopics(t, east, target, 1, 1)
	for _, m := range []client.Message{delayed("far", time.Hour), delayed("east", time.Millisecond)} { // the first keeps the second
		_, err := east.Publisher().Publish(t.Context(), m)
		check(t, err)
	}
	poll.NoError(t, holds(t, east, target, "east"))
	pair.Link()
	pair.AwaitCopied(target, staging)
	pair.Switchover()
	_, err := west.Publisher().Publish(t.Context(), delayed("west", time.Millisecond))
	check(t, err)
	// Scripts for release 0.3.0 set the configs themselves.
	check(t, west.Admin().SetTopicConfigs(t.Context(), target, map[string]string{due.SourceConfig: staging}))
	check(t, west.Admin().SetTopicConfigs(t.Context(), staging, map[string]string{due.TargetConfig: target}))
	poll.NoError(t, holds(t, west, target, "east", "west"))
	poll.NoError(t, holds(t, east, target, "east", "west"))
}

func TestARollingRestartAbortsNoDelivery(t *testing.T) {
	if *restarts == 0 {
		t.Skip("needs -delays.restarts, since a stall of the machine can outlast a handover")
	}
	nodes := cluster.Start(t, small()...)
	c, l := connect(t, kafkaOf(nodes)), newLedger()
	createTopics(t, c, target, 7, 3)
	p := c.Publisher()
	for round := range int32(*restarts) {
		for n := range 6000 {
			l.publish(t.Context(), p, time.Duration(n)*500*time.Microsecond)
		}
		check(t, p.Flush(t.Context()))
		time.Sleep(time.Second)
		check(t, nodes.Node(1+round%3).Stop())
		nodes.Node(1 + round%3).Start()
		poll.NoError(t, func() error { return l.settled(t, c) })
	}
	check(t, l.verify(t, uncommitted(t, c)))
}
