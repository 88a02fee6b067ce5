package peerlink

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// When a link breaks, the remote process may have ended, or it may still run behind a network that has dropped its
// connections. The groups that it led need to know which: a running leader may answer clients until its lease ends. The
// error of an ordinary socket does not tell. A firewall can refuse or reset connections in the name of the other
// machine, and a proxy can accept and close them. A peer with maxHandshakes handshakes under way closes connections,
// too.
//
// So each link has a third connection, the watch, which carries no frames. Its segments are signed with a key of its
// own (TCP MD5 signatures, RFC 2385), and the kernels at both ends drop all others. So only the other machine's kernel
// can end it:
//
//	end of stream     the process has ended, or has called Links.Close
//	anything else     unknown: for example, an administrator can reset connections (ss -K)
//
// This relies on two properties of the other machine. Its kernel closes a process's sockets only when none of the
// process's threads will run again; Linux does so for every kind of exit, SIGKILL included. And its process calls
// Links.Close only when it no longer answers any client. The network is not trusted, except that nobody reads the key
// from it to forge an end of stream. Where that could happen, use TLS.
//
// There is no watch if a proxy or address translation lies between the nodes, as the signatures cover the addresses, if
// a kernel does not support the signatures, or if the other node's version has no watches. Then Gone is never called,
// and the groups wait until the leases end.

// ErrSilent is wrapped by the error passed to Down if nothing had arrived from the other side for DeadAfter. So this
// node has not answered a request of the other side within that time either.
var ErrSilent = errors.New("the other side is silent")

var (
	errEnded  = errors.New("the process on the other side has ended")
	errNoLink = temporaryRefusal("there is no link to watch")
)

// A watch that could not be established, or was lost, is dialed again after minWatchPause. The pause doubles with each
// attempt, up to maxWatchPause.
const (
	minWatchPause = time.Second
	maxWatchPause = 10 * time.Minute
)

// pathOf returns a connection's two addresses, the dialing side's first. Both sides get the same result if nothing
// between them translates addresses.
func pathOf(c net.Conn, dialed bool) string {
	from, to := c.RemoteAddr(), c.LocalAddr()
	if dialed {
		from, to = to, from
	}
	return fmt.Sprint(from, " ", to)
}

// maintainWatch maintains a watch for a session that this node has dialed, until the session has ended.
func (p *peer) maintainWatch(s *session) {
	for pause := minWatchPause; !s.failed(); pause = min(2*pause, maxWatchPause) {
		watch, err := p.openWatch(s)
		if err == nil {
			p.awaitWatchEnd(s, watch)
		} else {
			p.links.o.Log.Debug().Int32("peer", p.node).AnErr("why", err).Msg("a link has no watch yet")
		}
		due, stop := p.links.after(pause)
		select {
		case <-due:
		case <-s.done:
		}
		stop()
	}
}

// openWatch dials a watch once.
func (p *peer) openWatch(s *session) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(p.links.ctx, handshakeTimeout)
	defer cancel()
	c, err := p.links.connect(ctx, s.watchAt)
	if err != nil {
		return nil, err
	}
	key := rand.Text()
	return p.links.signWatch(c, key, func() error {
		hi := greeting{Identity: p.links.self(), To: p.node, Session: s.number, Key: key}
		if _, err := c.Write(appendGreeting(nil, watch, hi)); err != nil {
			return err
		}
		_, _, err := readGreeting(c, welcome)
		return err
	})
}

// acceptWatch accepts a connection as the watch of a session that the other side has dialed.
func (l *Links) acceptWatch(c connection, g greeting) {
	p, err := l.checkHello(&g)
	if err != nil {
		l.refuse(c, g, err)
		return
	}
	defer p.release()
	s := p.sessionOf(&g)
	if s == nil {
		l.refuse(c, g, errNoLink)
		return
	}
	watch, err := l.signWatch(c, g.Key, func() error {
		_, err := c.Write(appendGreeting(nil, welcome, greeting{Identity: l.self(), To: g.Node, Session: g.Session}))
		return err
	})
	if err != nil {
		l.o.Log.Debug().Int32("peer", p.node).AnErr("why", err).Msg("a watch was not made")
		return
	}
	l.running.Go(func() { p.awaitWatchEnd(s, watch) })
}

// signWatch completes the handshake of a watch: it calls greet, enables signing, and checks that a signed byte arrives
// in each direction. Bytes sent before the other side has the key are dropped there and retransmitted by TCP. On an
// error the connection is reset, as an end of stream would mean that this process has ended.
func (l *Links) signWatch(c connection, key string, greet func() error) (watch net.Conn, err error) {
	defer context.AfterFunc(l.ctx, func() { _ = c.raw.Close() })()
	defer func() {
		if err != nil {
			reset(c.raw)
		}
	}()
	if err := c.raw.SetDeadline(l.o.Clock.Now().Add(handshakeTimeout)); err != nil {
		return nil, err
	}
	if err := greet(); err != nil {
		return nil, err
	}
	if err := sign(c.raw, key); err != nil {
		return nil, err
	}
	if _, err := c.Write([]byte{0}); err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(c, make([]byte, 1)); err != nil {
		return nil, err
	}
	return c.raw, c.raw.SetDeadline(time.Time{})
}

// sessionOf returns the session that a watch is for, or nil if it is not established.
func (p *peer) sessionOf(g *greeting) *session {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.session; p.phase == established && s.number == g.Session && s.peer.Incarnation == g.Incarnation {
		return s
	}
	return nil
}

// awaitWatchEnd waits until a watch ends. After its session has ended, it waits for another DeadAfter: if the process
// ends, link and watch break at the same time, in any order.
func (p *peer) awaitWatchEnd(s *session, watch net.Conn) {
	l := p.links
	s.watched.Store(true)
	defer s.watched.Store(false)
	defer context.AfterFunc(l.ctx, func() { _ = watch.Close() })()
	over := make(chan struct{})
	defer close(over)
	l.running.Go(func() {
		select {
		case <-s.done:
			_ = watch.SetReadDeadline(l.o.Clock.Now().Add(l.o.DeadAfter))
		case <-over:
		}
	})
	_, err := watch.Read(make([]byte, 1))
	if l.ctx.Err() != nil {
		return // the end of stream tells the other side that this process has ended
	}
	reset(watch)
	if errors.Is(err, io.EOF) {
		s.fail(errEnded)
		p.reportGone(s)
	}
}

// reportGone calls Gone after the session's Down, unless a newer session is up.
func (p *peer) reportGone(s *session) {
	select {
	case <-s.downReported:
	case <-p.links.ctx.Done():
		return
	}
	p.callbackMu.Lock()
	defer p.callbackMu.Unlock()
	if p.latest == s && p.links.o.Gone != nil {
		p.links.o.Gone(p.node)
	}
}

// reset closes a watch with a TCP reset instead of an end of stream, as this process goes on.
func reset(watch net.Conn) {
	if c, ok := watch.(interface{ SetLinger(sec int) error }); ok {
		_ = c.SetLinger(0)
	}
	_ = watch.Close()
}
