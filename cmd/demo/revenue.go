package demo

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/demo/revenue"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

var countries = []string{"BR", "GH", "JP", "NO"}

// produceCustomers fills the table. Its rows are older than all orders, since a join goes by event time.
func (w *workload) produceCustomers(ctx context.Context) error {
	var records []*kgo.Record
	for i, name := range customers {
		m, err := revenue.Customers.Encode(ctx, name, revenue.Customer{Country: countries[i%len(countries)]})
		if err != nil {
			return err
		}
		records = append(records, &kgo.Record{Topic: m.Topic, Key: m.Key, Value: m.Value, Timestamp: time.Now().Add(-time.Hour)})
	}
	if err := produce(ctx, w.shared, records...); err != nil {
		return fmt.Errorf("producing to %s: %w", revenue.Customers.Name, err)
	}
	return nil
}

// sumRevenue runs an instance of the stream processing application until ctx ends. It does not wait for the instance to commit and to leave
// then, since the nodes stop at the same time.
func (w *workload) sumRevenue(ctx context.Context, registry *serde.Registry) error {
	orders, err := revenue.Orders(ctx, registry)
	if err != nil {
		return err
	}
	c, err := client.Connect(ctx, "kafka://"+strings.Join(w.Bootstrap, ","))
	if err != nil {
		return fmt.Errorf("connecting the application %s: %w", revenue.Application, err)
	}
	ended := make(chan error, 1)
	go func() {
		defer c.Close()
		ended <- streams.New(c, revenue.Topology(orders), streams.Watermarks(revenue.IdleTimeout), streams.InstanceName("demo"),
			streams.CommitEvery(time.Second)).Run(ctx)
	}()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
