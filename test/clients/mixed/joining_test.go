//go:build e2e

package mixed

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// Clients stay connected to their node and keep their subscriptions while other nodes join and leave, with any kind of
// login.
func TestClientsStayConnectedWhileNodesJoinAndLeave(t *testing.T) {
	long.Test(t)
	t.Parallel()
	const each = 50
	h := newTestCluster(t, cluster.Nodes(1), cluster.Room(2))
	h.topic("news", 1, -1)
	var disconnects atomic.Int64
	var tails []*nats.Subscription
	for name, login := range map[string]nats.Option{
		"nobody": nats.Name("nobody"), "a user": nats.UserInfo("ann", "secret"), "a token": nats.Token("secret"),
	} {
		for i := range each {
			conn, err := nats.Connect("nats://"+h.Node(1).NATS, nats.Timeout(patience), login,
				nats.DisconnectErrHandler(func(_ *nats.Conn, err error) {
					if disconnects.Add(1) == 1 {
						t.Errorf("%s was disconnected: %v", name, err)
					}
				}))
			if err != nil {
				t.Fatalf("%s, client %d: %v", name, i, err)
			}
			h.Cleanup(func() {
				conn.SetDisconnectErrHandler(nil)
				conn.Close()
			})
			tail, err := conn.SubscribeSync(protocol.TailSubject("news"))
			if err != nil {
				t.Fatal(err)
			}
			if err := conn.FlushTimeout(patience); err != nil {
				t.Fatal(err)
			}
			tails = append(tails, tail)
		}
	}
	publisher := h.connect("nats://" + h.Node(1).NATS)
	everybodyHears := func(after string) {
		t.Helper()
		missed, deadline := 0, time.Now().Add(patience)
		for _, tail := range tails {
			for {
				// A tail may miss a message during a leader change, so the message is published until every tail has
				// received it.
				if err := publisher.Publish("troupe.news", []byte(after)); err != nil {
					t.Fatal(err)
				}
				if heard(tail, after) {
					break
				}
				if time.Now().After(deadline) {
					missed++
					break
				}
			}
		}
		if missed > 0 {
			t.Errorf("after %s, %d of %d tails hear nothing", after, missed, len(tails))
		}
	}
	everybodyHears("the start")
	for range 2 {
		added := h.Add()
		everybodyHears(fmt.Sprint("node ", added.ID, " joined"))
	}
	h.awaitInSync("news", 3)
	h.Node(3).Kill()
	everybodyHears("node 3 was killed")
	h.Node(3).Start()
	everybodyHears("node 3 came back")
	h.awaitInSync("news", 3)
	if err := h.Node(2).Stop(); err != nil {
		t.Error(err)
	}
	everybodyHears("node 2 stopped")
	if n := disconnects.Load(); n > 0 {
		t.Errorf("%d connections of %d clients were cut", n, len(tails))
	}
}

// awaitInSync waits until partition 0 of a topic has n replicas that are in sync.
func (h *testCluster) awaitInSync(topic string, n int) {
	h.Helper()
	var last kadm.PartitionDetail
	poll.NoError(h, func() error {
		if topics, err := h.adm.ListTopics(h.Context(), topic); err == nil {
			if last = topics[topic].Partitions[0]; len(last.ISR) == n {
				return nil
			}
		}
		return fmt.Errorf("partition 0 of %s has the replicas %v, of which %v are in sync; want %d", topic, last.Replicas, last.ISR, n)
	})
}

// heard reports whether a tail delivers a text within a short time.
func heard(tail *nats.Subscription, text string) bool {
	for {
		m, err := tail.NextMsg(200 * time.Millisecond)
		if err != nil {
			return false
		}
		if string(m.Data) == text {
			return true
		}
	}
}
