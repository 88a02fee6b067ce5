package client

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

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
		sizer.observe(records, records*size, records*(size+messageOverhead))
		if got := sizer.sizes(fetchMemory).total / size * (size + messageOverhead); got > want || got < want*9/10 {
			t.Errorf("with %d handlers: got a fetch of %d bytes in memory, want just under %d", concurrency, got, want)
		}
	}
}

// fetchedMemory returns the memory of the messages that the next fetch asks for, in all and of one partition.
func fetchedMemory(s *fetchSizer, compressed, memory int) (total, partition int) {
	sizes := s.sizes(4 << 20)
	return sizes.total / compressed * memory, sizes.partition / compressed * memory
}

func TestFetchesOfOneHandlerGrowOnlyWhileItWaitsForADistantNode(t *testing.T) {
	const near, far = time.Millisecond, 30 * time.Millisecond
	for _, tt := range []struct {
		name       string
		roundTrips []time.Duration
		compressed int // of each message
		backlog    bool
		idle       []bool // the handler at each poll
		wantMiB    int
	}{
		{"a fast handler far away", []time.Duration{far}, 5, true, []bool{true, true, true}, 24},
		{"the same without compression", []time.Duration{far}, 100, true, []bool{true, true, true}, 9},
		{"a fast handler nearby, with a quota", []time.Duration{time.Second, near, time.Second}, 5, true, []bool{true, true, true}, 6},
		{"a slow handler far away", []time.Duration{far}, 5, true, []bool{false, false, false}, 6},
		{"a handler that has become slow", []time.Duration{far}, 5, true, []bool{true, true, false, false, false, false, false}, 6},
		{"a handler at the end of the log", []time.Duration{far}, 5, false, []bool{true, true, true}, 6},
	} {
		c := NewMemory().Connect()
		g := c.Group("billing", []string{"orders"}).(*group)
		calls := startHandlerCalls(t.Context(), t.Context(), &g.client.cfg, g.name, handlerLimits{})
		m := newMember(t.Context(), g, g.cfg, order.Strict, 0, calls)
		limits, memory := &kafkaFetchLimits{sizer: m.ahead.sizer}, new(Message).memory()
		for _, took := range tt.roundTrips {
			limits.OnBrokerE2E(kgo.BrokerMetadata{}, 0, kgo.BrokerE2E{ReadWait: took})
		}
		m.ahead.sizer.observe(1, tt.compressed, memory)
		for _, idle := range tt.idle {
			got := polled{messages: make([]Message, 1)}
			if total, _ := fetchedMemory(m.ahead.sizer, tt.compressed, memory); tt.backlog {
				got.messages = make([]Message, total/memory)
			}
			if idle {
				m.noteStarved()
			}
			m.addMessages(got)
		}
		if got, _ := fetchedMemory(m.ahead.sizer, tt.compressed, memory); (got+1<<19)>>20 != tt.wantMiB {
			t.Errorf("%s: got a fetch of %d bytes in memory, want about %d MiB", tt.name, got, tt.wantMiB)
		}
		calls.close()
		c.Close()
	}
}

func TestTransactFetchesTwoTransactionsAtATime(t *testing.T) {
	for _, tt := range []struct{ perTransaction, size, wantTotal, wantPartition int }{
		{1000, 500, 2000, 1000},
		{1000, 8 << 10, 512, 512}, // maxBytes
		{10, 256, 2048, 1024},     // minTransactionMemory
	} {
		s, memory := newFetchSizer(), tt.size+messageOverhead
		s.fetchForTransactions(tt.perTransaction)
		s.observe(1, tt.size, memory)
		if total, partition := fetchedMemory(s, tt.size, memory); total/memory != tt.wantTotal || partition/memory != tt.wantPartition {
			t.Errorf("%+v: got a fetch of %d messages, and %d of a partition", tt, total/memory, partition/memory)
		}
	}
}

func TestPullsExceedTheRoomOnlyForQuickHandlers(t *testing.T) {
	const room = 1000
	for _, c := range []struct {
		name    string
		handled int
		took    time.Duration
		want    int
	}{
		{"slow handlers", 5000, time.Second, room},
		{"blocked handlers", 0, 0, room},
		{"a few quick messages", 10, time.Microsecond, room},
		{"many quick messages", 3000, time.Millisecond, 6000},
		{"handlers that keep up", 3000, pullTime, 3000},
	} {
		s, now := newFetchSizer(), time.Now()
		s.observe(1000, 1, 1000*messageOverhead)
		s.observeHandled(50_000, now)
		s.observeHandled(50_000+c.handled, now.Add(c.took))
		if got := s.pullSize(room); got != c.want {
			t.Errorf("%s: got a pull of %d messages, want %d", c.name, got, c.want)
		}
	}
}

func TestPullsExceedTheRoomOnlyWithShortMessages(t *testing.T) {
	const room = 1000
	for size, want := range map[int]int{256: 8192, 1 << 10: 2048, 10 << 10: room} {
		s := newFetchSizer()
		s.observe(100, 1, 100*size)
		s.quick = 10_000
		if got := s.pullSize(room); got != want {
			t.Errorf("messages of %d bytes: got a pull of %d, want %d", size, got, want)
		}
	}
}
