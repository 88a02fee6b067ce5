package server

import (
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/bus"
)

const (
	// checkInterval is the interval at which the server is checked for stalled publishers.
	checkInterval = 100 * time.Millisecond
	// maxSlowChecks is the number of consecutive checks for which a client may delay others.
	maxSlowChecks = 3
	// minRead is the number of bytes that a client must read between two checks to count as making progress.
	minRead = 1 << 20
)

// slowReaders disconnects clients that read too slowly. When three quarters of bus.MaxPending are queued for a client, the
// server delays every publisher to that client a little at each message. The publishers are this node's internal
// connections, so all other clients that they serve are delayed, too. The server itself closes such a client only after
// writeDeadline or when bus.MaxPending is reached, which is too late for the others.
type slowReaders struct {
	server *server.Server
	clock  clock.Clock
	log    zerolog.Logger
	stalls int64
	// slow holds the clients that delayed others at the last check, by connection id.
	slow    map[uint64]slowReader
	buffers buffers

	mu      sync.Mutex
	stopped bool
	timer   clock.Timer
}

type slowReader struct {
	read   int64
	checks int
}

// check runs one check and schedules the next.
func (r *slowReaders) check() {
	if stalls := r.server.NumStalledClients(); stalls != r.stalls || len(r.slow) > 0 {
		r.stalls = stalls
		r.disconnectSlow()
	}
	r.buffers.check(r.server, r.log)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.stopped {
		r.timer = r.clock.AfterFunc(clock.Period(r.clock, checkInterval), r.check)
	}
}

// stop ends the checks.
func (r *slowReaders) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped = true; r.timer != nil {
		r.timer.Stop()
	}
}

// disconnectSlow disconnects the clients that have delayed others for too many checks.
func (r *slowReaders) disconnectSlow() {
	now := map[uint64]slowReader{}
	all, err := r.server.Connz(&server.ConnzOptions{Sort: server.ByPending, Limit: 100})
	if err != nil {
		r.log.Warn().Err(err).Msg("the NATS server does not say which clients are behind")
		return
	}
	for _, c := range all.Conns {
		if c.Pending <= bus.MaxPending/4*3 {
			break
		}
		if c.Port == 0 {
			continue // an internal connection of this node: its publishers are meant to wait
		}
		b := slowReader{read: c.OutBytes - int64(c.Pending), checks: 1}
		if before, ok := r.slow[c.Cid]; ok && b.read-before.read < minRead {
			b.checks += before.checks
		}
		if b.checks <= maxSlowChecks {
			now[c.Cid] = b
			continue
		}
		r.log.Warn().Str("client", c.Name).Str("address", c.IP).Int("port", c.Port).Int("bytes", c.Pending).
			Msg("a NATS client does not read what it has requested, and delays others; it is disconnected")
		if err := r.server.DisconnectClientByID(c.Cid); err != nil {
			r.log.Debug().Err(err).Msg("it has gone by itself")
		}
	}
	r.slow = now
}
