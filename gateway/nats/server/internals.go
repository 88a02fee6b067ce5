package server

import (
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe/troupe/actors/network/bus/private"
)

// internals reads private fields of a NATS server's client. The server's own list of connections would not do: it lacks those that have
// closed, and pings clients, which a throttled one can't respond to in time.
type internals struct {
	client  server.ClientAuthentication
	mu      *sync.RWMutex
	options *server.ClientOpts
}

func internalsOf(c server.ClientAuthentication) *internals {
	return &internals{c, private.Lock.Of(c), c.GetOpts()}
}

// totals count since a client has connected.
type totals struct{ inMessages, inBytes, outBytes int64 }

func (in *internals) totals() totals {
	in.mu.RLock()
	defer in.mu.RUnlock()
	c := in.client
	return totals{atomic.LoadInt64(private.InMessages.Of(c)), atomic.LoadInt64(private.InBytes.Of(c)), *private.OutBytes.Of(c)}
}

func (in *internals) names() (name, library, version string) {
	in.mu.RLock()
	defer in.mu.RUnlock()
	return in.options.Name, in.options.Lang, in.options.Version
}

func (in *internals) countSubscriptions() int {
	in.mu.RLock()
	defer in.mu.RUnlock()
	return private.Subscriptions.Of(in.client).Len()
}

// subjects calls f for at most limit subscriptions.
func (in *internals) subjects(limit int, f func(subject []byte)) {
	in.mu.RLock()
	defer in.mu.RUnlock()
	for all := private.Subscriptions.Of(in.client).MapRange(); limit > 0 && all.Next(); limit-- {
		f(*private.Subject.Of(all.Value().Interface()))
	}
}
