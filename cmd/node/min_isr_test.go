package node

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestMinISRAboveTheReplicationFactorBlocksNothing(t *testing.T) {
	t.Parallel()
	o := options(t, t.TempDir())
	o.Static = map[string]string{"min.insync.replicas": "2", "transaction.state.log.min.isr": "2", "group.initial.rebalance.delay.ms": "0",
		"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1"}
	n := start(t, o)
	createTopic(t, n, "orders", 1)
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	defer cancel()
	check := func(what string, err error) {
		if err != nil {
			t.Fatalf("%s: got %v, want no error", what, err)
		}
	}
	producer := client(t, n, kgo.TransactionalID("shop"))
	check("beginning a transaction", producer.BeginTransaction())
	check("producing", producer.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr())
	check("committing the transaction", producer.EndTransaction(ctx, kgo.TryCommit))
	consumer := client(t, n, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	check("consuming", consumer.PollFetches(ctx).Err())
	check("committing offsets", consumer.CommitUncommittedOffsets(ctx))
	if got := n.health.Observe().Compare().LedUnderMinISR; got != 0 {
		t.Errorf("got %d partitions under their minimum ISR, want 0", got)
	}
}
