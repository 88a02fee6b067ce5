//go:build synctests

package sim_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/sim"
)

// overEachProtocol runs an application against three nodes, once over NATS and once over Kafka's protocol.
func overEachProtocol(t *testing.T, prepare func(*sim.Cluster), application func(context.Context, client.Client) error) {
	for _, protocol := range []string{"nats", "kafka"} {
		t.Run(protocol, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := sim.New(t, sim.Seed(1), sim.Nodes(3))
				prepare(c)
				url := c.ServeNATS()
				if protocol == "kafka" {
					url = "kafka://" + strings.Join(c.Brokers(), ",")
				}
				err := c.During(func() error {
					app, err := client.Connect(t.Context(), url, client.WithDialer(c.Dialer()))
					if err != nil {
						return err
					}
					defer app.Close()
					return application(t.Context(), app)
				})
				if err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// memberRun runs a member of a group, which passes each message to handle.
type memberRun func(ctx context.Context, g client.Group, handle func(client.Message)) error

func runOneByOne(ctx context.Context, g client.Group, handle func(client.Message)) error {
	return g.Run(ctx, func(_ context.Context, m client.Message) error { handle(m); return nil })
}

func runInTransactions(ctx context.Context, g client.Group, handle func(client.Message)) error {
	return client.Transact(ctx, g, func(_ context.Context, _ *client.Transaction, batch []client.Message) error {
		for _, m := range batch {
			handle(m)
		}
		return nil
	}, client.PublishWith(client.ExistingTopicsOnly())) // or it could create a deleted topic before the test does
}

// In a round, each partition has one of the publisher's batches handled. The backlog is more than a member holds, so it has to read again.
func TestNoPartitionWaitsLongerThanTwoRounds(t *testing.T) {
	long.Test(t)
	const partitions, batches, batchSize, round = 300, 8, 10, 300 * 10
	publish := func(ctx context.Context, app client.Client) error {
		p, value := app.Publisher(client.PartitionBy(client.ByPartition), client.Linger(time.Minute)), make([]byte, 3000)
		for range batches {
			for i := range int32(round) {
				p.PublishAsync(ctx, client.Message{Topic: "orders", Partition: i % partitions, Value: value})
			}
			if err := p.Flush(ctx); err != nil {
				return err
			}
		}
		return p.Close(ctx)
	}
	longestWait := func(ctx context.Context, g client.Group, run memberRun, work time.Duration) (int, error) {
		ctx, stop := context.WithTimeout(ctx, 10*time.Minute)
		defer stop()
		var mu sync.Mutex
		var last, longest [partitions]int
		handled := 0
		err := run(ctx, g, func(m client.Message) {
			time.Sleep(work)
			mu.Lock()
			defer mu.Unlock()
			longest[m.Partition] = max(longest[m.Partition], handled-last[m.Partition])
			handled++
			last[m.Partition] = handled
			if handled == batches*round {
				stop()
			}
		})
		if err == nil && handled != batches*round {
			err = fmt.Errorf("got %d messages, want %d", handled, batches*round)
		}
		return slices.Max(longest[:]), err
	}
	createTopic := func(c *sim.Cluster) { c.CreateTopic("orders", partitions, 1) }
	overEachProtocol(t, createTopic, func(ctx context.Context, app client.Client) error {
		if err := publish(ctx, app); err != nil {
			return err
		}
		for _, way := range []struct {
			name     string
			run      memberRun
			handlers int
		}{{"one handler", runOneByOne, 1}, {"four handlers", runOneByOne, 4}, {"Transact", runInTransactions, 1}} {
			g := app.Group(way.name, []string{"orders"}, client.Concurrency(way.handlers))
			got, err := longestWait(ctx, g, way.run, time.Duration(way.handlers)*time.Millisecond)
			if err != nil {
				return fmt.Errorf("%s: %w", way.name, err)
			}
			t.Logf("%s: the longest wait is %.2f rounds", way.name, float64(got)/round)
			if got > 2*round {
				t.Errorf("%s: a partition has waited for %d messages, want at most %d", way.name, got, 2*round)
			}
		}
		return nil
	})
}
