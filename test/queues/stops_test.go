//go:build e2e

package queues

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// A job that a leader has locked for a take, and that never reached its worker, would stay unfinished for an hour.
func TestStopOfTheWorkersNodeStrandsNoJob(t *testing.T) {
	long.Test(t)
	t.Parallel()
	const jobs, workers = 1500, 30
	c := cluster.Start(t, cluster.RoundTrip(40*time.Millisecond), cluster.Set("offsets.topic.num.partitions", "1"),
		cluster.Set("group.share.max.record.lock.duration.ms", "3600000"))
	s := shop{t, c, connectKafka(t, c), "jobs"}
	must(t, s.configure("share.auto.offset.reset", "earliest", "share.record.lock.duration.ms", "3600000"))
	createTopic(t, c, s.name, partitions, 3)
	s.publish(numbered(jobs)...)

	var taken atomic.Int64
	var over atomic.Bool
	var running sync.WaitGroup
	defer running.Wait()
	defer over.Store(true)
	for w := range workers {
		running.Go(func() {
			for node := c.Node(1); !over.Load(); {
				var got struct{ Jobs []struct{ Receipt string } }
				body, err := request(node, "POST", fmt.Sprint("/queues/jobs/take/jobs?wait=1&worker=", w))
				if err != nil || json.Unmarshal(body, &got) != nil {
					node = c.Node(2)
				}
				for _, job := range got.Jobs {
					taken.Add(1)
					running.Go(func() { acceptAt(c.Node(2), job.Receipt, &over) })
				}
			}
		})
	}
	poll.NoError(t, func() error {
		if got := taken.Load(); got < workers {
			return fmt.Errorf("got %d jobs, want %d before the stop", got, workers)
		}
		return nil
	})
	must(t, c.Node(1).Stop())
	c.Node(1).Start()
	awaitExplanation(t, c, s.name, "has no lag")
}

// acceptAt repeats an accept until it has an outcome, or the test is over.
func acceptAt(n *cluster.Node, receipt string, over *atomic.Bool) {
	for ; !over.Load(); time.Sleep(50 * time.Millisecond) {
		if _, err := request(n, "POST", "/queues/jobs/accept/"+receipt); err == nil || strings.Contains(err.Error(), "409 Conflict") {
			return
		}
	}
}
