package brokersim

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// transactionCoordinator returns the node that coordinates a transactional id.
func (c *Cluster) transactionCoordinator(id string) int {
	c.made(msg.TransactionsTopic)
	partition := msg.TransactionPartition(id, len(c.topicNamed(msg.TransactionsTopic).partitions))
	return c.Leader(msg.TransactionsTopic, int(partition))
}

// An open transaction that this list lacks is taken for hanging, and an operator would abort a part of it.
func TestListOfAllTransactionsIsCompleteWhileCoordinatorsAreElected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const want = 4
		c := &site{Cluster: New(t, Seed(7), Nodes(3))}
		c.CreateTopic("orders", 1, 3) // waits for the nodes
		if err := c.During(func() error {
			for n := range want {
				producer, err := c.connect(c.guests.machine, kgo.TransactionalID(fmt.Sprint(n)))
				if err != nil {
					return err
				}
				_, _, err = producer.ProducerID(t.Context())
				producer.Close()
				if err != nil {
					return err
				}
			}
			admin, err := c.connect(c.guests.machine)
			if err != nil {
				return err
			}
			defer admin.Close()
			c.onSimulation(func() {
				c.Isolate(c.transactionCoordinator("0"))
				c.clock.AfterFunc(5*time.Second, c.Heal)
			})
			for end := time.Now().Add(8 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
				got, err := kafkaclient.AllTransactions(t.Context(), admin, nil, nil)
				if err == nil && len(got) != want {
					return fmt.Errorf("got %d transactional ids without an error, want %d", len(got), want)
				}
			}
			return persist(func() error { _, err := kafkaclient.AllTransactions(t.Context(), admin, nil, nil); return err })
		}); err != nil {
			t.Fatal(err)
		}
	})
}

// The coordinator replicates a commit, and loses its leadership before it hears of that. After ErrAborted, an application would publish the
// records again.
func TestCommitThatTheNextCoordinatorCompletesIsNotReportedAsAborted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &site{Cluster: New(t, Seed(7), Nodes(3))}
		c.CreateTopic("orders", 1, 3)
		c.ServeNATS()
		begin := func(node int) (client.Client, *client.Transaction, error) {
			app, err := client.Connect(t.Context(), "nats://"+c.natsAddresses()[node-1], client.WithDialer(c.Dialer()))
			if err != nil {
				return nil, nil, err
			}
			tx, err := client.NewTransactionalPublisher(app, "mover").Begin(t.Context())
			if err != nil {
				return nil, nil, errors.Join(err, app.Close())
			}
			return app, tx, nil
		}
		if err := c.During(func() error {
			first, _, err := begin(1) // creates the coordinators
			if err != nil {
				return err
			}
			first.Close()
			var coordinator int
			c.onSimulation(func() { coordinator = c.transactionCoordinator("mover") })
			app, tx, err := begin(coordinator)
			if err != nil {
				return err
			}
			defer app.Close()
			if _, err := tx.Publish(t.Context(), client.Message{Topic: "orders"}); err != nil {
				return err
			}
			c.onSimulation(func() {
				for id := 1; id <= 3; id++ {
					c.CutOneWay(id, coordinator)
				}
				c.clock.AfterFunc(10*time.Second, c.Heal)
			})
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			got := tx.Commit(ctx)
			ctx, cancel = context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			for _, err := range app.Consumer("orders", client.ReadCommitted()).Messages(ctx) {
				if err == nil && !errors.Is(got, client.ErrOutcomeUnknown) {
					return fmt.Errorf("got %v for a commit that took effect, want %v", got, client.ErrOutcomeUnknown)
				}
				return err
			}
			return ctx.Err()
		}); err != nil {
			t.Fatal(err)
		}
	})
}
