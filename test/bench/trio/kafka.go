package trio

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/kafka"
)

// KafkaVersion is the release of the brokers that Troupe is compared with.
const KafkaVersion = "4.4.0"

// StartKafka starts a cluster of Nodes nodes with these settings, as LaunchKafka does.
func StartKafka(ctx context.Context, dir string, sets ...string) (*Cluster, error) {
	return LaunchKafka(ctx, dir, Nodes, sets...)
}

// LaunchKafka downloads the jars if necessary, and starts n combined brokers and controllers with these settings, each of the
// form name=value.
func LaunchKafka(ctx context.Context, dir string, n int, sets ...string) (*Cluster, error) {
	c := &Cluster{Name: "kafka"}
	jars, err := kafka.ReleaseJars(ctx, KafkaVersion)
	if err != nil {
		return c, err
	}
	at, err := FreeAddresses(2 * n)
	if err != nil {
		return c, err
	}
	var nodes []kafka.Node
	for i := range n {
		_, port, _ := net.SplitHostPort(at[i])
		_, controller, _ := net.SplitHostPort(at[n+i])
		node := kafka.Node{Port: port, ControllerPort: controller, Dir: filepath.Join(dir, fmt.Sprint("kafka", i+1)),
			Properties: strings.Join(sets, "\n") + "\n"}
		if err := os.MkdirAll(node.Dir, 0o700); err != nil {
			return c, err
		}
		nodes = append(nodes, node)
	}
	cmds, err := kafka.Cluster(ctx, jars, nodes...)
	if err != nil {
		return c, err
	}
	for i, cmd := range cmds {
		if err := c.Start(dir, cmd); err != nil {
			return c, err
		}
		c.Kafka = append(c.Kafka, at[i])
	}
	return c, nil
}

// StartPair starts one node of Troupe, and one of Kafka with the same configs unless withKafka is false. Both results can be killed, also
// after an error.
func StartPair(ctx context.Context, dir string, withKafka bool, sets ...string) (ours, theirs *Cluster, err error) {
	ours, theirs = &Cluster{}, &Cluster{}
	binary, err := Build(ctx, dir)
	if err == nil {
		ours, err = Launch(dir, binary, 1, sets...)
	}
	if err == nil {
		err = ours.AwaitNodes(ctx)
	}
	if err != nil || !withKafka {
		return ours, theirs, err
	}
	if theirs, err = LaunchKafka(ctx, dir, 1, sets...); err == nil {
		err = theirs.AwaitNodes(ctx)
	}
	return ours, theirs, err
}

// AwaitNodes waits until Kafka's clients see all nodes.
func (c *Cluster) AwaitNodes(ctx context.Context) error {
	return Await(ctx, c.Name, func(ctx context.Context) error {
		cl, err := kgo.NewClient(kgo.SeedBrokers(c.Kafka...))
		if err != nil {
			return err
		}
		defer cl.Close()
		brokers, err := kadm.NewClient(cl).ListBrokers(ctx)
		if err == nil && len(brokers) < len(c.Processes) {
			err = fmt.Errorf("%d of %d nodes are there", len(brokers), len(c.Processes))
		}
		return err
	})
}
