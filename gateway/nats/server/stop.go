package server

import (
	"io"
	"math"
	"net"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe/troupe/actors/clock"
)

// A NATS server confirms a flush as soon as it has read it, and can't ask a client to stop sending. So a node that stops first ceases to
// read from its clients, then finishes what it has read, and then disconnects them. They get no confirmation for anything later.

const (
	// parseTimeout limits the wait for the server to handle what it has read. Only a login takes long.
	parseTimeout = time.Second
	// stopPollInterval is the interval at which that is checked.
	stopPollInterval = time.Millisecond
)

// stopping is how far the stop of a server has come.
type stopping struct {
	// readsEnded is set by stopReading, and disconnecting by disconnect.
	readsEnded, disconnecting atomic.Bool
	// disconnected is closed when the server has begun to close all connections.
	disconnected chan struct{}
	// halfClosed are the sockets of these connections, which timer closes.
	halfClosed []net.Conn
	timer      clock.Timer
}

// HasClients calls done with whether any client is connected.
func (s *NodeServer) HasClients(done func(bool)) { s.pace.hasClients(done) }

// StopReading makes the server ignore all that clients send from now on, and accept no new ones. Clients still receive messages. done is
// called when the server has passed on all that it has read. Disconnect must follow.
func (s *NodeServer) StopReading(done func()) { s.pace.stopReading(done) }

// Disconnect ends the connections of all clients after the messages that are queued for them. It does not wait for that; Close does.
func (s *NodeServer) Disconnect() { s.pace.disconnect(s.server) }

// HasClients has the contract of NodeServer.HasClients.
func (s *LoginServer) HasClients(done func(bool)) { s.pace.hasClients(done) }

// StopReading has the contract of NodeServer.StopReading.
func (s *LoginServer) StopReading(done func()) { s.pace.stopReading(done) }

// Disconnect has the contract of NodeServer.Disconnect.
func (s *LoginServer) Disconnect() { s.pace.disconnect(s.server) }

func (p *pace) hasClients(done func(bool)) { done(len(p.usages.sockets()) > 0) }

func (p *pace) stopReading(done func()) {
	p.stop.readsEnded.Store(true)
	parsed := func() bool {
		for _, u := range p.usages.all.Range {
			if u.(*usage).parsing.Load() {
				return false
			}
		}
		return true
	}
	clock.Until(p.clock, p.clock.Now().Add(parseTimeout), stopPollInterval, parsed, done)
}

// disconnect only half-closes the sockets. Closing one with unread data would reset the connection, which discards the last responses.
func (p *pace) disconnect(s *server.Server) {
	p.stop.halfClosed = p.usages.sockets()
	p.stop.timer = p.clock.AfterFunc(closeGrace, func() { closeAll(p.stop.halfClosed) })
	p.stop.disconnecting.Store(true)
	_ = disconnectClients(s) // otherwise the timer does it
	close(p.stop.disconnected)
}

// disconnectClients closes all connections but those of the node itself.
func disconnectClients(s *server.Server) error {
	all, err := s.Connz(&server.ConnzOptions{Limit: math.MaxInt32})
	if err != nil {
		return err
	}
	for _, c := range all.Conns {
		if c.Port != 0 {
			_ = s.DisconnectClientByID(c.Cid) // an error means that it has gone
		}
	}
	return nil
}

// discardInput takes the place of Read after stopReading. It returns when the client, or the timer of disconnect, has closed the socket.
func (c *pacedConn) discardInput() error {
	<-c.pace.stop.disconnected // until then TCP holds the client back, so that it keeps its messages for the next connection
	_, _ = io.Copy(io.Discard, c.TCPConn)
	return io.EOF // after another error, the server would drop what it has queued
}
