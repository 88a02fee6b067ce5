//go:build synctests

package brokersim_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/test/brokersim"
)

// The outage begins in a transaction, and lasts until the member has given up leaving its group.
func TestProcessingDoesNotWaitForItsOwnDeadMember(t *testing.T) {
	const begin, length, most = 20 * time.Second, 90 * time.Second, 15 * time.Second
	prepare := func(c *brokersim.Cluster) {
		c.CreateTopic("orders", 1, 3)
		c.Suffer([]brokersim.Fault{{At: begin, Kind: "kill", A: 1, For: length}, {At: begin, Kind: "kill", A: 2, For: length},
			{At: begin, Kind: "kill", A: 3, For: length}})
	}
	ways := map[string]func(ctx context.Context, app client.Client, handle func()) error{
		"Transact": func(ctx context.Context, app client.Client, handle func()) error {
			return runInTransactions(ctx, app.Group("billing", []string{"orders"}), func(client.Message) { handle() })
		},
		"streams": func(ctx context.Context, app client.Client, handle func()) error {
			topology := streams.NewTopology("billing")
			orders := streams.From(topology, serde.Topic[[]byte, []byte]{Name: "orders", Key: serde.Bytes(), Value: serde.Bytes()})
			orders.ForEach(func(context.Context, streams.Record[[]byte, []byte]) error { handle(); return nil })
			return streams.New(app, topology, streams.SessionTimeout(45*time.Second)).Run(ctx)
		},
	}
	for name, run := range ways {
		t.Run(name, func(t *testing.T) {
			overEachProtocol(t, prepare, func(ctx context.Context, app client.Client) error {
				ctx, stop := context.WithTimeout(ctx, 10*time.Minute)
				defer stop()
				down := time.Now().Add(begin)
				time.AfterFunc(begin-2*time.Second, func() {
					app.Publisher().PublishAsync(ctx, client.Message{Topic: "orders", Key: []byte("a"), Value: []byte("1")})
				})
				err := run(ctx, app, func() {
					if time.Since(down) > length {
						stop()
					}
					time.Sleep(time.Until(down.Add(time.Second)))
				})
				got := time.Since(down) - length
				t.Log("the message has come again after", got)
				if err == nil && got > most {
					return fmt.Errorf("got the message again %v after the outage, want at most %v", got, most)
				}
				return err
			})
		})
	}
}

// The topic is created again while the handler has messages of the old one, whose offsets must not be committed for the new one.
func TestTransactReadsARecreatedTopicFromItsBeginning(t *testing.T) {
	awaitCluster := func(c *brokersim.Cluster) { c.CreateTopic("other", 1, 3) }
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
