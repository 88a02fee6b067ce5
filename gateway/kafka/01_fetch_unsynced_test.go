package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/poll"
)

// startUnsynced serves a partition with one replica and two acknowledged records, of which only the first is synced. Before sync makes
// the second one visible, it waits for a reader, and a third record is acknowledged.
func startUnsynced(t *testing.T) (addr string, sync func()) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1)[0]
	p.append("synced")
	p.append("acknowledged")
	p.state.HighWatermark, p.state.LastStable = 1, 1
	_, addr = env.startServer()
	return addr, func() {
		poll.Until(t, "the reader to wait", func() bool { return p.waiterCount() > 0 })
		p.update(func(p *fakePartition) { p.state.HighWatermark, p.state.LastStable, p.state.LogEnd = 2, 2, 3 })
	}
}

func TestEndOffsetOfTheOnlyReplicaWaitsForAcknowledgedRecords(t *testing.T) {
	addr, sync := startUnsynced(t)
	c, req := dial(t, addr), newListOffsetsRequest(9, "topic", 0, latestTimestamp, -1, 0)
	c.send(req)
	sync()
	_, body := c.receive()
	if got := decodeReply[*kmsg.ListOffsetsResponse](t, req, body).Topics[0].Partitions[0]; got.ErrorCode != 0 || got.Offset != 2 {
		t.Errorf("got %+v, want offset 2", got)
	}
}

func TestOnlyTheFirstFetchWaitsForAcknowledgedRecords(t *testing.T) {
	addr, sync := startUnsynced(t)
	c, req := dial(t, addr), newFetchRequest(13, "topic", 0, 0)
	req.MaxWaitMillis = 600_000
	c.send(req)
	sync()
	_, body := c.receive()
	if got := onlyFetched(t, decodeReply[*kmsg.FetchResponse](t, req, body)); got.HighWatermark != 2 {
		t.Errorf("first fetch: got %+v, want the high watermark 2", got)
	}
	if got := onlyFetched(t, roundTrip[*kmsg.FetchResponse](c, req)); got.HighWatermark != 2 {
		t.Errorf("second fetch: got %+v, want the high watermark 2", got)
	}
}
