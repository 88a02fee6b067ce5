package cluster

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
)

// TestCompactedTransactionsKeepTheirOutcome writes to a compacted topic with transactions, of which every third is aborted. Markers
// and tombstones are removed as early as possible. A consumer sees the last committed value of each key, wherever it begins, and its
// position reaches the end.
func TestCompactedTransactionsKeepTheirOutcome(t *testing.T) {
	t.Parallel()
	c := Start(t, Nodes(1), Set("log.cleaner.backoff.ms", "20"))
	policy, segment, ratio, retention := "compact", "1048576", "0.01", "1"
	if _, err := admin(t, c).CreateTopic(context.Background(), 1, 1, map[string]*string{"cleanup.policy": &policy,
		"segment.bytes": &segment, "min.cleanable.dirty.ratio": &ratio, "delete.retention.ms": &retention}, compactedTopic); err != nil {
		t.Fatal(err)
	}
	last := map[string]string{}
	for _, crash := range []bool{false, true, false} {
		for p := range 3 {
			writeTransactions(t, c, fmt.Sprint("writer ", p), 12, last)
		}
		checkCommitted(t, c, last)
		if crash {
			c.KillAll()
			c.StartAll()
			checkCommitted(t, c, last)
		}
	}
	newTable(t, c).awaitCompaction(1)
	checkCommitted(t, c, last)
}

func writeTransactions(t *testing.T, c *Cluster, id string, n int, last map[string]string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
	defer cancel()
	client, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic(compactedTopic), kgo.TransactionalID(id))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for range n {
		if err := client.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		written := maps.Clone(last)
		for range 1 + rand.IntN(40) {
			r := &kgo.Record{Key: fmt.Append(nil, "account ", rand.IntN(16))}
			delete(written, string(r.Key))
			if rand.IntN(10) > 0 {
				r.Value = fmt.Appendf(nil, "%04096d", rand.Uint64())
				written[string(r.Key)] = string(r.Value)
			}
			client.Produce(ctx, r, nil)
		}
		commit := kgo.TransactionEndTry(rand.IntN(3) > 0)
		if err := client.Flush(ctx); err != nil {
			t.Fatal(err)
		}
		if err := client.EndTransaction(ctx, commit); err != nil {
			t.Fatal(err)
		}
		if commit == kgo.TryCommit {
			clear(last)
			maps.Copy(last, written)
		}
	}
}

// checkCommitted reads the topic from its start and from a random offset, with read_committed.
func checkCommitted(t *testing.T, c *Cluster, last map[string]string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
	defer cancel()
	client, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic(compactedTopic))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	end, err := client.ProduceSync(ctx, &kgo.Record{Key: []byte("end"), Value: []byte("v")}).First()
	if err != nil {
		t.Fatal(err)
	}
	for _, from := range []int64{0, rand.Int64N(end.Offset)} {
		consumer, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
			kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{compactedTopic: {0: kgo.NewOffset().At(from)}}))
		if err != nil {
			t.Fatal(err)
		}
		found, read := map[string]string{}, from
		for read <= end.Offset {
			fetches := consumer.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				t.Fatalf("reading from offset %d on, at offset %d of %d: %v", from, read, end.Offset, err)
			}
			fetches.EachRecord(func(r *kgo.Record) {
				read = r.Offset + 1
				if string(r.Key) == "end" {
					return
				}
				if delete(found, string(r.Key)); r.Value != nil {
					found[string(r.Key)] = string(r.Value)
				}
			})
		}
		consumer.Close()
		if from == 0 && !maps.Equal(found, last) {
			t.Errorf("the topic has the last values of %d keys, and %d were committed, or they differ", len(found), len(last))
		}
		for key, value := range found {
			if last[key] != value {
				t.Errorf("from offset %d on, key %q has a value that is not the last one", from, key)
			}
		}
	}
}
