//go:build e2e

package queues

import (
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
)

// All keys of a partition are locked, so the group reads ahead until its principal has no memory left.
func TestQueuesContinueWhenBlockedRecordsHaveUsedUpTheMemory(t *testing.T) {
	long.Test(t)
	t.Parallel()
	const partitions, keys, each = 28, 128, 30_000
	c := cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.Set("offsets.topic.num.partitions", "1"),
		cluster.Set("group.share.max.record.lock.duration.ms", "3600000"))
	hot := shop{t, c, connectKafka(t, c, kgo.RecordPartitioner(kgo.ManualPartitioner())), "hot"}
	createTopic(t, c, hot.name, partitions, 1)
	must(t, hot.configure("share.auto.offset.reset", "earliest", "share.ordering", "key", "share.record.lock.duration.ms", "3600000"))
	hot.reset()
	var last *member
	var held []job
	for p := range int32(partitions) {
		records := make([]*kgo.Record, each)
		for i := range records {
			records[i] = &kgo.Record{Partition: p, Key: fmt.Append(nil, i%keys)}
		}
		hot.publish(records...)
		m, err := connect(t.Context(), new(net.Dialer).DialContext, c.Bootstrap()[0], patience, hot.name,
			member{group: hot.name, id: string('a' + p), partition: p})
		must(t, err)
		defer m.Close()
		last, held = m, nil
		for len(held) < keys {
			jobs, _, err := m.fetch(keys, time.Second)
			must(t, err)
			held = append(held, jobs...)
		}
		hot.take(m, 10, "")
	}
	awaitExplanation(t, c, hot.name, "the node has no memory for further unfinished records")

	must(t, last.acknowledge(held[:1], all(accept)))
	hot.take(last, 10, "128:1")
	other := shop{t, c, connectKafka(t, c), "other"}
	other.open(nil)
	other.publish(numbered(2000)...)
	for m, next := other.member("a"), int64(0); next < 2000; {
		jobs, _, err := m.fetch(500, patience/2)
		if err != nil || len(jobs) == 0 || jobs[0].Offset != next {
			t.Fatalf("got %d records and %v, want those from offset %d", len(jobs), err, next)
		}
		must(t, m.acknowledge(jobs, all(accept)))
		next += int64(len(jobs))
	}
	other.awaitLag(0)
}
