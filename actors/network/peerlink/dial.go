package peerlink

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// handshakeTimeout is the deadline of a handshake, from the connection's start to its first frame.
const handshakeTimeout = 2 * time.Second

// dial makes one attempt to establish a link. It returns nil if that failed or if the other side's attempt won.
func (p *peer) dial() *session {
	ctx, cancel := context.WithTimeout(p.links.ctx, handshakeTimeout)
	defer cancel()
	at, attempt, ok := p.beginDial(cancel)
	if !ok {
		return nil
	}
	s, err := p.establish(ctx, at, attempt)
	if err == nil && p.endDial(attempt, s) {
		return s
	}
	if s != nil {
		s.fail(errOtherDialWon)
	}
	if p.endDial(attempt, nil) {
		p.logDialError(at, err)
	}
	return nil
}

// beginDial enters the phase dialing, unless another attempt is under way or the peer is not to be dialed.
func (p *peer) beginDial(cancel func()) (at msg.Endpoint, attempt uint64, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != idle || !p.wanted || p.closing || p.at.Port == 0 {
		return at, 0, false
	}
	p.attempt++
	p.phase, p.cancelDial = dialing, cancel
	return p.at, p.attempt, true
}

// startGreeting enters the phase greeted, in which the lower node refuses the other's hello. It returns false if the
// attempt was cancelled.
func (p *peer) startGreeting(attempt uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.attempt != attempt || p.phase != dialing {
		return false
	}
	p.phase, p.greetedAt = greeted, p.links.o.Clock.Now()
	return true
}

// endDial ends the attempt. s is the established session, nil after a failure. It returns false if the attempt was
// cancelled before.
func (p *peer) endDial(attempt uint64, s *session) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.attempt != attempt || p.phase != dialing && p.phase != greeted {
		return false
	}
	p.cancelDial = nil
	p.phase, p.session = idle, s
	if s != nil {
		p.phase = established
	}
	return true
}

var errOtherDialWon = errors.New("the other side was faster")

// establish dials the urgent and then the bulk lane. The session is not nil on an error if its first lane was
// connected.
func (p *peer) establish(ctx context.Context, at msg.Endpoint, attempt uint64) (*session, error) {
	number := p.links.sessions.Add(1)
	var s *session
	for lane := range Lane(lanes) {
		c, err := p.links.connect(ctx, address(at))
		if err != nil {
			return s, err
		}
		if lane == Urgent && !p.startGreeting(attempt) {
			_ = c.raw.Close()
			return s, errOtherDialWon
		}
		g, err := p.greet(ctx, c, lane, number)
		if err != nil {
			_ = c.raw.Close()
			return s, err
		}
		if s == nil {
			s = newSession(p.links, g.Identity, number)
			s.dialed = true
			if canSign() && g.Path == pathOf(c.raw, true) {
				s.watchAt = address(at)
			}
		} else if s.peer != g.Identity {
			_ = c.raw.Close()
			return s, errors.New("its two lanes lead to two processes")
		}
		s.attach(lane, c)
	}
	return s, nil
}

// greet sends a hello for a lane and checks the identity in the answer.
func (p *peer) greet(ctx context.Context, c connection, lane Lane, session uint64) (greeting, error) {
	defer context.AfterFunc(ctx, func() { _ = c.raw.Close() })()
	self := p.links.self()
	hi := greeting{Identity: self, To: p.node, Lane: lane, Session: session}
	if _, err := c.Write(appendGreeting(nil, hello, hi)); err != nil {
		return hi, err
	}
	_, g, err := readGreeting(c, welcome)
	switch {
	case err != nil:
		return g, err
	case g.Node != p.node:
		return g, fmt.Errorf("node %d responds there", g.Node)
	case g.Cluster != self.Cluster:
		return g, fmt.Errorf("it belongs to cluster %q, this node to %q", g.Cluster, self.Cluster)
	}
	return g, p.links.admit(g.Identity)
}

// logDialError logs why a link could not be established.
func (p *peer) logDialError(at msg.Endpoint, err error) {
	var refused *refusedError
	if errors.As(err, &refused) && refused.Soon || p.links.ctx.Err() != nil {
		p.links.o.Log.Debug().Int32("peer", p.node).AnErr("why", err).Msg("a link has to wait")
		return
	}
	p.links.limited.Warn("no link to a peer; it is tried again", address(at), err.Error()).
		Int32("peer", p.node).Str("at", address(at)).AnErr("why", err).Send()
}

// connect dials another node.
func (l *Links) connect(ctx context.Context, address string) (connection, error) {
	return l.o.Security.connect(ctx, l.o.Dial, address, l.o.Self.Node)
}
