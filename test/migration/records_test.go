//go:build e2e

package migration

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

// topics are what the source has, with their configs.
var topics = map[string]map[string]string{
	"orders":   {"retention.ms": "2592000000"},
	"moves":    {"retention.ms": "2592000000"}, // a source that deleted records during the comparison would differ
	"stamped":  {"message.timestamp.type": "LogAppendTime"},
	"balances": {"cleanup.policy": "compact", "segment.bytes": "1048576", "min.cleanable.dirty.ratio": "0.01"},
}

const partitions = 3

func client(t *testing.T, at string, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := franz.NewClient(append(opts, kgo.SeedBrokers(at), kgo.MetadataMinAge(50*time.Millisecond), kgo.UnknownTopicRetries(-1),
		kgo.RetryTimeout(2*time.Minute))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

// create creates the topics, with a log that compaction has left gaps in, and another one that begins late.
func create(t *testing.T, at string) {
	t.Helper()
	cl := client(t, at, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	admin := kadm.NewClient(cl)
	for name, configs := range topics {
		set := map[string]*string{}
		for key, value := range configs {
			set[key] = &value
		}
		if _, err := franz.CreateTopic(t.Context(), cl, partitions, 1, set, name); err != nil {
			t.Fatal(err)
		}
	}
	poll.Until(t, "all partitions are led", func() bool {
		ends, err := admin.ListEndOffsets(t.Context(), slices.Collect(maps.Keys(topics))...)
		return err == nil && ends.Error() == nil
	})
	var records []*kgo.Record
	for i := range 4000 {
		records = append(records, &kgo.Record{Topic: "balances", Partition: int32(i % partitions), Key: fmt.Append(nil, "account ", i%40),
			Value: fmt.Appendf(nil, "%04096d", i)})
	}
	produce(t, cl, records...)
	poll.Until(t, "the topic balances is compacted", func() bool { return len(contents(t, at, "balances")) < 2500 })
	produce(t, cl, order(), order(), order(), order(), order(), order())
	deleted := kadm.Offsets{}
	for p := range int32(partitions) {
		deleted.Add(kadm.Offset{Topic: "orders", Partition: p, At: 1})
	}
	if _, err := admin.DeleteRecords(t.Context(), deleted); err != nil {
		t.Fatal(err)
	}
}

func produce(t *testing.T, cl *kgo.Client, records ...*kgo.Record) {
	t.Helper()
	if err := cl.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// order returns a record whose time is within the retention.
func order() *kgo.Record {
	return &kgo.Record{Topic: "orders", Partition: rand.Int32N(partitions), Key: fmt.Append(nil, rand.IntN(100)),
		Value:   fmt.Appendf(nil, "%x %s", rand.Uint64(), strings.Repeat("x", rand.IntN(4000))),
		Headers: []kgo.RecordHeader{{Key: "h", Value: []byte{1}}}, Timestamp: time.Now().Add(-time.Duration(rand.IntN(20*24)) * time.Hour)}
}

// writePause limits the records, each of which is copied twice and read several times.
const writePause = 100 * time.Millisecond

// write writes to all topics but balances until the context ends: with each codec, and in transactions of which every third is
// aborted.
func write(ctx context.Context, t *testing.T, at string) {
	codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(),
		kgo.ZstdCompression()}
	var writers sync.WaitGroup
	for _, codec := range codecs {
		cl := client(t, at, kgo.ProducerBatchCompression(codec), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		writers.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(writePause) {
				stamped := order()
				stamped.Topic = "stamped"
				produce(t, cl, order(), order(), order(), order(), order(), stamped)
			}
		})
	}
	transactional := client(t, at, kgo.TransactionalID("mover"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	writers.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			time.Sleep(writePause)
			if err := transactional.BeginTransaction(); err != nil {
				t.Error(err)
				return
			}
			one, two := order(), order()
			one.Topic, two.Topic = "moves", "moves"
			produce(t, transactional, one, two)
			if err := transactional.EndTransaction(t.Context(), kgo.TransactionEndTry(n%3 > 0)); err != nil {
				t.Error(err)
				return
			}
		}
	})
	writers.Wait()
}

// text returns all that a consumer sees of a record.
func text(r *kgo.Record) string {
	return fmt.Sprintf("%s:%d offset %d, time %d of type %d, codec %d, %v: %s=%s", r.Topic, r.Partition, r.Offset, r.Timestamp.UnixMilli(),
		r.Attrs.TimestampType(), r.Attrs.CompressionType(), r.Headers, r.Key, r.Value)
}

// contents returns the committed records of a topic, by partition in their order.
func contents(t *testing.T, at, topic string) []string {
	t.Helper()
	cl := client(t, at)
	ends, err := kadm.NewClient(cl).ListCommittedOffsets(t.Context(), topic)
	if err != nil || ends.Error() != nil {
		t.Fatal(err, ends.Error())
	}
	var all []string
	for p := range int32(partitions) {
		end, _ := ends.Lookup(topic, p)
		all = append(all, contentsOf(t, at, topic, p, end.Offset)...)
	}
	return all
}

// contentsOf returns the records of a partition, the last of which must be visible.
func contentsOf(t *testing.T, at, topic string, partition int32, end int64) (all []string) {
	t.Helper()
	from := map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}
	cl := client(t, at, kgo.ConsumePartitions(from), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for read := int64(0); read < end; {
		fetched := cl.PollFetches(ctx)
		if err := fetched.Err0(); err != nil {
			t.Fatalf("reading %s:%d at offset %d of %d: %v", topic, partition, read, end, err)
		}
		fetched.EachRecord(func(r *kgo.Record) { all, read = append(all, text(r)), r.Offset+1 })
	}
	return all
}

// writeLast gives each partition a last record that is visible.
func writeLast(t *testing.T, at string) {
	t.Helper()
	cl := client(t, at, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for topic := range topics {
		for p := range int32(partitions) {
			produce(t, cl, &kgo.Record{Topic: topic, Partition: p, Key: []byte("last"), Value: []byte("last")})
		}
	}
}
