package peerlink

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// phase is the state of the link to a peer. Only one attempt to establish it is under way at a time, whichever side
// began it.
type phase uint8

const (
	// idle means that no attempt is under way.
	idle phase = iota
	// dialing means that this node is connecting and has not sent a hello yet.
	dialing
	// greeted means that this node has sent a hello, so the other side may already consider the link established.
	greeted
	// halfOpen means that the other node has dialed the urgent lane and the bulk lane is still missing.
	halfOpen
	// established means that both lanes are connected, or that the link is being closed.
	established
)

// peer holds the state of the link to one node. One goroutine runs maintain.
type peer struct {
	links *Links
	node  msg.NodeID
	// live is the session for sending, nil while there is no link.
	live atomic.Pointer[session]
	// sent is PeerStatus.Sent.
	sent atomic.Uint64
	// accepted passes the sessions that the other side has dialed to the goroutine maintain. wake wakes that goroutine
	// when the state has changed.
	accepted chan *session
	wake     chan struct{}

	mu sync.Mutex
	// wanted is set by Connect, with the address in at. A peer that is not wanted is not dialed, and is removed once
	// its link is down.
	wanted bool
	at     msg.Endpoint
	// callers counts the goroutines that are using the peer, which is not removed until they are done. closing forbids
	// new attempts.
	callers int
	closing bool
	phase   phase
	// session is the current session in the phases halfOpen and established.
	session *session
	// cancelDial cancels the attempt in the phases dialing and greeted. attempt is its number. greetedAt is when the
	// phase greeted began.
	cancelDial func()
	attempt    uint64
	greetedAt  time.Time
	// lastSession is the number of the last session that the remote process incarnation has dialed. Older numbers are
	// delayed attempts.
	incarnation string
	lastSession uint64
	// since is when the link last came up or went down. lost counts how often it went down.
	since time.Time
	lost  uint64

	// callbackMu is held while Up or Gone is called. latest is the last session for which Up was called.
	callbackMu sync.Mutex
	latest     *session
}

var (
	errReplaced = errors.New("the node was started again")
	errHalfOpen = errors.New("the other side has not dialed the bulk lane")
)

// temporaryRefusal is a temporary reason for a refusal, which does not need an operator's attention.
type temporaryRefusal string

func (e temporaryRefusal) Error() string { return string(e) }

// crossedHelloTimeout is how long after its own hello the lower node refuses the other's. If there is no answer by
// then, there will probably be none.
const crossedHelloTimeout = 250 * time.Millisecond

// acceptUrgent starts a session that the other side dials, or returns the reason for a refusal. If two hellos cross,
// the lower node refuses the other's and the higher node gives up its own attempt. So the lower node's attempt wins,
// and there is never a second link.
func (p *peer) acceptUrgent(g *greeting, s *session) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.closing:
		return temporaryRefusal("the node is stopping")
	case g.Incarnation == p.incarnation && g.Session <= p.lastSession:
		return temporaryRefusal("this attempt comes late: a newer one is known")
	case p.phase == established:
		return p.refuseDuplicate(g)
	case p.phase == greeted && p.links.o.Self.Node < p.node && p.links.o.Clock.Now().Sub(p.greetedAt) < crossedHelloTimeout:
		return temporaryRefusal("this node is dialing, too")
	}
	p.cancelAttempt()
	p.incarnation, p.lastSession = g.Incarnation, g.Session
	p.phase, p.session = halfOpen, s
	s.setTimer(handshakeTimeout, func() { p.expireHalfOpen(s) })
	return nil
}

// refuseDuplicate decides about a hello from a node that already has a link to this one. It always returns a refusal.
func (p *peer) refuseDuplicate(g *greeting) error {
	old := p.session.peer
	switch {
	case old.Directory != g.Directory:
		return errors.New("there is a link to a node with this id, which has another data directory: was the same node id started twice?")
	case old.Incarnation != g.Incarnation:
		// A data directory can be open only once, so the process at the other end of the old link has ended.
		p.session.fail(errReplaced)
		return temporaryRefusal("the link to the process before is being taken down")
	}
	return temporaryRefusal("there is a link already")
}

// cancelAttempt cancels the current attempt. The caller holds mu.
func (p *peer) cancelAttempt() {
	if p.cancelDial != nil {
		p.cancelDial()
		p.cancelDial = nil
	}
	if p.phase == halfOpen {
		p.session.fail(errHalfOpen)
	}
	p.phase, p.session = idle, nil
}

