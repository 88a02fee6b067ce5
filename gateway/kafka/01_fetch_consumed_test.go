package kafka

import (
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/poll"
)

type consumedBytes struct{ atomic.Int64 }

func (c *consumedBytes) CountConsumed(bytes, _ int) { c.Add(int64(bytes)) }

// A fetch that waits for its min bytes reads the same records again and again.
func TestFetchCountsOnlyItsResponseAsConsumed(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1)[0]
	p.append("one")
	_, addr := env.startServer()
	c := dial(t, addr)
	req := newFetchRequest(13, "topic", 0, 0)
	req.MinBytes, req.MaxWaitMillis = int32(len(p.storedBatches()[0])+1), anHourInMillis
	c.send(req)
	poll.Until(t, "the waiter", func() bool { return p.waiterCount() == 1 })
	p.append("two")
	_, body := c.receive()
	want := len(onlyFetched(t, decodeReply[*kmsg.FetchResponse](t, req, body)).RecordBatches)
	if got := p.consumed.Load(); got != int64(want) {
		t.Errorf("got %d bytes consumed, want the %d of the response", got, want)
	}
}
