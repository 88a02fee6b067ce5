package leadership

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// Links is what a replica knows of its node's links to others. Without Echo a group does not quiesce.
type Links struct {
	// Echo is Transport.Echo.
	Echo func(node msg.NodeID) time.Time
	// RoundTrip is Transport.RoundTrip. Without it all nodes are near.
	RoundTrip func(node msg.NodeID) time.Duration
	// Farthest returns the longest round trip to any node of the cluster, as members may move there. Without it all nodes are near.
	Farthest func() time.Duration
	// Breaks returns how often the links to a node have broken. It counts a broken link before there is another one, and
	// before Core.PeerDown is called. Without it links never break.
	Breaks func(node msg.NodeID) uint64
	// Fortifies reports whether all nodes know fortification. Once true, it stays so. If it is nil, groups quiesce instead, and the
	// following may be nil, too.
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

func (l Links) breaks(node msg.NodeID) uint64 {
	if l.Breaks == nil {
		return 0
	}
	return l.Breaks(node)
}

// answered returns when the latest ping was sent that a node has answered. It is zero if the link has broken since there
// were that many breaks.
func (l Links) answered(node msg.NodeID, breaks uint64) time.Time {
	echo := l.Echo(node) // before the breaks: if it is that of a later link, they have changed
	if l.breaks(node) != breaks {
		return time.Time{}
	}
	return echo
}