// acceptBulk adds the bulk lane to a session that the other side dials.
func (p *peer) acceptBulk(g *greeting, c connection) (*session, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.session
	if p.phase != halfOpen || s.number != g.Session || s.peer.Incarnation != g.Incarnation {
		return nil, temporaryRefusal("no urgent lane waits for this bulk lane")
	}
	s.attach(Bulk, c)
	p.phase = established
	return s, nil
}

// expireHalfOpen cancels a session whose bulk lane was not dialed in time.
func (p *peer) expireHalfOpen(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase == halfOpen && p.session == s {
		p.cancelAttempt()
		p.signal()
	}
}

func (p *peer) signal() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// maintain maintains the link until the peer is no longer needed.
func (p *peer) maintain() {
	b := p.newBackoff()
	for {
		s := p.nextSession(b)
		switch {
		case s != nil:
			p.runSession(s)
			b = p.newBackoff()
		case p.links.forget(p):
			return
		}
	}
}

// nextSession waits until there is a session, dialed by either side. It returns nil when the peer may be removed.
func (p *peer) nextSession(b *backoff) *session {
	for {
		if p.isRemovable() {
			return nil
		}
		due, stop := p.links.after(b.wait())
		select {
		case s := <-p.accepted:
			stop()
			return s
		case <-p.links.ctx.Done():
			stop()
			return nil
		case <-p.wake:
			stop()
		case <-due:
			if s := p.dial(); s != nil {
				return s
			}
			b.grow()
		}
	}
}

func (p *peer) isRemovable() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.closing || !p.wanted && p.phase == idle && p.callers == 0
}

// release must be called by every caller of Links.peer when it is done with the peer.
func (p *peer) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.callers--; p.callers == 0 && !p.wanted {
		p.signal()
	}
}

// runSession runs one session, from Up to Down and until its readers and writers have ended.
func (p *peer) runSession(s *session) {
	if !s.failed() {
		p.sessionUp(s)
		if s.watchAt != "" {
			p.links.running.Go(func() { p.maintainWatch(s) })
		}
		if started := p.links.o.Started; started != nil {
			started(p.node)
		}
		<-s.done
		p.sessionDown(s)
		close(s.downReported)
		s.running.Wait()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.phase, p.session = idle, nil
}

func (p *peer) sessionUp(s *session) {
	o := &p.links.o
	p.recordChange(false)
	s.state = s.newState()
	p.live.Store(s)
	o.Log.Debug().Int32("peer", p.node).Str("incarnation", s.peer.Incarnation).Msg("link up")
	p.callbackMu.Lock()
	p.latest = s
	if o.Up != nil {
		o.Up(s.peer)
	}
	p.callbackMu.Unlock()
	s.start()
}

func (p *peer) sessionDown(s *session) {
	o := &p.links.o
	s.state.End(o.Clock.Now())
	p.live.Store(nil)
	p.recordChange(true)
	if p.links.ctx.Err() != nil {
		return
	}
	why := s.err
	if s.silent() {
		why = fmt.Errorf("%w: %w", ErrSilent, why)
	}
	o.Log.Debug().Int32("peer", p.node).AnErr("why", why).Msg("link down")
	if o.Down != nil {
		o.Down(p.node, why)
	}
}

func (p *peer) recordChange(lost bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.since = p.links.o.Clock.Now()
	if lost {
		p.lost++
	}
}

// setAddress makes maintain dial the peer at the given address.
func (p *peer) setAddress(at msg.Endpoint) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wanted, p.at = true, at
	p.signal()
}

// disconnect closes the link or cancels the current attempt. closing means that there will be no other.
func (p *peer) disconnect(why error, closing bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wanted, p.closing = false, p.closing || closing
	if p.phase == established {
		p.session.fail(why)
	} else {
		p.cancelAttempt()
	}
	p.signal()
}

func (p *peer) status() PeerStatus {
	p.mu.Lock()
	st := PeerStatus{Node: p.node, Since: p.since, Lost: p.lost, Sent: p.sent.Load()}
	p.mu.Unlock()
	if s := p.live.Load(); s != nil {
		st.Up, st.Watched, st.Secured = true, s.watched.Load(), s.secured()
		_, st.RoundTrip = s.keepalive.latest()
		for l, lane := range s.lanes {
			st.Queued[l] = lane.queue.queuedBytes()
		}
	}
	return st
}
