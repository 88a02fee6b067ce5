package sim_test

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/internal/deaf"
	"github.com/troupe/troupe/test/sim"
)

func TestUnansweredMemberLeavesInTime(t *testing.T) {
	urls := map[string]func(sim.Endpoint) string{"nats": func(e sim.Endpoint) string { return e.NATS }}
	if sim.FranzLocksAreVirtual {
		urls["kafka"] = func(e sim.Endpoint) string { return "kafka://" + strings.Join(e.Brokers, ",") }
	}
	for name, url := range urls {
		t.Run(name, func(t *testing.T) {
			sim.Test(t, 1, func(t *testing.T, scenario *sim.Scenario) {
				const timeout = time.Second
				s := newShop(t, scenario)
				var lost atomic.Bool
				left := make(chan time.Time, 1)
				a := s.StartRaw("a", func(ctx context.Context, e sim.Endpoint) error {
					c, err := client.Connect(ctx, url(e), client.WithName(e.Name), client.WithTimeout(timeout),
						client.WithDialer(func(ctx context.Context, network, address string) (net.Conn, error) {
							conn, err := e.Dial(ctx, network, address)
							return deaf.Conn{Conn: conn, Lost: &lost}, err
						}))
					if err != nil {
						return err
					}
					defer c.Close()
					err = s.withRun("a")(ctx, c)
					left <- time.Now()
					return err
				})
				s.order(100)
				s.awaitWorkOf("a", 3)
				lost.Store(true)
				began := time.Now()
				err := a.Stop()
				if took := (<-left).Sub(began); took > 3*timeout {
					t.Errorf("the member left after %v with %v, want at most %v", took, err, 3*timeout)
				}
			})
		})
	}
}
