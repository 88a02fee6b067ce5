package brokersim_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/brokersim"
)

// TestTransactProcessesOnce is to be copied: an application's own code turns orders into invoices in transactions, while the nodes that it
// talks to die. There must be one invoice for each order.
func TestTransactProcessesOnce(t *testing.T) {
	for protocol, url := range map[string]func(*brokersim.Cluster) string{
		"nats":  (*brokersim.Cluster).ServeNATS,
		"kafka": func(c *brokersim.Cluster) string { return "kafka://" + strings.Join(c.Brokers(), ",") },
	} {
		t.Run(protocol, func(t *testing.T) { processOnce(t, url) })
	}
}

func processOnce(t *testing.T, url func(*brokersim.Cluster) string) {
	synctest.Test(t, func(t *testing.T) {
		c := brokersim.New(t, brokersim.Seed(7), brokersim.Nodes(3))
		c.CreateTopic("orders", 2, 3)
		c.CreateTopic("invoices", 1, 3)
		c.Suffer([]brokersim.Fault{{At: 3 * time.Second, Kind: "kill", A: 1, For: 5 * time.Second},
			{At: 12 * time.Second, Kind: "power", A: 2, For: 5 * time.Second}})
		err := c.During(func() error {
			app, err := client.Connect(t.Context(), url(c), client.WithDialer(c.Dialer()))
			if err != nil {
				return err
			}
			defer app.Close()
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			processed := make(chan error, 1)
			go func() { processed <- client.Transact(ctx, app.Group("billing", []string{"orders"}), writeInvoices) }()
			const orders = 100
			for i := range orders {
				if _, err := app.Publisher().Publish(ctx, client.Message{Topic: "orders", Value: fmt.Append(nil, i)}); err != nil {
					return err
				}
				time.Sleep(200 * time.Millisecond)
			}
			invoices := map[string]int{}
			for m, err := range app.Consumer("invoices", client.ReadCommitted()).Messages(ctx) {
				if err != nil {
					return err
				}
				if invoices[string(m.Value)]++; invoices[string(m.Value)] > 1 {
					return fmt.Errorf("order %s has two invoices", m.Value)
				}
				if len(invoices) == orders {
					break
				}
			}
			stop()
			return <-processed
		})
		c.Check()
		if err != nil {
			t.Error(err)
		}
	})
}

func writeInvoices(ctx context.Context, tx *client.Transaction, orders []client.Message) error {
	for _, order := range orders {
		tx.PublishAsync(ctx, client.Message{Topic: "invoices", Value: order.Value})
	}
	return nil
}
