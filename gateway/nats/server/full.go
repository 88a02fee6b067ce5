package server

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/actors/network/descriptors"
)

// connectionLimit is how many clients can be connected: the lower one of what was configured, and what the file descriptors allow.
type connectionLimit struct {
	configured  int
	descriptors *descriptors.Share
}

// clientLimit returns the limit for an option Connections. It leaves room for what the servers add to it.
func clientLimit(option int) int { return min(cmp.Or(option, maxClients), math.MaxInt32) }

var errFull = errors.New("no room for another client")

// check returns an errFull that names the limit, unless a client fits beside n others.
func (l connectionLimit) check(n int) error {
	if n >= l.configured {
		return fmt.Errorf("%w: the node has the %d NATS connections that --nats-connections allows", errFull, l.configured)
	}
	if err := l.descriptors.Check(n); err != nil {
		return fmt.Errorf("%w: %w", errFull, err)
	}
	return nil
}

// take counts a connection until release is called, or returns the limit that it would exceed.
func (l connectionLimit) take() (release func(), _ error) {
	if err := l.check(l.descriptors.Used()); err != nil {
		return nil, err
	}
	return l.descriptors.Take()
}

// logFull logs the limit at which a client was rejected. The client gets only the server's usual text, as its library compares that
// to decide whether to try again.
func logFull(limited *loglimit.Limiter, client net.Addr, err error) {
	limited.Warn("rejecting a NATS client: too many are connected", loglimit.Host(client.String()), "").
		Err(err).Stringer("address", client).Send()
}

// rejectionTimeout is how long a rejected client has to read why.
const rejectionTimeout = time.Second

// rejected has an element for each rejected connection that is still open.
type rejected chan struct{}

// close sends a last message. If there is room, it waits for the client to close, whose CONNECT would otherwise fail before it reads that.
func (r rejected) close(conn *net.TCPConn, message string) {
	_, _ = io.WriteString(conn, message) // it fits into the empty buffer, and fails only if the client has gone
	select {
	case r <- struct{}{}:
		go func() {
			_ = conn.CloseWrite()
			_ = conn.SetReadDeadline(clock.System().Now().Add(rejectionTimeout))
			_, _ = io.CopyN(io.Discard, conn, maxAnonymousBytes)
			_ = conn.Close()
			<-r
		}()
	default:
		_ = conn.Close()
	}
}

// rejection returns what a full NATS server sends to a client by TCP.
func rejection(offersTLS bool) string {
	return fmt.Sprintf("INFO {\"version\":%q,\"proto\":%d,\"headers\":true,\"max_payload\":%d,\"tls_available\":%t}\r\n-ERR '%v'\r\n",
		server.VERSION, server.PROTO, bus.MaxPayload, offersTLS, server.ErrTooManyConnections)
}
