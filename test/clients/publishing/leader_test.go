//go:build e2e

package publishing

import (
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

// insist publishes a message with an id until it is acknowledged.
func insist(t *testing.T, c *nats.Conn, m func() *nats.Msg) model.Ack {
	t.Helper()
	var ack model.Ack
	poll.NoError(t, func() (err error) {
		ack, err = publishWithin(c, m(), time.Second)
		if said := (*model.Error)(nil); errors.As(err, &said) && !said.Retriable {
			t.Fatalf("an error that is not to be retried: %v", err)
		}
		return poll.Want(err == nil, "not acknowledged: %v", err)
	})
	return ack
}

// createTopic makes the topic t, and returns how.
func createTopic(t *testing.T, c *cluster.Cluster, partitions int32) *kadm.Client {
	t.Helper()
	kafka, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.MetadataMinAge(20*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(kafka.Close)
	admin := kadm.NewClient(kafka)
	if _, err := admin.CreateTopic(t.Context(), partitions, 3, nil, "t"); err != nil {
		t.Fatal(err)
	}
	return admin
}

// Leaders are killed while messages with ids are published through another node. Each message is stored once, in order.
func TestMessageIDsSurviveTheirLeaders(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Nodes(3))
	admin := createTopic(t, c, 2)
	stays := c.Node(1)
	client, err := nats.Connect(stays.NATS, nats.Timeout(patience))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	const n = 300
	for i := range n {
		if i == n/3 || i == 2*n/3 {
			kill(t, c, admin, stays.ID)
		}
		m := func() *nats.Msg {
			return message(protocol.PublishSubject("t"), strconv.Itoa(i), protocol.Key, fmt.Sprint("k", i%10), protocol.MessageID,
				strconv.Itoa(i))
		}
		first := insist(t, client, m)
		if i%7 == 0 {
			if again := insist(t, client, m); again.Offset != first.Offset || again.Partition != first.Partition || !again.Duplicate {
				t.Errorf("message %d is at %+v, and again at %+v", i, first, again)
			}
		}
	}
	checkOrder(t, c, n)
}

// A client publishes to a partition through any node. That one finds the leader, or answers that the partition does not
// exist.
func TestPartitionsAreReachedThroughAnyNode(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Nodes(3))
	createTopic(t, c, 3)
	for n, each := range c.All() {
		client, err := nats.Connect(each.NATS, nats.Timeout(patience))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		for p := range int32(3) {
			ack := insist(t, client, func() *nats.Msg {
				return message(protocol.PartitionSubject("t", p), "x", protocol.MessageID, fmt.Sprint(n))
			})
			if ack.Partition != p || ack.Offset != int64(n) {
				t.Errorf("through node %d: partition %d answers %+v", each.ID, p, ack)
			}
		}
		if _, err := publish(client, message(protocol.PartitionSubject("t", 99), "x")); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Errorf("through node %d: a partition that isn't there: %v", each.ID, err)
		}
	}
}

// kill kills a node that leads a partition of t, and starts it again.
func kill(t *testing.T, c *cluster.Cluster, admin *kadm.Client, but msg.NodeID) {
	t.Helper()
	topics, err := admin.ListTopics(t.Context(), "t")
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range topics["t"].Partitions {
		if p.Leader > 0 && p.Leader != but {
			c.Node(p.Leader).Kill()
			c.Node(p.Leader).Start()
			return
		}
	}
}

// checkOrder checks that each message was stored once, and those with the same key in order.
func checkOrder(t *testing.T, c *cluster.Cluster, n int) {
	t.Helper()
	reader, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.ConsumeTopics("t"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	last := map[string]int{}
	for got := 0; got < n; {
		fetches := franz.Poll(t, reader, 0)
		for _, r := range fetches.Records() {
			i, err := strconv.Atoi(string(r.Value))
			if before, ok := last[string(r.Key)]; err != nil || ok && i != before+10 {
				t.Fatalf("key %s: %s comes after %d", r.Key, r.Value, before)
			}
			last[string(r.Key)] = i
			got++
		}
	}
}
