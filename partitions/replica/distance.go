package replica

import "time"

const (
	// nearTrip is the round trip below which disks and processors limit a node, and not the distance to the others.
	nearTrip = 10 * time.Millisecond
	// maxWindowScale bounds the memory of what is in flight, and the work that starts at once.
	maxWindowScale = 8
)

// WindowScale returns by how much to multiply a limit on operations in flight that suits a local network, so that about as many
// complete in a second at this round trip. It is 1 for near nodes.
func WindowScale(roundTrip time.Duration) int { return min(1+int(roundTrip/nearTrip), maxWindowScale) }

// IsDistant reports whether a round trip is long enough to need larger windows.
func IsDistant(roundTrip time.Duration) bool { return WindowScale(roundTrip) > 1 }

// inflightMessages returns how many messages with entries a member may have unacknowledged. Raft fixes that when it starts. Their
// bytes are limited alike at any distance.
func (c *Core) inflightMessages() int {
	return maxInflight * WindowScale(c.FarthestTrip())
}
