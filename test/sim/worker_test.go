package sim_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/sim"
)

// crew is a scenario with a queue, and the record of what its workers have done.
type crew struct {
	*sim.Scenario
	kafka bool

	mu sync.Mutex
	// done has the delivery counts with which each job was finished, and times when that happened.
	done  map[string][]int
	times []time.Time
}

// withCrew runs a scenario over each protocol that the build allows.
func withCrew(t *testing.T, seeds, partitions int, scenario func(*testing.T, *crew)) {
	for _, protocol := range []string{"nats", "kafka"} {
		if protocol == "kafka" && !sim.FranzLocksAreVirtual {
			continue
		}
		t.Run(protocol, func(t *testing.T) {
			sim.Test(t, seeds, func(t *testing.T, s *sim.Scenario) {
				if err := s.Client().Admin().SetGroupConfigs(t.Context(), "crew", map[string]string{"share.auto.offset.reset": "earliest",
					"share.record.lock.duration.ms": "15000", "share.delivery.count.limit": "10"}); err != nil {
					t.Fatal(err)
				}
				s.CreateTopic("jobs", partitions)
				scenario(t, &crew{Scenario: s, kafka: protocol == "kafka", done: map[string][]int{}})
			})
		})
	}
}

func (c *crew) publish(n int) {
	jobs := make([]client.Message, n)
	for i := range jobs {
		jobs[i] = client.Message{Topic: "jobs", Key: fmt.Append(nil, i)}
	}
	c.Publish(jobs...)
}

func (c *crew) hire(each time.Duration, opts ...client.WorkerOption) *sim.Instance {
	start := c.Start
	if c.kafka {
		start = c.StartKafka
	}
	return start("worker", func(ctx context.Context, cl client.Client) error {
		return client.RunWorker(ctx, cl, "crew", []string{"jobs"}, func(ctx context.Context, job client.Job) error {
			if err := sim.Work(ctx, each); err != nil {
				return err
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			c.done[string(job.Key)], c.times = append(c.done[string(job.Key)], job.DeliveryCount), append(c.times, time.Now())
			return nil
		}, opts...)
	})
}

func (c *crew) awaitDone(n int) {
	c.Await(5*time.Minute, func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if len(c.done) < n {
			return fmt.Errorf("got %d finished jobs, want %d", len(c.done), n)
		}
		return nil
	})
}

func (c *crew) wantOneDeliveryEach(t *testing.T) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, counts := range c.done {
		if len(counts) != 1 || counts[0] != 1 {
			t.Errorf("job %s: got the deliveries %v, want only the first", key, counts)
		}
	}
}

func TestTwentyWorkersOnOnePartitionComeCloseToTheIdealRate(t *testing.T) {
	long.Test(t)
	const workers, jobs, each = 20, 2000, 10 * time.Millisecond
	withCrew(t, 1, 1, func(t *testing.T, c *crew) {
		for range workers {
			c.hire(each)
		}
		time.Sleep(3 * time.Second)
		c.publish(jobs)
		c.awaitDone(jobs)
		c.wantOneDeliveryEach(t)
		c.mu.Lock()
		defer c.mu.Unlock()
		const from, to = jobs * 2 / 10, jobs * 8 / 10 // once the workers know their pace, and while there are jobs for all
		share := float64((to-from)*each/workers) / float64(c.times[to].Sub(c.times[from]))
		want := 0.9
		if c.kafka { // its workers wait for their acknowledgements, so one slow sync of the simulated disk can cost this short run a tenth
			want = 0.75
		}
		if t.Logf("%.1f %% of the ideal rate", 100*share); share < want {
			t.Errorf("got %.1f %% of the ideal rate, want at least %.0f %%", 100*share, 100*want)
		}
	})
}

func TestWorkersKeepJobsThatOutlastTheirLock(t *testing.T) {
	withCrew(t, 1, 1, func(t *testing.T, c *crew) {
		c.publish(2)
		worker := c.hire(20*time.Second, client.Prefetch(1))
		c.awaitDone(2)
		if err := worker.Stop(); err != nil {
			t.Errorf("stopping: got %v, want no error", err)
		}
		c.wantOneDeliveryEach(t)
	})
}

func TestWorkersFinishAllJobsWhileTheyAndNodesFail(t *testing.T) {
	withCrew(t, long.Size(1, 3), 3, func(t *testing.T, c *crew) {
		const jobs = 300
		c.publish(jobs)
		c.FailNodes(10 * time.Second)
		hire := func() *sim.Instance {
			return c.hire(200*time.Millisecond, client.WorkerConcurrency(2), client.OnAckFailure(func(client.Job, error) {}))
		}
		killed, paused, _ := hire(), hire(), hire()
		time.Sleep(c.Between(time.Second, 5*time.Second))
		killed.Kill()
		paused.Pause()
		time.Sleep(c.Between(time.Second, 20*time.Second))
		paused.Resume()
		c.awaitDone(jobs)
	})
}
