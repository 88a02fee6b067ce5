package peerlink

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// Session is what leases need to know of one life of a link. It is safe for concurrent use, and takes no locks.
type Session struct {
	id          uint64
	echo, ended atomic.Pointer[time.Time]
}

// NewSession returns a session between the processes with these incarnations. The handshake's number alone would not identify it,
// since each process begins with 1.
func NewSession(dialer, acceptor string, number uint64) *Session {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %d", dialer, acceptor, number))
	return &Session{id: binary.BigEndian.Uint64(sum[:])}
}

// ID is the same at both ends, and differs from that of any other session.
func (s *Session) ID() uint64 { return s.id }

// Echo returns when the latest answered ping was sent. It is zero before the first pong, and after the end.
func (s *Session) Echo() time.Time {
	if echo := s.echo.Load(); echo != nil && s.ended.Load() == nil {
		return *echo
	}
	return time.Time{}
}

// Ended returns when the session ended here, or zero. No ping that was sent later gets a response. It is set before Down is called.
func (s *Session) Ended() time.Time {
	if ended := s.ended.Load(); ended != nil {
		return *ended
	}
	return time.Time{}
}

// SetEcho sets Echo. Only the link calls it.
func (s *Session) SetEcho(sent time.Time) { s.echo.Store(&sent) }

// End sets Ended. Only the link calls it.
func (s *Session) End(now time.Time) { s.ended.CompareAndSwap(nil, &now) }

// Session returns the session of the link to a node, or nil while there is none.
func (l *Links) Session(node msg.NodeID) *Session {
	if p := l.find(node); p != nil {
		if s := p.live.Load(); s != nil {
			return s.state
		}
	}
	return nil
}

func (s *session) newState() *Session {
	if s.dialed {
		return NewSession(s.o.Self.Incarnation, s.peer.Incarnation, s.number)
	}
	return NewSession(s.peer.Incarnation, s.o.Self.Incarnation, s.number)
}
