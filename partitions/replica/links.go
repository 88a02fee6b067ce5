package replica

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
