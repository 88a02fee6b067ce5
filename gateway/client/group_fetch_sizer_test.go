package client

import (
	"testing"

	"github.com/troupe/troupe/gateway/client/order"
)

func TestMemberWithOneHandlerFetchesFewerSmallMessages(t *testing.T) {
	const records, size = 100, 100
	c := NewMemory().Connect()
	defer c.Close()
	for concurrency, want := range map[int]int{1: serialFetchMemory, 2: fetchMemory} {
		g := c.Group("billing", []string{"orders"}, Concurrency(concurrency)).(*group)
		calls := startHandlerCalls(t.Context(), t.Context(), &g.client.cfg, g.name, handlerLimits{})
		sizer := newMember(t.Context(), g, g.cfg, order.InBatches, 0, calls).ahead.sizer
		calls.close()
		sizer.observe(records*size, records*(size+messageOverhead))
		if got := sizer.sizes(fetchMemory).total / size * (size + messageOverhead); got > want || got < want*9/10 {
			t.Errorf("with %d handlers: got a fetch of %d bytes in memory, want just under %d", concurrency, got, want)
		}
	}
}
