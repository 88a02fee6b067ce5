package leadership

import (
	"slices"
	"time"
)

// Voters are those of a raft configuration. Outgoing is empty unless that is joint.
type Voters struct{ Incoming, Outgoing []uint64 }

// Has reports whether a member votes.
func (v Voters) Has(id uint64) bool {
	return slices.Contains(v.Incoming, id) || slices.Contains(v.Outgoing, id)
}

// Quorums calls f with each set of voters that needs a majority: one, or two while the configuration is joint.
func (v Voters) Quorums(f func(voters []uint64)) {
	f(v.Incoming)
	if len(v.Outgoing) > 0 {
		f(v.Outgoing)
	}
}

// IsMajority reports whether the members that count are a majority of each set of voters.
func (v Voters) IsMajority(counts func(id uint64) bool) bool {
	enough := true
	v.Quorums(func(voters []uint64) {
		n := 0
		for _, id := range voters {
			if counts(id) {
				n++
			}
		}
		enough = enough && n > len(voters)/2
	})
	return enough
}

// QuorumTime returns the latest time since which a majority of each set of voters has been heard. at returns when a
// voter was heard. ok is false if there was never a majority.
func (v Voters) QuorumTime(at func(id uint64) time.Time) (heard time.Time, ok bool) {
	ok = true
	v.Quorums(func(voters []uint64) {
		times := make([]time.Time, 0, 8)
		for _, id := range voters {
			times = append(times, at(id))
		}
		slices.SortFunc(times, func(a, b time.Time) int { return b.Compare(a) })
		t := times[len(times)/2]
		if t.IsZero() {
			ok = false
		} else if heard.IsZero() || t.Before(heard) {
			heard = t
		}
	})
	return heard, ok
}
