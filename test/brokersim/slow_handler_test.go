//go:build synctests

package brokersim_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/brokersim"
)

// TestSlowHandlersKeepTheirPartitions has members join while another's handlers are at work for minutes, which its session timeout
// allows. No message is handled twice.
func TestSlowHandlersKeepTheirPartitions(t *testing.T) {
	for _, protocol := range []string{"nats", "kafka"} {
		t.Run(protocol, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := brokersim.New(t, brokersim.Seed(1), brokersim.Nodes(1))
				c.CreateTopic("orders", 2, 1)
				url := c.ServeNATS()
				if protocol == "kafka" {
					url = "kafka://" + strings.Join(c.Brokers(), ",")
				}
				err := c.During(func() error { return handleSlowly(t, c, url) })
				c.Check()
				if err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func handleSlowly(t *testing.T, c *brokersim.Cluster, url string) error {
	app, err := client.Connect(t.Context(), url, client.WithDialer(c.Dialer()))
	if err != nil {
		return err
	}
	defer app.Close()
	p := app.Publisher(client.PartitionBy(client.ByPartition))
	for n := range int32(2) {
		if _, err := p.Publish(t.Context(), client.Message{Topic: "orders", Partition: n, Key: fmt.Append(nil, n)}); err != nil {
			return err
		}
	}
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	var mu sync.Mutex
	handled := map[int32]int{}
	both := make(chan struct{})
	handle := func(_ context.Context, m client.Message) error {
		mu.Lock()
		handled[m.Partition]++
		if len(handled) == 2 && handled[0]+handled[1] == 2 {
			close(both)
		}
		mu.Unlock()
		time.Sleep(150 * time.Second)
		return nil
	}
	var members sync.WaitGroup
	ended := make(chan error, 3)
	join := func() {
		g := app.Group("billing", []string{"orders"}, client.Concurrency(2), client.SessionTimeout(3*time.Minute))
		members.Go(func() { ended <- g.Run(ctx, handle) })
	}
	join()
	<-both
	for range 2 {
		join()
		time.Sleep(20 * time.Second)
	}
	time.Sleep(5 * time.Minute)
	leave()
	members.Wait()
	for range 3 {
		if err := <-ended; err != nil {
			return err
		}
	}
	for n, times := range handled {
		if times != 1 {
			t.Errorf("the message of partition %d was handled %d times, want once", n, times)
		}
	}
	return nil
}
