package partitions

import (
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
)

// instantSession answers every ping at once until it ends, whatever a test does to frames. Unlike a peerlink.Session, it needs no timer.
type instantSession struct {
	id    uint64
	ended atomic.Pointer[time.Time]
}

func (s *instantSession) ID() uint64 { return s.id }

func (s *instantSession) Echo() time.Time {
	if s.ended.Load() != nil {
		return time.Time{}
	}
	return time.Now()
}

func (s *instantSession) Ended() time.Time {
	if at := s.ended.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

// clusterTransport is a node's Peers with the cluster's sessions.
type clusterTransport struct {
	*Peers
	node *clusterNode
}

func (t clusterTransport) Session(to msg.NodeID) leadership.Session { return t.node.sessionWith(to) }

func (h *clusterNode) sessionWith(to msg.NodeID) leadership.Session {
	if s, linked := h.sessions.Load(to); linked {
		return s.(*instantSession)
	}
	return nil
}

func (h *clusterNode) Echo(to msg.NodeID) time.Time {
	if s := h.sessionWith(to); s != nil {
		return s.Echo()
	}
	return time.Time{}
}

// connect links a node to all others.
func (c *cluster) connect(h *clusterNode) {
	for _, other := range c.nodes {
		if other == h {
			continue
		}
		c.lastSession++
		s := &instantSession{id: c.lastSession}
		h.sessions.Store(other.id, s)
		other.sessions.Store(h.id, s)
		h.host.PeerUp(other.id)
		other.host.PeerUp(h.id)
	}
}

// isolate breaks a node's links until it is started again. Both ends notice at once, and the others needn't wait for its lease.
func (c *cluster) isolate(id msg.NodeID) {
	h := c.nodes[id]
	for _, other := range c.nodes {
		s, linked := h.sessions.LoadAndDelete(other.id)
		if !linked {
			continue
		}
		other.sessions.Delete(id)
		s.(*instantSession).ended.Store(new(time.Now()))
		h.host.PeerDown(other.id)
		other.host.PeerDown(id)
		other.host.PeerGone(id)
	}
}
