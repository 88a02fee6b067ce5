package queues

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
)

// All records of a partition have the same key, so the group reads ahead until its principal has no memory left.
func TestQueuesContinueWhenBlockedRecordsHaveUsedUpTheMemory(t *testing.T) {
	long.Test(t)
	t.Parallel()
	const partitions, each = 16, 60_000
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
			records[i] = &kgo.Record{Partition: p, Key: []byte("k")}
		}
		hot.publish(records...)
		m, err := connect(t.Context(), new(net.Dialer).DialContext, c.Bootstrap()[0], patience, hot.name,
			member{group: hot.name, id: string('a' + p), partition: p})
		must(t, err)
		defer m.Close()
		last, held = m, hot.take(m, 10, "0:1")
		hot.take(m, 10, "")
	}
	awaitExplanation(t, c, hot.name, "the node has no memory for further unfinished records")

	must(t, last.acknowledge(held, all(accept)))
	hot.take(last, 10, "1:1")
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

func awaitExplanation(t *testing.T, c *cluster.Cluster, group, want string) {
	t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
		resp, err := http.Get("http://" + c.Node(1).HTTP + "/admin/groups/" + group + "/queue")
		must(t, err)
		got, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if must(t, err); strings.Contains(string(got), want) {
			return
		} else if time.Now().After(deadline) {
			t.Fatalf("got %s, want %q in it", got, want)
		}
	}
}
