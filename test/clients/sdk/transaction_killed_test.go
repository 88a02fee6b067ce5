package sdk

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// Nodes are killed one after the other, with their coordinators and leaders, while group members copy messages in
// transactions. read_committed consumers find each message once, in order by partition.
func TestTransactionsCopyOnceWhenNodesDie(t *testing.T) {
	long.Test(t)
	t.Parallel()
	for name, url := range map[string]func(*cluster.Cluster) string{
		"nats":  (*cluster.Cluster).NATS,
		"kafka": func(c *cluster.Cluster) string { return "kafka://" + strings.Join(c.Bootstrap(), ",") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			killNodesUnderTransactions(t, url)
		})
	}
}

func killNodesUnderTransactions(t *testing.T, url func(*cluster.Cluster) string) {
	t.Helper()
	nodes := cluster.Start(t, cluster.Nodes(3), cluster.Direct(), cluster.Room(0), cluster.LogLevel("warn"),
		cluster.Set("group.initial.rebalance.delay.ms", "0"))
	ctx, cancel := context.WithTimeout(context.Background(), 5*patience)
	defer cancel()
	c, err := client.Connect(ctx, url(nodes))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	const partitions = 3
	for _, topic := range []string{"from", "to"} {
		if err := c.Admin().CreateTopic(ctx, topic, client.TopicConfig{Partitions: partitions, Replicas: 3}); err != nil {
			t.Fatal(err)
		}
	}
	working, stop := context.WithCancel(ctx)
	defer stop()
	var members sync.WaitGroup
	for range 2 {
		members.Go(func() {
			err := client.Transact(working, c.Group("copy", []string{"from"}, client.MaxBuffered(50)),
				func(ctx context.Context, tx *client.Transaction, messages []client.Message) error {
					for _, m := range messages {
						tx.PublishAsync(ctx, client.Message{Topic: "to", Partition: m.Partition, Value: m.Value})
					}
					return nil
				}, client.PublishWith(client.PartitionBy(client.ByPartition)))
			if err != nil {
				t.Error("Transact:", err)
			}
		})
	}
	var published int
	p := c.Publisher(client.PartitionBy(client.ByPartition))
	publish := func(n int) {
		for range n {
			p.PublishAsync(ctx, client.Message{Topic: "from", Partition: int32(published % partitions),
				Value: fmt.Appendf(nil, "%06d", published)})
			published++
		}
		if err := p.Flush(ctx); err != nil {
			t.Fatal(err)
		}
	}
	committed := func() (next int64) {
		info, err := c.Admin().Group(ctx, "copy")
		if err != nil {
			return 0 // the coordinator is being elected
		}
		for _, offset := range info.Committed {
			next += offset
		}
		return next
	}
	awaitCopies := func(during string) {
		poll.NoError(t, func() error {
			return poll.Want(committed() >= int64(published), "%s: %d of %d messages are copied", during, committed(), published)
		})
	}
	publish(300)
	awaitCopies("before the first kill")
	for _, n := range nodes.All() {
		publish(300)
		n.Kill()
		publish(300)
		awaitCopies("without a node")
		n.Start()
	}
	stop()
	members.Wait()
	checkCopies(ctx, t, c, published)
}

// checkCopies checks that each message was copied once, and that those of a partition are in order.
func checkCopies(ctx context.Context, t *testing.T, c client.Client, published int) {
	t.Helper()
	var copies map[string]int
	// The markers of the last transactions may reach the group before they reach the topic.
	poll.NoError(t, func() error {
		copies = readCopies(ctx, t, c)
		return poll.Want(len(copies) >= published, "got copies of %d messages, want %d", len(copies), published)
	})
	for i := range published {
		if n := copies[fmt.Sprintf("%06d", i)]; n != 1 {
			t.Errorf("message %06d: got %d copies, want 1", i, n)
		}
	}
}

// readCopies counts the committed copies of each message, and checks their order.
func readCopies(ctx context.Context, t *testing.T, c client.Client) map[string]int {
	t.Helper()
	copies, last := map[string]int{}, map[int32]string{}
	for m, err := range c.Consumer("to", client.ReadCommitted(), client.UntilEnd()).Messages(ctx) {
		if err != nil {
			t.Fatal(err)
		}
		value := string(m.Value)
		if value <= last[m.Partition] {
			t.Errorf("partition %d: %s follows %s", m.Partition, value, last[m.Partition])
		}
		last[m.Partition] = value
		copies[value]++
	}
	return copies
}
