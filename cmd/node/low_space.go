package node

import (
	"slices"
	"time"
)

const (
	lowSpaceInterval        = 500 * time.Millisecond
	lowSpaceWarningInterval = 10 * time.Minute
)

// watchSpace has uploaded files dropped from the disks that are nearly full, and their logs compacted, until the node stops.
func (n *Node) watchSpace(warnedAt time.Time) {
	n.o.Clock.AfterFunc(lowSpaceInterval, func() {
		if n.lifetime.running.Err() != nil {
			return
		}
		low, asked := n.directories.LowOnSpace(), 0
		if len(low) > 0 && n.stage() >= actorsStarted {
			asked = n.actors.host.FreeSpace(n.isPlacedIn(low))
			n.actors.host.CompactForSpace(n.isPlacedIn(low), n.isPlacedIn(n.directories.OutOfSpace()))
		}
		if now := n.o.Clock.Now(); asked > 0 && now.Sub(warnedAt) >= lowSpaceWarningInterval {
			warnedAt = now
			n.log.Warn().Strs("directories", low).
				Msg("a disk is nearly full, so tiered topics drop uploaded files early; set a shorter local retention for them")
		}
		n.watchSpace(warnedAt)
	})
}

// isPlacedIn returns a function that reports whether a log is in one of the directories.
func (n *Node) isPlacedIn(paths []string) func(log string) bool {
	return func(log string) bool { return len(paths) > 0 && slices.Contains(paths, n.directories.Place(log).Path) }
}
