//go:build e2e

//troupe:race

package mixed

import (
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
)

// Messages without a reply subject are published at two nodes, for a partition that the third leads. They are slowed
// down to what its leader can append.
func TestFloodIsSlowedToWhatAnotherNodeAppends(t *testing.T) {
	long.Test(t)
	h := newTestCluster(t, cluster.Nodes(3), cluster.Room(0))
	h.topic("t", 1, 3)
	h.produce("t", 0, 0, 1) // from then on it has a leader
	topics, err := h.adm.ListTopics(h.Context(), "t")
	if err != nil {
		t.Fatal(err)
	}
	leader := int(max(topics["t"].Partitions[0].Leader, 1)) // on a slow machine there may be an election
	var conns []*nats.Conn
	for i := range 2 {
		conn := h.connect("nats://" + h.All()[(leader+i)%3].NATS)
		// A request that is given up early may be appended all the same.
		for m, err := conn.Request("troupe.t", nil, time.Minute); err != nil || m.Header.Get(protocol.ErrorName) != ""; m,
			err = conn.Request("troupe.t", nil, time.Minute) {
			time.Sleep(10 * time.Millisecond)
		}
		conns = append(conns, conn)
	}
	// Such messages may be lost if the partition has no leader, or its disks stall for a second. A node that does not slow
	// publishers down loses many of every flood.
	for range 3 {
		sent, lost := h.flood(conns)
		if lost <= sent/4 {
			return
		}
		t.Logf("%d of %d messages are counted as lost", lost, sent)
	}
	t.Error("each flood has lost more than a quarter of its messages, want less")
}

// flood publishes to the topic t on all connections at once, and checks that each message is appended or counted as lost.
func (h *testCluster) flood(conns []*nats.Conn) (sent, lost int64) {
	t := h.T
	sum := func(name string) (n int64) {
		for _, node := range h.All() {
			n += cluster.Figure(t, node.HTTP, name)
		}
		return n
	}
	const each = 10_000
	sent = each * int64(len(conns))
	want, lostBefore := h.endOffset("t")+sent, sum("troupe_native_lost_total")
	payload := make([]byte, 10_000)
	var publishing sync.WaitGroup
	for _, conn := range conns {
		publishing.Go(func() {
			for range each {
				if err := conn.Publish("troupe.t", payload); err != nil {
					t.Error(err)
				}
			}
			if err := conn.FlushTimeout(patience); err != nil {
				t.Error(err)
			}
		})
	}
	publishing.Wait()
	there := int64(0)
	for moved := time.Now(); there+lost < want && time.Since(moved) < patience; time.Sleep(100 * time.Millisecond) {
		at := h.endOffset("t")
		lost = sum("troupe_native_lost_total") - lostBefore
		if at > there {
			there, moved = at, time.Now()
		}
	}
	if broken := sum("troupe_native_connections_broken_total"); broken > 0 || there+lost != want {
		t.Fatalf("%d of %d messages are there, %d are counted as lost, and gateways lost their connections %d times", there, want, lost,
			broken)
	}
	return sent, lost
}

// endOffset returns the end offset of a topic's partition 0, once that has a leader.
func (h *testCluster) endOffset(topic string) int64 {
	h.Helper()
	for {
		ends, err := h.adm.ListEndOffsets(h.Context(), topic)
		if err != nil && !kerr.IsRetriable(err) {
			h.Fatal(err)
		}
		if at, ok := ends.Lookup(topic, 0); ok && at.Err == nil {
			return at.Offset
		}
		time.Sleep(10 * time.Millisecond)
	}
}
