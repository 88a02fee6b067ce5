//go:build e2e

package console

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"regexp"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

var (
	customers = []string{"Иван", "ИВАН", "иван", "Yılmaz", "YILMAZ", "İpek", "Straße", "STRASSE", "ΟΔΥΣΣΕΥΣ", "Οδυσσευς", "Ⱥ李", "𐐀𐐨😀",
		`the "Boss"`, `C:\new\table`, "a/b <c>", "two\nlines", "Ann", "nick", "u0438"}
	numberLike = []string{"100", "1e2", "100.0", "0100", "1234", "01234", "99", "-0", "0"}
	// firstEvent is on the day before Oslo changes to summer time.
	firstEvent = time.Date(2025, 3, 29, 12, 0, 0, 0, time.UTC)
	notASCII   = regexp.MustCompile(`[^\x00-\x7f]|/`)
)

const (
	generatedRecords = 1200
	eventInterval    = 2 * time.Minute
)

// generator draws records and searches.
type generator struct{ *rand.Rand }

func oneOf[T any](g generator, all ...T) T { return all[g.IntN(len(all))] }

func (g generator) eventTime() time.Time {
	return firstEvent.Add(time.Duration(g.IntN(generatedRecords)) * eventInterval)
}

// encode writes JSON as Go does, or with the escapes of Python, PHP and .NET.
func (g generator) encode(v any) []byte {
	text, _ := json.Marshal(v) // strings and numbers have no errors
	format := oneOf(g, "", `\u%04x`, `\u%04X`)
	if format == "" {
		return text
	}
	return notASCII.ReplaceAllFunc(text, func(letter []byte) (escaped []byte) {
		if letter[0] == '/' {
			return []byte(`\/`)
		}
		for _, unit := range utf16.Encode([]rune(string(letter))) {
			escaped = fmt.Appendf(escaped, format, unit)
		}
		return escaped
	})
}

func (g generator) record(at time.Time) *kgo.Record {
	name := oneOf(g, customers...)
	r := &kgo.Record{Timestamp: at, Key: fmt.Append(nil, "k", g.IntN(300)),
		Headers: []kgo.RecordHeader{{Key: "trace-id", Value: []byte(oneOf(g, numberLike...))}}}
	if g.IntN(8) == 0 {
		r.Key = oneOf(g, []byte(name), g.encode(name))
	}
	switch g.IntN(12) {
	case 0: // a tombstone
	case 1:
		r.Value = []byte("a call from " + name)
	default:
		r.Value = g.encode(map[string]any{"name": name, "created": g.eventTime(), "day": g.eventTime().Format(time.DateOnly),
			"zip": oneOf[any](g, oneOf(g, numberLike...), oneOf[json.Number](g, "100", "1e2", "1234", "99.5"))})
	}
	return r
}

// generatedTopic describes a topic with generated records.
type generatedTopic struct {
	name string
	// shuffled gives the records event times in any order.
	shuffled, compacted bool
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (topic generatedTopic) connect(t *testing.T, c *cluster.Cluster, opts ...kgo.Opt) *kgo.Client {
	cl, err := franz.NewClient(append(opts, kgo.SeedBrokers(c.Node(1).Kafka), kgo.DefaultProduceTopic(topic.name))...)
	succeed(t, err)
	t.Cleanup(cl.Close)
	return cl
}

// fill creates the topic, and adds partitions halfway. It returns the offset of each partition's last committed record.
func (topic generatedTopic) fill(t *testing.T, c *cluster.Cluster, g generator) map[int32]int64 {
	const partitions = 5
	ctx, admin := t.Context(), topic.connect(t, c)
	configs := map[string]*string{"retention.ms": new("-1")}
	if topic.compacted {
		configs = map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("100"), "min.cleanable.dirty.ratio": new("0.01")}
	}
	_, err := franz.CreateTopic(ctx, admin, partitions-2, 1, configs, topic.name)
	succeed(t, err)
	topic.produce(t, c, g, 0, generatedRecords/2)
	added, err := kadm.NewClient(admin).UpdatePartitions(ctx, partitions, topic.name)
	succeed(t, err)
	succeed(t, added.Error())
	poll.NoError(t, func() error {
		ends, err := kadm.NewClient(topic.connect(t, c)).ListEndOffsets(ctx, topic.name)
		return poll.Want(err == nil && ends.Error() == nil && len(ends[topic.name]) == partitions, "got %v, %v, want all", ends, err)
	})
	topic.produce(t, c, g, generatedRecords/2, generatedRecords)

	manual, last := kgo.RecordPartitioner(kgo.ManualPartitioner()), map[int32]int64{}
	plain := topic.connect(t, c, manual)
	open := topic.connect(t, c, manual, kgo.TransactionalID(topic.name+"-open"), kgo.TransactionTimeout(15*time.Minute))
	end := firstEvent.Add(generatedRecords * eventInterval)
	for p := range int32(partitions) {
		r := &kgo.Record{Partition: p, Key: []byte("last"), Value: []byte("last"), Timestamp: end}
		succeed(t, plain.ProduceSync(ctx, r).FirstErr())
		last[p] = r.Offset
	}
	succeed(t, open.BeginTransaction())
	succeed(t, open.ProduceSync(ctx, g.record(end), g.record(end)).FirstErr())
	return last
}

// produce writes records with the partitioners of Java and librdkafka and with none, and in transactions of which some are aborted.
func (topic generatedTopic) produce(t *testing.T, c *cluster.Cluster, g generator, from, to int) {
	transactional := topic.connect(t, c, kgo.TransactionalID(topic.name))
	producers := []*kgo.Client{transactional, topic.connect(t, c), topic.connect(t, c, kgo.RecordPartitioner(kgo.RoundRobinPartitioner())),
		topic.connect(t, c, kgo.RecordPartitioner(kgo.StickyKeyPartitioner(kgo.SaramaCompatHasher(crc32.ChecksumIEEE))))}
	for round := 0; from < to; round++ {
		var batch []*kgo.Record
		for end := min(to, from+1+g.IntN(80)); from < end; from++ {
			at := firstEvent.Add(time.Duration(from) * eventInterval)
			if topic.shuffled {
				at = g.eventTime()
			}
			batch = append(batch, g.record(at))
		}
		cl := producers[round%len(producers)]
		if cl == transactional {
			succeed(t, cl.BeginTransaction())
		}
		succeed(t, cl.ProduceSync(t.Context(), batch...).FirstErr())
		if cl == transactional {
			succeed(t, cl.EndTransaction(t.Context(), round/len(producers)%2 == 0))
		}
	}
}

// consume returns the committed records, up to the last ones, as a Kafka consumer gets them.
func (topic generatedTopic) consume(t *testing.T, c *cluster.Cluster, last map[int32]int64) (all []*kgo.Record) {
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	cl := topic.connect(t, c, kgo.ConsumeTopics(topic.name), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(100*time.Millisecond))
	defer cl.Close()
	for ended := 0; ended < len(last); succeed(t, ctx.Err()) {
		for _, r := range cl.PollFetches(ctx).Records() {
			all = append(all, r)
			if r.Offset == last[r.Partition] {
				ended++
			}
		}
	}
	return all
}
