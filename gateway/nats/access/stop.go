package access

import (
	"sync/atomic"

	"github.com/troupe/troupe/gateway/nats/wire"
)

// HasClients has the contract of server.NodeServer.HasClients.
func (a *API) HasClients(done func(bool)) { a.server.HasClients(done) }

// StopReading has the contract of server.NodeServer.StopReading.
func (a *API) StopReading(done func()) { a.server.StopReading(done) }

// Disconnect has the contract of server.NodeServer.Disconnect.
func (a *API) Disconnect() { a.server.Disconnect() }

// Flush calls done when the messages that are on their way between clients and the node's own server have arrived, in both directions.
func (a *API) Flush(done func()) {
	a.flushAccounts(func() {
		a.fetches.rejectWaiting()
		a.relay.Flush(func() { a.flushAccounts(done) })
	})
}

func (a *API) flushAccounts(done func()) {
	var all []*wire.Conn
	a.mu.Lock()
	for _, acc := range a.accounts {
		if conn := acc.connection(); conn != nil {
			all = append(all, conn)
		}
	}
	a.mu.Unlock()
	flushAll(all, done)
}

// flushAll calls done when all connections are flushed.
func flushAll(all []*wire.Conn, done func()) {
	var left atomic.Int64
	left.Store(int64(len(all)) + 1)
	one := func() {
		if left.Add(-1) == 0 {
			done()
		}
	}
	for _, conn := range all {
		conn.Flush(one)
	}
	one()
}
