//go:build synctests

package sim_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/sim"
)

// The topic is created again while the handler has messages of the old one, whose offsets must not be committed for the new one.
func TestTransactReadsARecreatedTopicFromItsBeginning(t *testing.T) {
	awaitCluster := func(c *sim.Cluster) { c.CreateTopic("other", 1, 3) }
	overEachProtocol(t, awaitCluster, func(ctx context.Context, app client.Client) error {
		fill := func(values ...string) error {
			if err := app.Admin().CreateTopic(ctx, "orders", client.TopicConfig{Partitions: 1}); err != nil {
				return err
			}
			p := app.Publisher()
			for _, v := range values {
				p.PublishAsync(ctx, client.Message{Topic: "orders", Value: []byte(v)})
			}
			return p.Close(ctx)
		}
		if err := fill("a", "b"); err != nil {
			return err
		}
		running, stop := context.WithTimeout(ctx, 5*time.Minute)
		defer stop()
		var got []string
		var failed error
		err := runInTransactions(running, app.Group("billing", []string{"orders"}), func(m client.Message) {
			got = append(got, string(m.Value))
			switch string(m.Value) {
			case "b":
				if failed = app.Admin().DeleteTopic(ctx, "orders"); failed == nil {
					failed = fill("c", "d", "e")
				}
			case "e":
				stop()
			}
		})
		if want := []string{"a", "b", "c", "d", "e"}; err == nil && !slices.Equal(got, want) {
			return fmt.Errorf("got %v, want %v (creating the topic again: %v)", got, want, failed)
		}
		return err
	})
}
