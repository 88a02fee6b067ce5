//go:build synctests

package brokersim_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/test/brokersim"
	"github.com/troupe/troupe/test/long"
)

// overEachProtocol runs an application against three nodes, once over NATS and once over Kafka's protocol.
func overEachProtocol(t *testing.T, prepare func(*brokersim.Cluster), application func(context.Context, client.Client) error) {
	overProtocol(t, "nats", prepare, application)
	overProtocol(t, "kafka", prepare, application)
}

func overProtocol(t *testing.T, protocol string, prepare func(*brokersim.Cluster), application func(context.Context, client.Client) error) {
	t.Run(protocol, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := brokersim.New(t, brokersim.Seed(1), brokersim.Nodes(3))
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
	}, client.PublishWith(clientinternal.ExistingTopicsOnly())) // or it could create a deleted topic before the test does
}

// orderBacklog is what each partition of "orders" has to read. In a round, each partition has one of the publisher's batches handled.
type orderBacklog struct{ batches, batchSize int }

const backlogPartitions = 300

func (b orderBacklog) round() int { return backlogPartitions * b.batchSize }

func (orderBacklog) createTopic(c *brokersim.Cluster) { c.CreateTopic("orders", backlogPartitions, 1) }

func (b orderBacklog) publish(ctx context.Context, app client.Client) error {
	p, value := app.Publisher(client.PartitionBy(client.ByPartition), client.Linger(time.Minute)), make([]byte, 3000)
	for i := range b.batches * b.round() {
		p.PublishAsync(ctx, client.Message{Topic: "orders", Partition: int32(i / b.batchSize % backlogPartitions), Value: value})
		if (i+1)%3000 != 0 { // the publisher's buffer has room for so many
			continue
		}
		if err := p.Flush(ctx); err != nil {
			return err
		}
	}
	return p.Close(ctx)
}

// checkWaits works the backlog off as a member of the group name, and fails if a partition waits for longer than two rounds.
func (b orderBacklog) checkWaits(ctx context.Context, app client.Client, name string, run memberRun, handlers int) error {
	ctx, stop := context.WithTimeout(ctx, 10*time.Minute)
	defer stop()
	var mu sync.Mutex
	var last [backlogPartitions]int
	handled, longest, all := 0, 0, b.batches*b.round()
	err := run(ctx, app.Group(name, []string{"orders"}, client.Concurrency(handlers)), func(m client.Message) {
		time.Sleep(time.Duration(handlers) * time.Millisecond)
		mu.Lock()
		defer mu.Unlock()
		longest = max(longest, handled-last[m.Partition])
		handled++
		last[m.Partition] = handled
		if handled == all {
			stop()
		}
	})
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", name, err)
	case handled != all:
		return fmt.Errorf("%s: got %d messages, want %d", name, handled, all)
	case longest > 2*b.round():
		return fmt.Errorf("%s: a partition has waited for %d messages, want at most %d", name, longest, 2*b.round())
	}
	return nil
}

// The backlog is more than a member holds, so it has to read again.
func TestNoPartitionWaitsLongerThanTwoRounds(t *testing.T) {
	long.Test(t)
	b := orderBacklog{batches: 8, batchSize: 10}
	overEachProtocol(t, b.createTopic, func(ctx context.Context, app client.Client) error {
		if err := b.publish(ctx, app); err != nil {
			return err
		}
		return errors.Join(b.checkWaits(ctx, app, "one handler", runOneByOne, 1), b.checkWaits(ctx, app, "four handlers", runOneByOne, 4),
			b.checkWaits(ctx, app, "Transact", runInTransactions, 1))
	})
}

// One round is more than a member holds, and a batch is more than the limit with which its fetch sessions begin.
func TestNoPartitionWaitsLongerThanTwoRoundsOfLargeBatches(t *testing.T) {
	long.Test(t)
	b := orderBacklog{batches: 4, batchSize: 100}
	overProtocol(t, "kafka", b.createTopic, func(ctx context.Context, app client.Client) error {
		if err := b.publish(ctx, app); err != nil {
			return err
		}
		return b.checkWaits(ctx, app, "one handler", runOneByOne, 1)
	})
}
