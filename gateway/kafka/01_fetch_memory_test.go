package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/test/poll"
)

// newWideFetch returns a fetch for the first n partitions of a topic.
func newWideFetch(n int32) *kmsg.FetchRequest {
	var partitions []int32
	for p := range n {
		partitions = append(partitions, p)
	}
	return newFetchRequest(12, "topic", 0, partitions...)
}

func TestAWaitingFetchLeavesTheBudgetToProducers(t *testing.T) {
	env, virtual := newTestEnv(t), clock.NewVirtual(time.Now())
	last := env.createTopic("topic", 200)[199]
	s, addr := env.startServer(func(o *Options) { o.Clock = virtual })
	req := newWideFetch(200)
	req.MaxWaitMillis = 60_000
	first := dial(t, addr)
	first.send(req)
	poll.Until(t, "the fetch to wait", func() bool { return last.waiterCount() == 1 })
	if held, waiting := s.Expansion.InUse(), s.waitingFetches.InUse(); held != 0 || waiting != 200*elementMemory {
		t.Errorf("got %d bytes for requests and %d for waiting fetches, want 0 and %d", held, waiting, 200*elementMemory)
	}
	others := s.waitingFetches.For(auth.Anonymous)
	others.GrowUpTo(1<<30, 0)
	defer others.Release()
	second := dial(t, addr)
	second.send(req)
	poll.Until(t, "the second to wait", func() bool { return last.waiterCount() == 2 })
	virtual.Advance(maxCrowdedWait)
	second.receive()
}

func TestAnIncrementalFetchReservesThePartitionsOfItsSession(t *testing.T) {
	s, addr := newTestEnv(t).startServer()
	c, req := dial(t, addr), newWideFetch(1000)
	req.SessionEpoch = firstSessionEpoch
	req.SessionID, req.SessionEpoch, req.Topics = roundTrip[*kmsg.FetchResponse](c, req).SessionID, 1, nil
	poll.Until(t, "the first fetch to end", func() bool { return s.Expansion.InUse() == 0 })
	share, overdraft := s.Expansion.For(auth.Anonymous), s.Expansion.For(auth.Anonymous)
	share.GrowUpTo(1<<30, 0)
	overdraft.GrowAtOnce(1 << 30)
	c.send(req)
	poll.Until(t, "the fetch to wait for memory", func() bool { return s.Expansion.Waiting() == 1 })
	share.Release()
	overdraft.Release()
	c.receive()
}
