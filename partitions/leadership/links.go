package leadership

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// Links is what a replica knows of its node's links to others.
type Links struct {
	// Echo is Transport.Echo.
	Echo func(node msg.NodeID) time.Time
	// RoundTrip is Transport.RoundTrip. Without it all nodes are near.
	RoundTrip func(node msg.NodeID) time.Duration
	// Farthest returns the longest round trip to any node of the cluster, as members may move there. Without it all nodes are near.
	Farthest func() time.Duration
	// Fortifies reports whether all nodes know fortification. Once true, it stays so. Until then all groups tick. If it is nil,
	// the following may be nil, too.
	Fortifies func() bool
	// Session returns the session of the direct link to a node, or nil.
	Session func(node msg.NodeID) Session
	// Announce queues a Notice. It must not block, and may be called on any goroutine.
	Announce func(Notice)
}

// Session is one life of a link, as peerlink.Session describes it.
type Session interface {
	ID() uint64
	Echo() time.Time
	Ended() time.Time
}

func (l *Links) fortifies() bool { return l.Fortifies != nil && l.Fortifies() }

func (l *Links) session(node msg.NodeID) Session {
	if l.Session == nil {
		return nil
	}
	return l.Session(node)
}

// FarthestTrip returns Farthest, or 0.
func (l *Links) FarthestTrip() time.Duration {
	if l.Farthest == nil {
		return 0
	}
	return l.Farthest()
}
