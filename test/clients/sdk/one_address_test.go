package sdk

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
)

// Clients with the address of one node continue when it is killed, and the new leader knows their message ids.
func TestOneAddressOfASecureClusterIsEnough(t *testing.T) {
	long.Test(t)
	t.Parallel()
	nodes := cluster.Start(t, cluster.Nodes(3), cluster.Room(0), cluster.LogLevel("warn"),
		cluster.Users(map[string]string{"admin": "secret", "ann": "secret"}), cluster.SuperUsers("admin"))
	first, w := nodes.Node(1), &world{T: t, number: new(atomic.Int64)}
	var afterKill []func()
	for _, url := range []string{"kafka://" + first.Kafka, "nats://" + first.NATS, "wss://" + first.WebSocket} {
		var log journal
		debug := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		w.dial = func(ctx context.Context, opts ...client.Option) (client.Client, error) {
			return client.Connect(ctx, url, append(opts, client.WithTLS(nodes.TLSConfig()), client.WithTimeout(patience))...)
		}
		c := w.connect(client.WithPassword("admin", "secret"), client.WithLogger(debug))
		m, p := message(w.topic(c, 3), "k=v"), c.Publisher()
		_, _, err := client.PublishOnce(w.ctx(), w.connect(client.WithPassword("ann", "secret")), "row-1", m)
		w.failsWith(url+" without a permission", err, client.ErrNotAuthorized)
		publish := func(again bool) {
			_, err := p.Publish(w.ctx(), m)
			w.must(err)
			_, duplicate, err := client.PublishOnce(w.ctx(), c, "row-1", m)
			if err != nil || again && !duplicate {
				t.Errorf("%s: got duplicate %v and %v, want %v", url, duplicate, err, again)
			}
		}
		publish(false)
		if len(afterKill) > 0 { // over NATS, a cluster that has just formed may need a second look-up
			w.awaitText(&log, "all nodes are discovered")
		}
		unused := c.Publisher()
		afterKill = append(afterKill, func() {
			publish(true)
			_, err := unused.Publish(w.ctx(), m)
			w.must(err)
			same(t, url+": the messages of a new consumer", len(w.read(c, m.Topic)), 4)
		})
	}
	first.Kill()
	for _, check := range afterKill {
		check()
	}
}
