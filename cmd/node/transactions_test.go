package node

import (
	"context"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestReadProcessWriteTransactions moves records from one topic to another. The results and the consumed offsets of a
// transaction are visible together, or not at all, also after a restart.
func TestReadProcessWriteTransactions(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
	defer cancel()
	o := options(t, t.TempDir())
	o.Static = map[string]string{"group.initial.rebalance.delay.ms": "0"}
	n := start(t, o)
	createTopic(t, n, "in", 1)
	createTopic(t, n, "out", 2)
	if err := client(t, n, kgo.DefaultProduceTopic("in")).ProduceSync(ctx, kgo.StringRecord("a")).FirstErr(); err != nil {
		t.Fatal(err)
	}

	process := func(n *Node, prefix string, end kgo.TransactionEndTry) {
		t.Helper()
		s, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(n.KafkaAddr()), kgo.TransactionalID("mover"), kgo.ConsumerGroup("movers"),
			kgo.ConsumeTopics("in"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		fetched := s.PollFetches(ctx).Records()
		if err := s.Begin(); err != nil {
			t.Fatal(err)
		}
		for _, r := range fetched {
			for _, suffix := range []string{"1", "2"} {
				out := &kgo.Record{Topic: "out", Value: []byte(prefix + string(r.Value) + suffix)}
				if err := s.ProduceSync(ctx, out).FirstErr(); err != nil {
					t.Fatal(err)
				}
			}
		}
		if committed, err := s.End(ctx, end); err != nil || committed != bool(end) {
			t.Fatalf("ending the transaction: committed %v, %v, want %v", committed, err, end)
		}
	}
	process(n, "aborted ", kgo.TryAbort)
	stop(t, n)
	n = start(t, o)
	process(n, "committed ", kgo.TryCommit)
	if err := client(t, n, kgo.DefaultProduceTopic("in")).ProduceSync(ctx, kgo.StringRecord("b")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	process(n, "committed ", kgo.TryCommit)

	var got []string
	c := client(t, n, kgo.ConsumeTopics("out"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	for len(got) < 4 && ctx.Err() == nil {
		c.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	slices.Sort(got)
	if want := []string{"committed a1", "committed a2", "committed b1", "committed b2"}; !slices.Equal(got, want) {
		t.Errorf("read %q, want %q", got, want)
	}
}
