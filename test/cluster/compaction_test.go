package cluster

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

const compactedTopic = "balances"

// table is a client that writes to a compacted topic, and knows the last value of each key.
type table struct {
	t      testing.TB
	c      *Cluster
	client *kgo.Client
	last   map[string]string
}

func newTable(t testing.TB, c *Cluster) *table {
	t.Helper()
	client, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic(compactedTopic),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return &table{t, c, client, map[string]string{}}
}

// write writes random values of 4 KiB to 16 keys, and deletes some.
func (b *table) write(mib int) {
	b.t.Helper()
	var records []*kgo.Record
	for i := range mib * 256 {
		r := &kgo.Record{Key: fmt.Append(nil, "account ", rand.IntN(16))}
		delete(b.last, string(r.Key))
		if i%50 > 0 {
			r.Value = fmt.Appendf(nil, "%04096d", rand.Uint64())
			b.last[string(r.Key)] = string(r.Value)
		}
		records = append(records, r)
	}
	if err := b.client.ProduceSync(context.Background(), records...).FirstErr(); err != nil {
		b.t.Fatal(err)
	}
}

// verify reads the topic from its start, and compares what it says last about each key with what was written.
func (b *table) verify() {
	b.t.Helper()
	end := b.end()
	ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
	defer cancel()
	consumer, err := franz.NewClient(kgo.SeedBrokers(b.c.Bootstrap()...), kgo.ConsumeTopics(compactedTopic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		b.t.Fatal(err)
	}
	defer consumer.Close()
	found, read := map[string]string{}, int64(0)
	for read < end {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			b.t.Fatalf("reading at offset %d of %d: %v", read, end, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if r.Offset < read {
				b.t.Fatalf("offset %d follows %d", r.Offset, read-1)
			}
			read = r.Offset + 1
			if delete(found, string(r.Key)); r.Value != nil {
				found[string(r.Key)] = string(r.Value)
			}
		})
	}
	if !maps.Equal(found, b.last) {
		b.t.Errorf("the topic has the last values of %d keys, and %d were written, or they differ", len(found), len(b.last))
	}
}

// end returns the topic's end offset. After a node has died there may be no leader yet, or the client may remember that.
func (b *table) end() int64 {
	b.t.Helper()
	var end kadm.ListedOffset
	poll.Until(b.t, "the end offset", func() (found bool) {
		ends, err := kadm.NewClient(b.client).ListEndOffsets(b.t.Context(), compactedTopic)
		end, found = ends.Lookup(compactedTopic, 0)
		return err == nil && found && end.Err == nil
	})
	return end.Offset
}

// sizes returns the size of the topic's log on each node.
func (b *table) sizes() map[int32]int64 {
	dirs, err := kadm.NewClient(b.client).DescribeAllLogDirs(context.Background(), nil)
	if err != nil {
		return nil
	}
	sizes := map[int32]int64{}
	dirs.Each(func(d kadm.DescribedLogDir) {
		if p, ok := d.Topics.Lookup(compactedTopic, 0); ok {
			sizes[d.Broker] = p.Size
		}
	})
	return sizes
}

func (b *table) awaitCompaction(replicas int) {
	b.t.Helper()
	poll.Until(b.t, "all replicas are compacted", func() bool {
		sizes := b.sizes()
		for _, s := range sizes {
			if s > 2<<20 { // the last file, and one with 16 values
				return false
			}
		}
		return len(sizes) == replicas
	})
}

// metric returns the value of a metric of a node.
func metric(t testing.TB, n *Node, name string) string {
	t.Helper()
	resp, err := http.Get("http://" + n.HTTP + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if value, ok := strings.CutPrefix(lines.Text(), name+" "); ok {
			return value
		}
	}
	t.Fatalf("node %d has no metric %s", n.ID, name)
	return ""
}

// TestCompactionSparesWhatAnAbsentReplicaNeeds compacts a topic on three nodes. While one of them is away, the others keep the entries
// that it lacks, so it needs no files when it returns.
func TestCompactionSparesWhatAnAbsentReplicaNeeds(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Set("log.cleaner.backoff.ms", "50"))
	adm := admin(t, c)
	policy, segment, ratio := "compact", "1048576", "0.01"
	if _, err := adm.CreateTopic(context.Background(), 1, 3, map[string]*string{
		"cleanup.policy": &policy, "segment.bytes": &segment, "min.cleanable.dirty.ratio": &ratio}, compactedTopic); err != nil {
		t.Fatal(err)
	}
	b := newTable(t, c)
	b.write(6)
	b.awaitCompaction(3)
	b.verify()

	c.Node(3).Kill()
	b.write(3)
	b.verify()
	c.Node(3).Start()
	b.awaitCompaction(3)
	if got := metric(t, c.Node(3), "troupe_transfers_in_bytes_total"); got != "0" {
		t.Errorf("the node that was away was sent %s bytes of files, want 0", got)
	}
	b.verify()
	c.KillAll()
	c.StartAll()
	b.verify()
}
