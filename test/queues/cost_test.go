//go:build e2e

package queues

import (
	"flag"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/cluster"
)

var measuresCost = flag.Bool("queues.cost", false, "measure what a failing key and waiting retries cost the other jobs")

// A node's CPU time per job stands for the throughput, as other processes hardly change it.
func TestFailingJobsCostTheOthersLessThanHalfOfTheirThroughput(t *testing.T) {
	if !*measuresCost {
		t.Skip("needs -queues.cost")
	}
	const healthy, singles = 1_000_000, 5000
	for ordering, failing := range map[string]int{"key": 1_000_000, "none": 50_000} {
		var base [2]float64
		for _, bad := range []int{0, failing} {
			t.Run(fmt.Sprint("ordering=", ordering, ",failing=", bad), func(t *testing.T) {
				c := cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.Set("offsets.topic.num.partitions", "1"))
				kafka := connectKafka(t, c, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(16<<10))
				s := shop{t, c, kafka, "jobs"}
				s.open(nil, "share.ordering", ordering, "share.retry.backoff.ms", "3600000")
				for n := 0; n < healthy+bad; n += 50_000 {
					s.publish(withBad(50_000, min(max(2*bad-n, 0), 1), 2)...)
				}
				s.publish(numbered(singles)...)
				m, failures := s.member("a"), bad
				if ordering == "key" {
					failures = min(bad, 1)
				}
				got := [2]float64{s.cost(m, healthy, failures, 500), s.cost(m, singles, 0, 1)}
				t.Logf("%.0f MB resident", metric(t, c, "process_resident_memory_bytes")/1e6)
				if bad == 0 {
					base = got
				} else if got[0] > 2*base[0] || got[1] > 2*base[1] {
					t.Errorf("got %v µs per job, want less than twice %v", got, base)
				}
			})
		}
	}
}

// cost returns the node's CPU time for each healthy job, in microseconds.
func (s shop) cost(m *member, healthy, failures, each int) float64 {
	stored := func() int64 {
		dirs, err := kadm.NewClient(s.kafka).DescribeBrokerLogDirs(s.Context(), 1, kadm.TopicsSet{"__consumer_offsets": {0: {}}})
		must(s.T, err)
		return dirs.Size()
	}
	bytes, requests, cpu := stored(), m.epoch, metric(s.T, s.cluster, "process_cpu_seconds_total")
	s.drain(m, healthy+failures, each, releaseBad)
	cpu = (metric(s.T, s.cluster, "process_cpu_seconds_total") - cpu) * 1e6 / float64(healthy)
	s.Logf("%d at a time: %.2f µs per job, %d bytes per acknowledgement", each, cpu, (stored()-bytes)/int64((m.epoch-requests)/2))
	return cpu
}
