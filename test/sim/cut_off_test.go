package sim_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/brokersim"
	"github.com/troupe/troupe/test/sim"
)

// withOwnAndFarTopic runs a scenario in which node 1 has the only replica of the topic own, and node 2 that of far.
func withOwnAndFarTopic(t *testing.T, scenario func(*sim.Scenario)) {
	runOnce(t, func(s *sim.Scenario) {
		for i, topic := range []string{"own", "far"} {
			s.CreateTopic(topic, 1)
			s.Inside(func(c *brokersim.Cluster) { c.Move(topic, 0, i+1) })
		}
		time.Sleep(3 * time.Second)
		scenario(s)
		s.Inside(func(c *brokersim.Cluster) { c.Heal() })
	})
}

func TestCutOffNodeDisconnectsOnlyNATSClientsThatItCanServeNothing(t *testing.T) {
	withOwnAndFarTopic(t, func(s *sim.Scenario) {
		clients := []struct {
			tails, publishes []string
			stranded         bool
			conn             *nats.Conn
		}{
			{},
			{publishes: []string{protocol.AdminSubject(protocol.DescribeCluster)}},
			{tails: []string{"own"}},
			{tails: []string{"*"}},
			{tails: []string{"far"}, publishes: []string{protocol.PartitionSubject("own", 0)}},
			{tails: []string{"far"}, stranded: true},
			{publishes: []string{protocol.PublishSubject("far")}, stranded: true},
			{publishes: []string{protocol.LeaderFetchSubject("far", 0)}, stranded: true},
			{publishes: []string{protocol.GroupSubject("billing", protocol.VerbTake)}, stranded: true},
		}
		for i := range clients {
			c := &clients[i]
			c.conn = connectToNode(t, s, 1)
			defer c.conn.Close()
			var err error
			for _, topic := range c.tails {
				_, failure := c.conn.SubscribeSync(protocol.TailSubject(topic))
				err = errors.Join(err, failure)
			}
			for _, subject := range c.publishes {
				err = errors.Join(err, c.conn.Publish(subject, nil))
			}
			if err = errors.Join(err, c.conn.Flush()); err != nil {
				t.Error(err)
			}
		}
		s.Inside(func(c *brokersim.Cluster) { c.Isolate(1) })
		time.Sleep(5500 * time.Millisecond)
		for _, c := range clients {
			if got := c.conn.Stats().Reconnects; got > 0 != c.stranded {
				t.Errorf("tails %q, subjects %q: got %d reconnects, want any: %v", c.tails, c.publishes, got, c.stranded)
			}
		}
		time.Sleep(time.Minute)
		if conn := clients[5].conn; conn.Stats().Reconnects != 5 || !conn.IsConnected() {
			t.Errorf("a tail without another node: got %d reconnects and the status %v, want 5, and a connection", conn.Stats().Reconnects,
				conn.Status())
		}
	})
}

func TestCutOffNodeEndsOnlyStreamsThatItCanServeNothingAndStaysReady(t *testing.T) {
	withOwnAndFarTopic(t, func(s *sim.Scenario) {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		get := func(path string) (status int, ended *atomic.Bool) {
			q, _ := http.NewRequestWithContext(ctx, "GET", "http://"+s.HTTPAddress(1)+path, nil) // the URL is valid
			q.Header.Set("Accept", "text/event-stream")
			q.Close, ended = true, new(atomic.Bool)
			r, err := s.HTTPClient().Do(q)
			if err != nil {
				t.Error(err)
				return 0, ended
			}
			go func() {
				defer r.Body.Close()
				_, err := io.Copy(io.Discard, r.Body)
				ended.Store(err == nil)
			}()
			return r.StatusCode, ended
		}
		_, own := get("/events/own")
		_, far := get("/events/far")
		wantProbes := func(want ...int) {
			usual, _ := get("/readyz?scope=node")
			strict, _ := get("/readyz?scope=node&cut-off=unready")
			if got := []int{usual, strict}; !slices.Equal(got, want) {
				t.Errorf("got the statuses %v without and with cut-off=unready, want %v", got, want)
			}
		}
		wantProbes(http.StatusOK, http.StatusOK)
		s.Inside(func(c *brokersim.Cluster) { c.Isolate(1) })
		time.Sleep(5500 * time.Millisecond)
		if own.Load() || !far.Load() {
			t.Errorf("got the end of own: %v, and of far: %v; want only that of far", own.Load(), far.Load())
		}
		wantProbes(http.StatusOK, http.StatusServiceUnavailable)
		s.Inside(func(c *brokersim.Cluster) { c.Rejoin(1) })
		time.Sleep(3 * time.Second)
		wantProbes(http.StatusOK, http.StatusOK)
	})
}

func TestCutOffNodeIsUnreadyOnlyIfItReachesFewerThanHalfOfThePartitions(t *testing.T) {
	for own, want := range map[int]int{1: http.StatusServiceUnavailable, 2: http.StatusOK} {
		runOnce(t, func(s *sim.Scenario) {
			s.CreateTopic("t", 4)
			for p := range 4 {
				s.Inside(func(c *brokersim.Cluster) { c.Move("t", p, min(1+p/own, 2)) })
			}
			time.Sleep(3 * time.Second)
			s.Inside(func(c *brokersim.Cluster) { c.Isolate(1) })
			time.Sleep(5500 * time.Millisecond)
			for node, want := range map[int]int{1: want, 3: http.StatusOK} {
				q, _ := http.NewRequest("GET", "http://"+s.HTTPAddress(node)+"/readyz?scope=node&minority=unready", nil) // the URL is valid
				q.Close = true
				r, err := s.HTTPClient().Do(q)
				if err != nil {
					t.Error(err)
					continue
				}
				r.Body.Close()
				if r.StatusCode != want {
					t.Errorf("node %d, while node 1 is cut off with %d of 4 partitions: got %d, want %d", node, own, r.StatusCode, want)
				}
			}
			s.Inside(func(c *brokersim.Cluster) { c.Heal() })
		})
	}
}

// A client that has timed out keeps its inbox, and may have repeated and undone its change at another node.
func TestChangeOverNATSOutlastsALongCutOnlyWithinItsTimeout(t *testing.T) {
	withOwnAndFarTopic(t, func(s *sim.Scenario) {
		conn := connectToNode(t, s, 1)
		defer conn.Close()
		request := func(topic, more string) *nats.Subscription {
			inbox, err := conn.SubscribeSync(conn.NewInbox())
			if err == nil {
				body := fmt.Appendf(nil, `{"topics":[{"name":%q}]%s}`, topic, more)
				err = conn.PublishRequest(protocol.AdminSubject(protocol.CreateTopics), inbox.Subject, body)
			}
			if err != nil {
				t.Error(err)
			}
			return inbox
		}
		s.Inside(func(c *brokersim.Cluster) { c.Isolate(1) })
		time.Sleep(2 * time.Second)
		early, patient := request("early", ""), request("patient", `,"timeout_ms":60000`)
		time.Sleep(5 * time.Second)
		late := request("late", "")
		time.Sleep(time.Second)
		s.Inside(func(c *brokersim.Cluster) { c.Rejoin(1) })
		const reason = "cut off from the controller"
		for i, inbox := range []*nats.Subscription{early, late, patient} {
			want := []string{reason, reason, `"id":`}[i]
			if m, err := inbox.NextMsg(time.Minute); err != nil {
				t.Errorf("request %d: got %v, want a response", i, err)
			} else if !strings.Contains(string(m.Data), want) {
				t.Errorf("request %d: got %s, want %s in it", i, m.Data, want)
			}
		}
	})
}
