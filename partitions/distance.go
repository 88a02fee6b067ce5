package partitions

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
)

// electionTrips is how many round trips an election or a leadership transfer takes until all replicas know the new leader, rounded up.
const electionTrips = 3

// electionTravel returns what the distance adds to the duration of an election. It is 0 among near nodes.
func electionTravel(roundTrip time.Duration) time.Duration {
	if !replica.IsDistant(roundTrip) {
		return 0
	}
	return electionTrips * roundTrip
}

// roundTrip returns Transport.RoundTrip, or 0 without a transport.
func (h *Host) roundTrip(node msg.NodeID) time.Duration {
	if h.o.Transport == nil {
		return 0
	}
	return h.o.Transport.RoundTrip(node)
}
