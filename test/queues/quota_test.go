//go:build e2e

package queues

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
)

func TestQuotaOfWorkersLeavesADistantNodeItsTurns(t *testing.T) {
	long.Test(t)
	t.Parallel()
	const workers, each = 8, 10
	c := cluster.Start(t, cluster.RoundTrip(30*time.Millisecond), cluster.Set("offsets.topic.num.partitions", "1"))
	s := shop{t, c, connectKafka(t, c), "jobs"}
	must(t, s.configure("share.auto.offset.reset", "earliest"))
	createTopic(t, c, s.name, 3, 1)
	records := numbered(3000)
	for _, r := range records {
		r.Value = make([]byte, 5000)
	}
	s.kafka = connectKafka(t, c, kgo.ProducerBatchCompression(kgo.NoCompression()))
	s.publish(records...)
	_, err := kadm.NewClient(s.kafka).AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user"}}, Ops: []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 50_000}}}})
	must(t, err)
	var got [3]atomic.Int64
	var throttled atomic.Bool
	var running sync.WaitGroup
	for w := range workers {
		running.Go(func() {
			for n, deadline := 0, time.Now().Add(patience); n < each && time.Now().Before(deadline); {
				var taken struct{ Jobs []struct{ Partition int } }
				body, err := request(c.Node(1), "POST", fmt.Sprint("/queues/jobs/take/jobs?worker=", w))
				if err != nil || json.Unmarshal(body, &taken) != nil {
					throttled.Store(true)
					time.Sleep(20 * time.Millisecond)
				} else if len(taken.Jobs) > 0 && throttled.Load() {
					got[taken.Jobs[0].Partition].Add(1)
					n++
				}
			}
		})
	}
	running.Wait()
	if counts := []int64{got[0].Load(), got[1].Load(), got[2].Load()}; slices.Min(counts) < workers*each/8 {
		t.Errorf("got %v jobs by partition, want at least an eighth of them from each", counts)
	}
}
