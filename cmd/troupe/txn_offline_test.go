package main

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// The transaction can still be committed when its coordinator returns. An abort in one partition would lose a part of it.
func TestTransactionDoesNotHangWhileItsCoordinatorIsOffline(t *testing.T) {
	long.Test(t)
	t.Parallel()
	s, nodes := startACLCluster(t)
	s.want("admin", "topic create orders -p 1", "-exit")
	s.want("admin", "group reset billing --topic orders --to start --execute", "-exit")
	producer := s.beginTransaction("mover", "orders")
	cl, err := kgo.NewClient(kgo.SeedBrokers(nodes[0].KafkaAddr()), kgo.SASL(oauth.Auth{Token: unsignedTokenOf("admin")}.AsMechanism()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	toNode3 := kadm.AlterPartitionAssignmentsReq{msg.TransactionsTopic: {0: {3}}, msg.OffsetsTopic: {0: {3}}}
	moved, err := kadm.NewClient(cl).AlterPartitionAssignments(t.Context(), toNode3)
	if err != nil || moved.Error() != nil {
		t.Fatalf("moving the coordinators to node 3: %v, %v", err, moved.Error())
	}
	awaitBrokers := func(want int) {
		t.Helper()
		poll.NoError(t, func() error {
			q := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{
				{Topic: new(msg.TransactionsTopic)}, {Topic: new(msg.OffsetsTopic)}}}
			r, err := q.RequestWith(t.Context(), cl.SeedBrokers()[0])
			if err != nil {
				return err
			}
			replicas := slices.Concat(r.Topics[0].Partitions[0].Replicas, r.Topics[1].Partitions[0].Replicas)
			return poll.Want(len(r.Brokers) == want && len(replicas) == 2, "got %d brokers and replicas %v, want %d and [3 3]",
				len(r.Brokers), replicas, want)
		})
	}
	awaitBrokers(3)
	if err := nodes[2].Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	nodes[2] = nil
	awaitBrokers(2)

	s.want("admin", "partition describe orders", "-no coordinator knows")
	s.want("admin", "txn list --timeout 1s", "exit 1")
	for _, command := range []string{"group list", "group describe", "queue list"} {
		s.want("admin", command+" --timeout 1s", "-there are no", "exit 1")
	}
	s.want("admin", "txn abort --yes --partition orders:0 --producer-id "+producer, "nothing was changed", "exit 1")
}
