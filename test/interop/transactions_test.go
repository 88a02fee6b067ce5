//go:build e2e

package interop

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe/troupe/test/process"
)

// A program copies records from one topic to another, in transactions that include its progress. Every third one is aborted
// and repeated. Consumers of committed records must see each record once, and in order.
func TestTransactionsCopyEachRecordOnce(t *testing.T) {
	for name, versions := range map[string]*kversion.Versions{
		"partitions register themselves": kversion.V4_0_0(), "partitions are registered first": kversion.V3_7_0(),
	} {
		t.Run(name, func(t *testing.T) {
			node := process.Start(t, process.Args("--set", "group.initial.rebalance.delay.ms=0"))
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			const records = 300
			fill(ctx, t, node, "in", records)
			session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(node.Bootstrap), kgo.MaxVersions(versions),
				kgo.ConsumerGroup("copiers"), kgo.ConsumeTopics("in"), kgo.TransactionalID("copier"), kgo.DefaultProduceTopic("out"),
				kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
			if err != nil {
				t.Fatal(err)
			}
			defer session.Close()
			for copied, round := 0, 0; copied < records; round++ {
				fetches := session.PollRecords(ctx, 20)
				if err := session.Begin(); err != nil {
					t.Fatal(err)
				}
				fetches.EachRecord(func(r *kgo.Record) {
					session.Produce(ctx, &kgo.Record{Value: r.Value}, func(_ *kgo.Record, err error) {
						if err != nil && !errors.Is(err, kgo.ErrAborting) {
							t.Errorf("producing: %v", err)
						}
					})
				})
				committed, err := session.End(ctx, kgo.TransactionEndTry(round%3 != 1))
				if err != nil {
					t.Fatalf("ending transaction %d: %v", round, err)
				}
				if committed {
					copied += fetches.NumRecords()
				}
			}
			for i, value := range committedValues(ctx, t, node, "out", records) {
				if value != fmt.Sprint(i) {
					t.Fatalf("record %d of out is %s, want %d", i, value, i)
				}
			}
		})
	}
}

// fill creates a topic with one partition and numbered records.
func fill(ctx context.Context, t *testing.T, node *process.Node, topic string, records int) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(node.Bootstrap), kgo.DefaultProduceTopic(topic))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if _, err := kadm.NewClient(cl).CreateTopics(ctx, 1, 1, nil, topic, "out"); err != nil {
		t.Fatal(err)
	}
	for i := range records {
		cl.Produce(ctx, kgo.StringRecord(fmt.Sprint(i)), nil)
	}
	if err := cl.Flush(ctx); err != nil {
		t.Fatal(err)
	}
}

// committedValues reads n records of committed transactions, and whatever else arrives with them.
func committedValues(ctx context.Context, t *testing.T, node *process.Node, topic string, n int) (values []string) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(node.Bootstrap), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for len(values) < n {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("after %d of %d records: %v", len(values), n, err)
		}
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	if len(values) != n {
		t.Errorf("%d records are committed, want %d", len(values), n)
	}
	return values
}

func TestJavaTransactions(t *testing.T) {
	node, jars := startJava(t)
	out := java(t, jars, "", "org.apache.kafka.tools.ProducerPerformance", "--bootstrap-server", node.Bootstrap, "--topic", "perf",
		"--num-records", "20000", "--record-size", "100", "--throughput", "-1", "--transactional-id", "perf", "--transaction-duration-ms",
		"10")
	if !strings.Contains(out, "20000 records sent") {
		t.Fatalf("got:\n%s", out)
	}
	admin := func(args ...string) string {
		return java(t, jars, "", "org.apache.kafka.tools.TransactionsCommand",
			append([]string{"--bootstrap-server", node.Bootstrap}, args...)...)
	}
	if listed := admin("list"); !strings.Contains(listed, "perf") || !strings.Contains(listed, "CompleteCommit") {
		t.Errorf("the list of transactions is:\n%s", listed)
	}
	if described := admin("describe", "--transactional-id", "perf"); !strings.Contains(described, "CompleteCommit") {
		t.Errorf("the transaction is described as:\n%s", described)
	}
	if hanging := admin("find-hanging", "--broker-id", "1"); strings.Contains(hanging, "perf") {
		t.Errorf("a transaction hangs:\n%s", hanging)
	}
}
