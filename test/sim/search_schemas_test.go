package sim_test

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/serde/avroserde"
	"github.com/troupe/troupe/test/serdetest"
	"github.com/troupe/troupe/test/sim"
)

// Each instance has its own serde, so each start and restart sends requests to the registry.
func TestSearchRunsWithSerdesOfTheRegistryInMemory(t *testing.T) {
	sim.SearchOnce(t, 1, "1,2,3,4,5", func(*sim.Scenario) sim.App {
		registry := serdetest.NewRegistry().Connect()
		newOrders := func(ctx context.Context) (serde.Topic[string, int64], error) {
			values, err := avroserde.New[int64](ctx, registry, `"long"`, serde.Config{})
			return serde.Topic[string, int64]{Name: "orders", Key: serde.String(), Value: values}, err
		}
		produced, err := newOrders(context.Background())
		if err != nil {
			panic(err)
		}
		record := func(n int) (string, client.Message) {
			m, err := produced.Encode(context.Background(), strconv.Itoa(n%7), int64(n))
			if err != nil {
				t.Error(err)
			}
			return strconv.Itoa(n), m
		}
		return sim.App{Topic: "orders", Record: record, Run: func(ctx context.Context, c client.Client) error {
			orders, err := newOrders(ctx)
			if err != nil {
				return err
			}
			group := c.Group("billing", []string{"orders"}, client.SessionTimeout(6*time.Second))
			return group.Run(ctx, orders.Handler(func(ctx context.Context, _ string, n int64) error {
				return sim.Process(ctx, strconv.FormatInt(n, 10))
			}))
		}}
	})
}
