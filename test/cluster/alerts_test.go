package cluster

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/program"
)

var alertTable = flag.Bool("cluster.alerts", false, "run every routine operation and every fault under Prometheus, and print the alerts")

// monitored is a cluster with the command line, and from startMonitored with the topic orders and a Prometheus.
// Node 1 is the one that commands go to.
type monitored struct {
	*Cluster
	prometheus *prometheus
	admin      operator
}

// startMonitored founds the cluster with up to three nodes. The others join it, and a fourth has no vote on the metadata.
func startMonitored(t *testing.T, rules string, nodes int, opts ...Option) *monitored {
	long.NeedCommands(t, "prometheus")
	program.Troupe(t)
	opts = append([]Option{Nodes(min(nodes, 3)), Room(max(nodes-2, 1))}, opts...)
	c := Start(t, append(opts, SegmentBytes(16<<10), IdleAfter(time.Second), Set("log.retention.check.interval.ms", "500"),
		Set("log.cleaner.backoff.ms", "500"))...)
	for range nodes - 3 {
		c.Add()
	}
	m := &monitored{c, startPrometheus(t, rules, c.All()), admin(t, c)}
	m.create("orders", min(3, len(c.nodes)), nil)
	m.awaitHealthy()
	return m
}

func (m *monitored) running() []*Node {
	return slices.DeleteFunc(m.All(), func(n *Node) bool { return !n.Up() })
}

func (m *monitored) last() *Node { return m.running()[len(m.running())-1] }

func (m *monitored) environment() []string {
	return []string{"TROUPE_BOOTSTRAP=" + m.Node(1).Kafka, "TROUPE_OPERATOR=" + m.Node(1).HTTP}
}

func (m *monitored) command(line string) ([]byte, error) {
	binary := program.Troupe(m.t) // before the deadline, since it may have to be built
	ctx, cancel := context.WithTimeout(m.t.Context(), hangAfter)
	defer cancel()
	var complaints strings.Builder
	cmd := exec.CommandContext(ctx, binary, strings.Fields(line)...)
	cmd.Env, cmd.Stderr = m.environment(), &complaints
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("troupe %s: %w: %s%s", line, err, out, &complaints)
	}
	return out, err
}

// run repeats a command until it succeeds.
func (m *monitored) run(format string, args ...any) {
	m.t.Helper()
	poll.NoError(m.t, func() error {
		_, err := m.command(fmt.Sprintf(format, args...))
		return err
	})
}

func (m *monitored) decode(line string, into any) error {
	out, err := m.command(line + " --json")
	if err != nil {
		return err
	}
	return json.Unmarshal(out, into)
}

func (m *monitored) create(topic string, replicas int, configs map[string]*string) {
	_, err := m.admin.CreateTopic(m.t.Context(), 4, int16(replicas), configs, topic)
	must(m.t, err)
	m.fill(topic, 4)
}

// fill adds two segments of records with the same key to each of the first partitions.
func (m *monitored) fill(topic string, partitions int32) {
	cl, err := franz.NewClient(kgo.SeedBrokers(m.Node(1).Kafka), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	must(m.t, err)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(m.t.Context(), hangAfter)
	defer cancel()
	for i := range 5 * partitions {
		r := kgo.KeyStringRecord("key", strings.Repeat("x", 7<<10))
		r.Topic, r.Partition = topic, i%partitions
		poll.NoError(m.t, func() error { return cl.ProduceSync(ctx, r).FirstErr() })
	}
}

func (m *monitored) awaitHealthy() {
	m.t.Helper()
	m.prometheus.awaitQuiet(len(m.running()))
	poll.NoError(m.t, m.checkReports)
}

func TestAlertsAreQuietOnFourNodesAndFireWhenAllAreDead(t *testing.T) {
	long.Test(t)
	t.Parallel()
	m := startMonitored(t, hurried(readText(t, alertRules)), 4, Direct())
	m.KillAll()
	m.prometheus.awaitFiring("TroupeClusterDown", "TroupeNodeDown")
	m.StartAll()
	m.awaitHealthy()
}

func needAlertTable(t *testing.T) {
	if !*alertTable {
		t.Skip("soak test: run it with -cluster.alerts")
	}
	t.Parallel()
}
