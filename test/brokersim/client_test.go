package brokersim_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/brokersim"
)

// TestGoClient is to be copied: an application's own code, on the Go client, publishes and reads in a group while the nodes that it
// talks to die. It takes a few milliseconds.
func TestGoClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokersim.New(t, brokersim.Seed(7), brokersim.Nodes(3))
		c.CreateTopic("orders", 2, 3)
		url := c.ServeNATS() // or "kafka://" + strings.Join(c.Brokers(), ",")
		c.Suffer([]brokersim.Fault{{At: 3 * time.Second, Kind: "kill", A: 1, For: 5 * time.Second},
			{At: 12 * time.Second, Kind: "power", A: 2, For: 5 * time.Second}})
		err := c.During(func() error {
			app, err := client.Connect(t.Context(), url, client.WithDialer(c.Dialer()))
			if err != nil {
				return err
			}
			defer app.Close()
			for i := range 100 {
				if _, err := app.Publisher().Publish(t.Context(), client.Message{Topic: "orders", Value: fmt.Append(nil, i)}); err != nil {
					return err
				}
				time.Sleep(200 * time.Millisecond)
			}
			read := map[string]bool{}
			for m, err := range app.Group("billing", []string{"orders"}).Messages(t.Context()) {
				if err != nil {
					return err
				}
				if read[string(m.Value)] = true; len(read) == 100 {
					break
				}
			}
			return nil
		})
		c.Check()
		if err != nil {
			t.Error(err)
		}
	})
}
