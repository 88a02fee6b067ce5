// Package revenue is an example of stream processing: it sums the orders of `troupe local --demo` by country and minute, exactly once.
//
//	orders (Avro) ──▶ join ──▶ by-country ──▶ sum per minute ──▶ revenue-per-minute
//	customers ─────────▲
//
// The demo runs one instance, and cmd/demo/example another.
package revenue

import (
	"context"
	"time"

	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/serde/avroserde"
	"github.com/troupe/troupe/gateway/client/streams"
)

// Application names the consumer group, and begins the names of the internal topics.
const Application = "revenue"

// IdleTimeout is for the option streams.Watermarks, which all instances set.
const IdleTimeout = 2 * time.Second

// Order has the fields of an order that the application reads. Avro skips the others.
type Order struct {
	Cents int64 `avro:"cents"`
}

const orderSchema = `{"type": "record", "name": "Order", "namespace": "shop", "fields": [{"name": "cents", "type": "long"}]}`

// Customer is a row of the table of customers.
type Customer struct {
	Country string `json:"country"`
}

// Total is the revenue of a country in a minute so far.
type Total struct {
	Orders int64 `json:"orders"`
	Cents  int64 `json:"cents"`
}

type sale struct {
	Country string `json:"country"`
	Cents   int64  `json:"cents"`
}

// Customers is keyed by the customer's name, as orders are, and Results by keys such as "NO 2026-03-01T12:00Z".
var (
	Customers = serde.Topic[string, Customer]{Name: "customers", Key: serde.String(), Value: serde.JSON[Customer]()}
	Results   = serde.Topic[string, Total]{Name: "revenue-per-minute", Key: serde.String(), Value: serde.JSON[Total]()}
)

// Orders returns the topic of orders, whose schemas are in a registry.
func Orders(ctx context.Context, registry *serde.Registry) (serde.Topic[string, Order], error) {
	values, err := avroserde.New[Order](ctx, registry, orderSchema, serde.Config{})
	return serde.Topic[string, Order]{Name: "orders", Key: serde.String(), Value: values}, err
}

// Topology returns the application's steps. Orders of unknown customers are left out.
func Topology(orders serde.Topic[string, Order]) *streams.Topology {
	t := streams.NewTopology(Application)
	customers := streams.TableFrom(t, "customers", Customers)
	sales := streams.Join(streams.From(t, orders), customers, func(_ context.Context, _ string, o Order, c Customer) (sale, error) {
		return sale{Country: c.Country, Cents: o.Cents}, nil
	})
	byCountry := streams.Rekey(sales.WithValues(serde.JSON[sale]()), "by-country", serde.String(), func(_ string, s sale) string {
		return s.Country
	})
	// The grace period is for orders that are published late.
	minutes := streams.Tumbling(time.Minute).Grace(time.Minute)
	totals := streams.AggregateWindows(byCountry, "sum", minutes, streams.Aggregator[string, sale, Total]{
		Serde: Results.Value,
		Add: func(_ context.Context, _ string, sum Total, s sale) (Total, error) {
			return Total{Orders: sum.Orders + 1, Cents: sum.Cents + s.Cents}, nil
		},
	})
	streams.MapKey(totals.Updates(), func(w streams.Windowed[string], _ Total) string {
		return w.Key + " " + w.Start.UTC().Format("2006-01-02T15:04Z")
	}).To(Results)
	return t
}
