package client

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
)

// All requests and responses of a client share one connection, so on a slow link each waits behind the others. This file keeps that from
// counting as a failure.

const (
	// A connection is dead after maxSilentChecks checks without progress. They are counted, so that a paused process does not blame it.
	linkCheckInterval, maxSilentChecks = time.Second, 5
	// blockedWrite is the time from which a write has waited for the peer. A faster one may only have filled the socket's buffer.
	blockedWrite = 10 * time.Millisecond
	// maxRoundTrip limits the wait for a ping on a connection that makes progress.
	maxRoundTrip = 10 * time.Minute
)

// watchedConn closes itself when it makes no progress. The NATS client would do that when a pong is late.
type watchedConn struct {
	net.Conn
	progressed, stale, closed atomic.Bool
	stop                      context.CancelFunc
}

// watchConn returns a connection that is also closed when ctx ends.
func watchConn(ctx context.Context, conn net.Conn) net.Conn {
	c := &watchedConn{Conn: conn}
	ctx, c.stop = context.WithCancel(ctx)
	go c.watch(ctx)
	return c
}

func (c *watchedConn) watch(ctx context.Context) {
	defer c.Close()
	checks := time.NewTicker(linkCheckInterval)
	defer checks.Stop()
	for silent := 0; silent < maxSilentChecks; {
		select {
		case <-ctx.Done():
			return
		case <-checks.C:
		}
		silent++
		if c.progressed.Swap(false) {
			silent = 0
		}
	}
	c.stale.Store(true)
}

func (c *watchedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.progressed.Store(true)
	}
	if err != nil && c.stale.Load() {
		err = nats.ErrStaleConnection
	}
	return n, err
}

func (c *watchedConn) Write(p []byte) (int, error) {
	return writeInPortions(c.Conn, p, func(took time.Duration) {
		if took >= blockedWrite {
			c.progressed.Store(true)
		}
	})
}

func (c *watchedConn) Close() error {
	if c.closed.Swap(true) {
		return nil
	}
	c.stop()
	return c.Conn.Close()
}

// awaitLoss returns when the response to a request counts as lost, or ctx ends. The node may hold the request for the time wait,
// which has passed here, and gets grace beyond that.
//
// A ping does not overtake. So after its round trip the request has reached the node, and after another one all has arrived that the node
// has sent meanwhile.
func (b *natsBackend) awaitLoss(ctx context.Context, wait, grace time.Duration) {
	ctx, end := b.whileConnected(ctx)
	defer end()
	ctx, cancel := context.WithTimeout(ctx, maxRoundTrip)
	defer cancel()
	began := time.Now()
	if ctx.Err() != nil || b.nc.FlushWithContext(ctx) != nil {
		return
	}
	if sleepRealTime(ctx, grace+min(wait, time.Since(began))) { // a request that was delayed has begun its wait late
		_ = b.nc.FlushWithContext(ctx) // after an error, the response is lost as well
	}
}

// withResponseTimeout returns a context that ends after wait and grace, plus the time that request and response are queued on the
// connection. wait is as for awaitLoss. See linkError for errors.
func (b *natsBackend) withResponseTimeout(ctx context.Context, wait, grace time.Duration) (context.Context, context.CancelFunc) {
	limited, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(wait+grace/2, func() {
		b.awaitLoss(limited, wait, grace/2)
		cancel(context.DeadlineExceeded)
	})
	return limited, func() { timer.Stop(); cancel(nil) }
}

var (
	// errNotConnected means that a request was not sent. After errConnectionLost, it may have been.
	errNotConnected   = errors.New("there is no connection to the cluster")
	errConnectionLost = errors.New("the connection to the cluster is lost")
)

// linkError corrects the error of a call of the NATS client. Without a connection, that reports a full buffer, as it has none here. And
// contexts of withResponseTimeout and whileConnected look cancelled when they end.
func linkError(ctx context.Context, err error) error {
	if errors.Is(err, nats.ErrReconnectBufExceeded) {
		return errNotConnected
	}
	if errors.Is(err, context.Canceled) {
		if cause := context.Cause(ctx); errors.Is(cause, context.DeadlineExceeded) || errors.Is(cause, errConnectionLost) {
			return cause
		}
	}
	return err
}

const (
	// A node disconnects a client for which more than maxFetchWindow is queued.
	minFetchWindow, firstFetchWindow, maxFetchWindow = 192 << 10, 4 << 20, 12 << 20
	// fetchesPerWindow is how many of the largest responses fit into the window.
	fetchesPerWindow = 3
	// usualBatchBytes is what a response may have however little was requested, as it has at least one batch.
	usualBatchBytes = 1 << 20
	// The window grows with a response within fastFetch, and is halved by one after slowFetch.
	fastFetch, slowFetch = 500 * time.Millisecond, time.Second
)

// fetchWindow keeps the records that are on their way to a client at what its link carries in about a second, since commits and signs of
// life wait behind them.
type fetchWindow struct{ budget }

// limit returns how many of the wanted bytes to request.
func (w *fetchWindow) limit(wanted int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return min(wanted, w.maxBytes/fetchesPerWindow)
}

// observe adapts the window to a response. The node may have spent wait of the time that it took on waiting for records.
func (w *fetchWindow) observe(bytes int, took, wait time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case took < fastFetch:
		w.maxBytes = min(w.maxBytes+bytes, maxFetchWindow)
		w.admitWaiters()
	case took > wait+slowFetch && bytes > 0:
		w.maxBytes = max(w.maxBytes/2, minFetchWindow)
	}
}
