//go:build synctests

package queues

import (
	"context"
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/sim"
)

var (
	seeds     = flag.Int("queues.seeds", long.Size(4, 16), "how many seeds of faults to simulate")
	firstSeed = flag.Uint64("queues.seed", 1, "the first of them")
)

func TestEachJobIsAcceptedOrDeadLetteredInTheSimulator(t *testing.T) {
	sim.Test(t, *seeds, func(t *testing.T, s *sim.Scenario) {
		const steps, step = 100, 250 * time.Millisecond
		r := s.Rand()
		s.CreateTopic("jobs", partitions)
		s.CreateTopic("dlq.jobs", 1)
		endpoints := make(chan sim.Endpoint, 1)
		s.StartRaw("operator", func(ctx context.Context, e sim.Endpoint) error {
			endpoints <- e
			<-ctx.Done()
			return nil
		})
		e := <-endpoints
		f := newFactory(t, s.Client(), e.Dial, e.Brokers,
			promises{lock: 15 * time.Second, limit: 3, ordered: r.IntN(2) == 0, steady: r.IntN(4) == 0})
		workers := make([]*sim.Instance, 7)
		for n := range workers {
			seed := r.Uint64()
			workers[n] = s.StartRaw(fmt.Sprint("w", n), func(ctx context.Context, e sim.Endpoint) error {
				f.work(ctx, e.Name, e.Dial, seed)
				return nil
			})
		}
		if !f.steady {
			s.FailNodes(steps * step)
		}
		for range steps {
			f.publish(r, 6)
			if w := workers[r.IntN(len(workers))]; !f.steady && r.IntN(10) == 0 {
				w.Pause()
				time.AfterFunc(s.Between(0, 3*time.Second), w.Resume)
			}
			time.Sleep(step)
		}
		if time.Sleep(3 * time.Second); !f.steady {
			loseSaves(s, f)
		}
		f.verify()
	}, sim.Seed(*firstSeed))
}

// loseSaves lets the workers continue with a backlog while no save becomes durable, and then cuts the power. Random faults seldom fall
// within a save.
func loseSaves(s *sim.Scenario, f *factory) {
	f.publish(s.Rand(), 150)
	must(f.t, f.publisher.Flush(f.t.Context()))
	for _, fault := range []func(*sim.Cluster, int){(*sim.Cluster).HangDisk, (*sim.Cluster).PowerLoss, (*sim.Cluster).Restart} {
		time.Sleep(s.Between(0, 200*time.Millisecond))
		s.Cluster(func(c *sim.Cluster) {
			for id := range f.brokers {
				fault(c, id+1)
			}
		})
	}
}
