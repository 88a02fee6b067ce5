package sim_test

import (
	"context"
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/sim"
)

var latestSeeds = flag.Int("sim.latest", 1, "seeds of TestGroupThatBeganAtTheEndMissesNothing")

// Three members begin at the same time, one is killed early, and nodes fail. No order from before the start is billed, and each later one.
func TestGroupThatBeganAtTheEndMissesNothing(t *testing.T) {
	sim.Test(t, *latestSeeds, func(t *testing.T, scenario *sim.Scenario) {
		s := newShop(t, scenario)
		for i := range 20 {
			s.Publish(client.Message{Topic: "orders", Key: fmt.Append(nil, i), Value: []byte("old")})
		}
		grows, transacts, start := s.Rand().IntN(2) == 0, s.Rand().IntN(2) == 0, s.Start
		if s.Rand().IntN(2) == 0 && sim.FranzLocksAreVirtual {
			start = s.StartKafka
		}
		opts := []client.GroupOption{client.StartAt(client.Latest()), client.SessionTimeout(shopSession)}
		if grows {
			opts = append(opts, client.EarliestInNewPartitions())
		}
		app := func(ctx context.Context, c client.Client) error {
			g := c.Group("billing", []string{"orders"}, opts...)
			if !transacts {
				return client.RunBatches(ctx, g, s.billNew)
			}
			return client.Transact(ctx, g, func(ctx context.Context, _ *client.Transaction, orders []client.Message) error {
				return s.billNew(ctx, orders)
			})
		}
		a, b, c := start("a", app), start("b", app), start("c", app)
		time.Sleep(s.Between(0, 4*time.Second))
		a.Kill()
		s.FailNodes(5 * time.Second)
		s.Await(2*time.Minute, func() error {
			if info, err := s.Client().Admin().Group(t.Context(), "billing"); len(info.Committed) < shopPartitions {
				return fmt.Errorf("got the offsets %v and error %v, want one for each partition", info.Committed, err)
			}
			return nil
		})
		b.Kill()
		c.Kill()
		s.order(20)
		if grows {
			s.orderInNewPartition()
		}
		start("d", app)
		s.awaitBilled()
	})
}

func (s *shop) billNew(ctx context.Context, orders []client.Message) error {
	for _, order := range orders {
		if order.Value != nil {
			s.t.Errorf("got offset %d of partition %d, want nothing from before the start", order.Offset, order.Partition)
		}
		if err := s.bill(ctx, "any", order.Key); err != nil {
			return err
		}
	}
	return nil
}

func (s *shop) orderInNewPartition() {
	s.published++
	s.Await(2*time.Minute, func() error {
		_ = s.Client().Admin().AddPartitions(s.t.Context(), "orders", shopPartitions+1) // an earlier attempt may have done it
		_, err := s.Client().Publisher(client.PartitionBy(client.ByPartition)).Publish(s.t.Context(),
			client.Message{Topic: "orders", Partition: shopPartitions, Key: []byte("new")})
		return err
	})
}
