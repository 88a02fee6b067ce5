package brokersim_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/brokersim"
	"github.com/troupe/troupe/test/long"
)

// A node repeats a heartbeat whose response is late. A copy must not give away the partitions of the first response.
func TestNATSMembersThatJoinASlowCoordinatorLoseNoPartition(t *testing.T) {
	long.Test(t)
	synctest.Test(t, func(t *testing.T) {
		c := brokersim.New(t, brokersim.Seed(1), brokersim.Nodes(1))
		c.CreateTopic("orders", 4, 1)
		url := c.ServeNATS()
		var assigned, lost atomic.Int64
		join := func(group string, after time.Duration) error {
			time.Sleep(after)
			app, err := client.Connect(t.Context(), url, client.WithDialer(c.Dialer()))
			if err != nil {
				return err
			}
			defer app.Close()
			ctx, leave := context.WithCancel(t.Context())
			time.AfterFunc(30*time.Second, leave)
			return app.Group(group, []string{"orders"},
				client.OnAssigned(func(_ context.Context, p []client.TopicPartition) { assigned.Add(int64(len(p))) }),
				client.OnLost(func(_ context.Context, p []client.TopicPartition) { lost.Add(int64(len(p))) }),
			).Run(ctx, func(context.Context, client.Message) error { return nil })
		}
		if err := c.During(func() error { return join("creates-the-offsets-topic", 0) }); err != nil {
			t.Fatal(err)
		}
		assigned.Store(0)
		c.SlowDisk(1, 1500*time.Millisecond)
		err := c.During(func() error {
			second := make(chan error)
			go func() { second <- join("billing", 300*time.Millisecond) }()
			return errors.Join(join("billing", 0), <-second)
		})
		if err != nil || lost.Load() > 0 || assigned.Load() < 4 {
			t.Errorf("got %d assigned and %d lost partitions and the error %v, want all 4 assigned and none lost", assigned.Load(),
				lost.Load(), err)
		}
	})
}
