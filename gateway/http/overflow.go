package http

import (
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/network/unverified"
)

// A node that has no file descriptors left for HTTP clients must still respond to probes, and tell the others why it rejects them. So it
// accepts a few more connections, each for one request. While these are open, further ones wait in the kernel's queue, where a burst
// can't displace a probe.

// overflowPatience is how long a new connection waits for a place in the overflow. Then the silent ones are closed.
const overflowPatience = 250 * time.Millisecond

// overflow has the connections beyond the limit.
type overflow struct {
	places chan struct{}
	// unverified are those that have not authenticated.
	unverified *unverified.Set
}

func newOverflow(size int) overflow {
	return overflow{make(chan struct{}, size), unverified.New(size, size)}
}

// enter takes a place until leave is called, which may happen more than once. If it gets none in time, it makes room, and returns nil.
func (o overflow) enter() (leave func()) {
	late := make(chan struct{})
	defer clock.System().AfterFunc(overflowPatience, func() { close(late) }).Stop()
	select {
	case o.places <- struct{}{}:
		return sync.OnceFunc(func() { <-o.places })
	case <-late:
	}
	for o.unverified.CloseOne() { // all are older than overflowPatience, since none has entered meanwhile
	}
	return nil
}

// isServedWhenFull reports whether a request is one with which operators watch and repair a node.
func isServedWhenFull(q *http.Request) bool {
	return isProbe(q) || q.URL.Path == "/metrics" || strings.HasPrefix(q.URL.Path, "/admin/")
}

// unlessFull rejects the other requests of the overflow.
func unlessFull(log zerolog.Logger, clk clock.Clock, answer http.Handler) http.Handler {
	limited := loglimit.New(log, clk)
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		c, ok := q.Context().Value(connKey{}).(*boundConn)
		if !ok || c.full == nil {
			answer.ServeHTTP(w, q)
			return
		}
		w.Header().Set("Connection", "close")
		if isServedWhenFull(q) {
			answer.ServeHTTP(w, q)
			return
		}
		limited.Warn("rejecting an HTTP client: too many are connected", loglimit.Host(q.RemoteAddr), "").
			Err(c.full).Str("client", q.RemoteAddr).Send()
		replyUnavailable(w, q, c.full.Error())
	})
}
