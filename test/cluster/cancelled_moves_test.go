package cluster

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/long"
)

// reassign asks the controller to move a partition of the traffic's topic to these replicas, or to cancel its move if
// there are none. Refusals are fine.
func reassign(ctx context.Context, client *kgo.Client, partition int32, replicas []int32) error {
	p := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
	p.Partition, p.Replicas = partition, replicas
	topic := kmsg.NewAlterPartitionAssignmentsRequestTopic()
	topic.Topic, topic.Partitions = traffic.Topic, append(topic.Partitions, p)
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.Topics = append(req.Topics, topic)
	_, err := req.RequestWith(ctx, client)
	return err
}

// Moves of partitions with a single replica are cancelled or redirected at random moments. The only copy of an
// acknowledged record may then be on the node that the move has just been redirected from.
func TestCancelledMovesLoseNoRecords(t *testing.T) {
	long.Test(t)
	t.Parallel()
	const partitions = 4
	c := Start(t)
	work := traffic.New(c.Bootstrap()...)
	if err := work.Create(t.Context(), partitions, 1); err != nil {
		t.Fatal(err)
	}
	client, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- work.Run(ctx, 0) }()
	seed := rand.Uint64()
	r := rand.New(rand.NewPCG(seed, 0))
	for until := time.Now().Add(10 * time.Second); time.Now().Before(until); sleepBetween(r, 0, 150) {
		var replicas []int32 // cancels
		if r.IntN(2) == 0 {
			replicas = []int32{1 + r.Int32N(3)}
		}
		if err := reassign(ctx, client, r.Int32N(partitions), replicas); err != nil {
			t.Error(err)
		}
	}
	if err := awaitFlow(work); err != nil {
		t.Error(err)
	}
	stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
	verify(t, work)
	t.Logf("seed %d", seed)
}
