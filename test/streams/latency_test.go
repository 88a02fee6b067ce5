//go:build e2e

package streams

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
)

func TestTransactionsHaveManyRecordsAtAnyLatency(t *testing.T) {
	for name, test := range map[string]struct{ latency, commitEvery time.Duration }{
		"a distant cluster": {120 * time.Millisecond, 100 * time.Millisecond},
		"frequent commits":  {20 * time.Millisecond, time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			withCounter(t, 1, func(t *testing.T, c *counting) {
				const records = 200
				c.latency = test.latency
				c.hooks.Receive = func(ctx context.Context, _ *client.Message) (context.Context, func(error)) {
					time.Sleep(time.Millisecond)
					return ctx, nil
				}
				c.publish(slices.Repeat([]string{"x"}, records)...)
				a := c.start("a", streams.CommitEvery(test.commitEvery))
				c.process()
				if got := a.count(streams.EventCommitted, ""); got > records/20 {
					t.Errorf("got %d commits for %d records, want at most %d", got, records, records/20)
				}
			})
		})
	}
}

// slowConn delays what is written, and keeps its order.
type slowConn struct {
	net.Conn
	latency time.Duration

	mu   sync.Mutex
	last chan struct{} // closed when the latest write has arrived
}

func withLatency(dial client.Dialer, latency time.Duration) client.Dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil || latency == 0 {
			return conn, err
		}
		return &slowConn{Conn: conn, latency: latency}, nil
	}
}

func (c *slowConn) Write(data []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delayed, previous, done := slices.Clone(data), c.last, make(chan struct{})
	c.last = done
	time.AfterFunc(c.latency, func() {
		defer close(done)
		if previous != nil {
			<-previous
		}
		_, _ = c.Conn.Write(delayed) // the reader notices a closed connection
	})
	return len(data), nil
}
