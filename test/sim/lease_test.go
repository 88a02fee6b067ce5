package sim_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/sim"
)

// The shorter outage ends about when the member gives its partitions up, while its node may still know it.
func TestCutOffMemberStopsWithinItsSessionAndSkipsNothing(t *testing.T) {
	for _, protocol := range []string{"nats", "kafka"} {
		t.Run(protocol, func(t *testing.T) {
			if protocol == "kafka" && !sim.FranzLocksAreVirtual {
				t.Skip("franz-go needs the tag synctests")
			}
			sim.Test(t, 1, func(t *testing.T, scenario *sim.Scenario) {
				s := newShop(t, scenario)
				start := s.Start
				if protocol == "kafka" {
					start = s.StartKafka
				}
				s.order(500)
				a := start("a", s.withRun("a"))
				for _, beyondSession := range []time.Duration{0, 10 * time.Second} {
					s.awaitWorkOf("a", 20)
					a.Disconnect()
					time.Sleep(shopSession)
					before := s.billedBy("a")
					time.Sleep(beyondSession)
					if got := s.billedBy("a") - before; got > 0 {
						t.Errorf("got %d orders billed after the session, want 0", got)
					}
					a.Reconnect()
				}
				s.awaitBilled()
			}, sim.Nodes(1))
		})
	}
}

// The member's node keeps responding, but can't send its heartbeats any more.
func TestMemberStopsWhenItsNodeIsCutOff(t *testing.T) { testCutOffNode(t, 0) }

func TestRetriesStopWhenTheMembersNodeIsCutOff(t *testing.T) { testCutOffNode(t, 60) }

// testCutOffNode has a handler whose first attempts fail.
func testCutOffNode(t *testing.T, failures int) {
	sim.Test(t, 1, func(t *testing.T, scenario *sim.Scenario) {
		s := newShop(t, scenario)
		handle := client.Retry(func(ctx context.Context, m client.Message) error {
			err := s.bill(ctx, "a", m.Key)
			if err == nil && s.billedBy("a") <= failures {
				return errors.New("the database is busy")
			}
			return err
		}, client.Attempts(failures+1), client.Backoff(time.Millisecond, time.Millisecond))
		s.work = time.Second
		s.order(70)
		s.StartRaw("a", func(ctx context.Context, e sim.Endpoint) error {
			first, _, _ := strings.Cut(strings.TrimPrefix(e.NATS, "nats://"), ",")
			dial := func(ctx context.Context, network, _ string) (net.Conn, error) { return e.Dial(ctx, network, first) }
			c, err := client.Connect(ctx, e.NATS, client.WithDialer(dial), client.WithName(e.Name))
			if err != nil {
				return err
			}
			defer c.Close()
			return s.group(c).Run(ctx, handle)
		})
		s.awaitWorkOf("a", 3)
		s.Cluster(func(c *sim.Cluster) { c.Isolate(1) })
		time.Sleep(40 * time.Second)
		before := s.billedBy("a")
		time.Sleep(10 * time.Second)
		if got := s.billedBy("a") - before; got > 0 {
			t.Errorf("got %d orders billed after the node's session, want 0", got)
		}
		s.Cluster((*sim.Cluster).Heal)
		s.awaitBilled()
	})
}

// The node wakes up with a session whose timeout has passed, and has not heard yet that the member has moved.
func TestPausedNodeDoesNotExpelAMemberThatHasMoved(t *testing.T) {
	const session = 20 * time.Second
	sim.Test(t, 1, func(t *testing.T, scenario *sim.Scenario) {
		s := newShop(t, scenario)
		s.order(3)
		var lost, node atomic.Int64
		s.StartRaw("a", func(ctx context.Context, e sim.Endpoint) error {
			nodes := strings.Split(strings.ReplaceAll(e.NATS, "nats://", ""), ",")
			dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
				return e.Dial(ctx, network, nodes[node.Load()])
			}
			c, err := client.Connect(ctx, e.NATS, client.WithDialer(dial), client.WithName(e.Name))
			if err != nil {
				return err
			}
			defer c.Close()
			g := c.Group("billing", []string{"orders"}, client.SessionTimeout(session),
				client.OnLost(func(_ context.Context, all []client.TopicPartition) { lost.Add(int64(len(all))) }))
			return g.Run(ctx, func(ctx context.Context, m client.Message) error { return s.bill(ctx, "a", m.Key) })
		})
		s.awaitBilled()
		node.Store(1)
		s.Cluster(func(c *sim.Cluster) { c.Pause(1, session+5*time.Second) })
		time.Sleep(3 * session)
		if got := lost.Load(); got > 0 {
			t.Errorf("got %d partitions lost, want 0", got)
		}
	})
}
