//go:build e2e

package defaults

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/internal/kafka"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
	"github.com/troupe/troupe/test/volume"
)

const nodes = 3

// layout has the addresses and the directory of each node.
type layout struct{ clients, peers, dirs []string }

// commands returns the command lines of the nodes, whose ids count from 1.
type commands func(*testing.T, layout) [][]string

func troupeNodes(t *testing.T, l layout) (all [][]string) {
	for i := range nodes {
		all = append(all, []string{program.Troupe(t), "serve", "--node-id", fmt.Sprint(i + 1), "--data", l.dirs[i] + "/data",
			"--kafka", l.clients[i], "--peer", l.peers[i], "--seeds", strings.Join(l.peers, ","),
			"--http", "off", "--nats", "off", "--nats-routes", "off"})
	}
	return all
}

func kafkaNodes(t *testing.T, l layout) (all [][]string) {
	var described []kafka.Node
	for i := range nodes {
		_, port, _ := net.SplitHostPort(l.clients[i])
		_, controller, _ := net.SplitHostPort(l.peers[i])
		described = append(described, kafka.Node{Port: port, ControllerPort: controller, Dir: l.dirs[i],
			Properties: "initial.broker.registration.timeout.ms=240000\n"}) // for a busy machine
	}
	cmds, err := kafka.Cluster(t.Context(), kafka.Need(t), described...)
	if err != nil {
		t.Fatal(err)
	}
	for _, cmd := range cmds {
		all = append(all, slices.Insert(cmd.Args, 1, "-XX:TieredStopAtLevel=1"))
	}
	return all
}

type cluster struct {
	layout
	lines    [][]string
	children []*process.Child
	owner    *testing.T
}

func startCluster(t *testing.T, describe commands) *cluster {
	at, disk := ports.Free(t, 2*nodes), volume.XFS
	disk.Bytes = 4 << 30
	c := &cluster{layout: layout{clients: at[:nodes], peers: at[nodes:]}, owner: t}
	for range nodes {
		c.dirs = append(c.dirs, disk.Mount(t))
	}
	c.lines = describe(t, c.layout)
	c.start(t)
	return c
}

func (c *cluster) start(t *testing.T) {
	c.children = nil
	for _, line := range c.lines {
		c.children = append(c.children, process.Launch(c.owner, exec.Command(line[0], line[1:]...)))
	}
	for _, address := range c.clients {
		admin := kadm.NewClient(c.client(t, kgo.SeedBrokers(address)))
		poll.Within(t, 5*time.Minute, func() error {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			brokers, err := admin.ListBrokers(ctx)
			return poll.Want(len(brokers) == nodes, "got %d nodes from %s (%v), want %d", len(brokers), address, err, nodes)
		})
	}
}

// cutPower drops what the nodes have not synced, and starts them again.
func (c *cluster) cutPower(t *testing.T) {
	for _, dir := range c.dirs {
		volume.XFS.Abort(t, dir)
	}
	for i, child := range c.children {
		child.Kill()
		volume.Remount(t, c.dirs[i])
	}
	c.start(t)
}

func (c *cluster) client(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := franz.NewClient(append([]kgo.Opt{kgo.SeedBrokers(c.clients...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression())}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

// create creates a topic with one partition, and returns that. -1 replicas are the default.
func (c *cluster) create(t *testing.T, topic string, replicas int16) kadm.PartitionDetail {
	t.Helper()
	cl := c.client(t)
	if _, err := franz.CreateTopic(t.Context(), cl, 1, replicas, nil, topic); err != nil {
		t.Fatal(err)
	}
	topics, err := kadm.NewClient(cl).ListTopics(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	return topics[topic].Partitions[0]
}

// produce returns when a record is acknowledged, with acks=all.
func (c *cluster) produce(t *testing.T, topic string, partition int32, value string) {
	t.Helper()
	poll.NoError(t, func() error { // a node may not know a new partition yet
		return c.client(t).ProduceSync(t.Context(), &kgo.Record{Topic: topic, Partition: partition, Value: []byte(value)}).FirstErr()
	})
}
