package peerlink

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/unverified"
)

const (
	// maxHandshakes is the maximum number of accepted connections that have not sent a valid greeting yet, and of those whose
	// handshake or request is not finished.
	maxHandshakes = 256
	// askTimeout is the deadline of an Ask, from the connection to the reply.
	askTimeout = 30 * time.Second
)

// Serve accepts connections until Close is called or the listener fails.
func (l *Links) Serve(on net.Listener) error {
	defer context.AfterFunc(l.ctx, func() { _ = on.Close() })()
	for {
		raw, err := on.Accept()
		switch {
		case l.ctx.Err() != nil:
			if err == nil {
				_ = raw.Close()
			}
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("taking links at %s: %w", on.Addr(), err)
		case err != nil:
			// The process is probably out of file descriptors, which will be freed.
			l.limited.Line(zerolog.ErrorLevel, "a connection of a peer could not be taken", "", err.Error()).Err(err).Send()
			clock.Sleep(l.ctx, l.o.Clock, 100*time.Millisecond)
			continue
		}
		l.accept(raw)
	}
}

// accept starts the handshake of a connection.
func (l *Links) accept(raw net.Conn) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.ctx.Err() != nil {
		_ = raw.Close()
		return
	}
	silent := l.unverified.Add(unverified.AddressOf(raw), func() { _ = raw.Close() })
	l.running.Go(func() {
		defer l.unverified.Remove(silent)
		l.handleConnection(raw, silent)
	})
}

// handleConnection reads the first message of a connection and handles it according to its kind.
func (l *Links) handleConnection(raw net.Conn, silent *unverified.Connection) {
	ctx, cancel := context.WithTimeout(l.ctx, handshakeTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	g := greeting{Identity: Identity{Node: msg.NoNode}}
	var kind noteKind
	c, first, err := l.o.Security.accept(ctx, raw)
	if err == nil {
		kind, g, err = readGreeting(first, hello, ask, tunnel, watch)
	}
	if !stop() {
		return
	}
	if err != nil {
		l.refuse(c, g, err)
		return
	}
	l.unverified.Remove(silent)
	select {
	case l.handshakes <- struct{}{}:
		defer func() { <-l.handshakes }()
	default:
		_ = raw.Close()
		return
	}
	switch kind {
	case ask:
		l.answerAsk(c, g)
	case tunnel:
		l.serveTunnel(c, g)
	case watch:
		l.acceptWatch(c, g)
	default:
		l.acceptLane(c, g)
	}
}

// acceptLane completes the handshake of a lane.
func (l *Links) acceptLane(c connection, g greeting) {
	p, err := l.checkHello(&g)
	if err != nil {
		l.refuse(c, g, err)
		return
	}
	defer p.release()
	var s *session
	if g.Lane == Urgent {
		fresh := newSession(l, g.Identity, g.Session)
		fresh.attach(Urgent, c)
		err = p.acceptUrgent(&g, fresh)
	} else {
		s, err = p.acceptBulk(&g, c)
	}
	if err != nil {
		l.refuse(c, g, err)
		return
	}
	_ = c.raw.SetWriteDeadline(l.o.Clock.Now().Add(handshakeTimeout))
	hi := greeting{Identity: l.self(), To: g.Node, Lane: g.Lane, Session: g.Session}
	if canSign() {
		hi.Path = pathOf(c.raw, false)
	}
	_, err = c.Write(appendGreeting(nil, welcome, hi))
	_ = c.raw.SetWriteDeadline(time.Time{})
	if s == nil {
		return // if the welcome was not delivered, the other side will not dial the bulk lane
	}
	if err != nil {
		s.fail(fmt.Errorf("welcoming it: %w", err))
	}
	p.accepted <- s
}

// checkHello verifies that a hello is meant for this node and its cluster, and returns the peer. The caller must
// release it.
func (l *Links) checkHello(g *greeting) (*peer, error) {
	self := l.self()
	switch {
	case g.Node == self.Node && g.Incarnation == self.Incarnation:
		return nil, errors.New("this node was dialed by itself: a peer's address leads back here")
	case g.Node == self.Node:
		return nil, fmt.Errorf("this is node %d, too: the same node id was started twice", self.Node)
	case g.To != self.Node:
		return nil, fmt.Errorf("this is node %d, not %d", self.Node, g.To)
	case self.Cluster == "":
		return nil, temporaryRefusal("this node does not belong to a cluster yet")
	case g.Cluster != self.Cluster:
		return nil, fmt.Errorf("this node belongs to cluster %q, not to %q", self.Cluster, g.Cluster)
	}
	if err := l.admit(g.Identity); err != nil {
		return nil, err
	}
	return l.peer(g.Node)
}

func (l *Links) admit(id Identity) error {
	if l.o.Admit == nil {
		return nil
	}
	return l.o.Admit(id)
}

// refuse sends the reason for a refusal, and closes the connection.
func (l *Links) refuse(c connection, g greeting, why error) {
	defer func() { _ = c.raw.Close() }()
	var refused *refusedError
	if errors.As(why, &refused) {
		l.logRefusal("a peer rejects the certificate of this node", c, g, why)
		return
	}
	defer context.AfterFunc(l.ctx, func() { _ = c.raw.Close() })()
	var soon temporaryRefusal
	no := greeting{Identity: l.self(), To: g.Node, Lane: g.Lane, Session: g.Session, Refused: why.Error(), Soon: errors.As(why, &soon)}
	_ = c.raw.SetWriteDeadline(l.o.Clock.Now().Add(handshakeTimeout))
	if _, err := c.Write(appendGreeting(nil, refusal, no)); err == nil {
		l.linger(c)
	}
	// A connection that is closed without a byte is a health check or a port scan, and is not logged.
	if !no.Soon && !errors.Is(why, io.EOF) && !errors.Is(why, errProbe) {
		l.logRefusal("a peer is rejected", c, g, why)
	}
}

// logRefusal logs a refusal. Nodes that share a host are told apart by their ids.
func (l *Links) logRefusal(text string, c connection, g greeting, why error) {
	remote := loglimit.Host(c.raw.RemoteAddr().String())
	if g.Node != msg.NoNode {
		remote = fmt.Sprintf("node %d at %s", g.Node, remote)
	}
	l.limited.Warn(text, remote, why.Error()).Int32("peer", g.Node).Stringer("from", c.raw.RemoteAddr()).AnErr("why", why).Send()
}

// maxLingerBytes is the maximum number of bytes read from a refused node.
const maxLingerBytes = 1 << 20

// linger reads until the other side closes the connection. If this side closed it with unread data, TCP would send a
// reset, and the other side could lose the refusal.
func (l *Links) linger(c connection) {
	_ = c.raw.SetReadDeadline(l.o.Clock.Now().Add(handshakeTimeout))
	_, _ = io.CopyN(io.Discard, c.raw, maxLingerBytes)
}
