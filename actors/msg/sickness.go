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
)

// Causes returns the names of the reasons, as metrics and the HTTP API have them.
func (s Sickness) Causes() (names []string) {
	for i, name := range []string{"wrong_clock", "full_disk", "slow_disk"} {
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
