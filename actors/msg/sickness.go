package msg

import "strings"

// Sickness is the set of reasons why a node that runs should not lead. It is 0 for a healthy node. The values are stored and sent.
type Sickness uint8

const (
	// WrongClock means that the node's time of day is far from that of the majority.
	WrongClock Sickness = 1 << iota
	// FullDisk means that a data directory has no space beyond its reserve.
	FullDisk
	// SlowDisk means that syncs of a data directory take seconds, or don't return.
	SlowDisk
	// BrokenNetwork means that the node's paths to most others are faulty, while theirs are sound.
	BrokenNetwork
	// NoObjectStore means that the node can't reach the object store, while another one can.
	NoObjectStore
)

// For returns the reasons that concern a partition with or without tiered storage.
func (s Sickness) For(tiered bool) Sickness {
	if tiered {
		return s
	}
	return s &^ NoObjectStore
}

// Causes returns the names of the reasons, as metrics and the HTTP API have them.
func (s Sickness) Causes() (names []string) {
	for i, name := range []string{"wrong_clock", "full_disk", "slow_disk", "broken_network", "no_object_store"} {
		if s&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// String lists the reasons for a person, as in "wrong clock, full disk".
func (s Sickness) String() string {
	return strings.ReplaceAll(strings.Join(s.Causes(), ", "), "_", " ")
}

// PathState is how well one node reaches another, over their link or a third node. The values are sent.
type PathState uint8

const (
	// PathUncertain means that nothing is known, or too little for one of the other states.
	PathUncertain PathState = iota
	// PathSound means that responses have come in time to renew leases.
	PathSound
	// PathFaulty means that the other node runs, but responses keep coming too late for leases, or the link keeps breaking.
	PathFaulty
	// PathDown means that nothing comes from the other node.
	PathDown
)
