package wal

import (
	"time"
)

// Producers with a backlog send their next requests as soon as they get their responses. If the first of these began a sync, all others
// would wait for two, and the disk would idle while the file system commits its journal for each.
//
// So such a cycle begins with rounds of write-back, which the sync would have to do anyway. Requests that arrive during a round join the
// cycle. The group is complete when all of them are written back: its syncs then have no data left to write, and share one commit of the
// file system's journal. The disk sets the pace, so there is no delay to configure.
//
// Producers that don't wait for responses never complete a group, and the rounds only add to their latency. So attempts that fail are
// repeated with an exponential backoff.
//
// Only ext4 gets groups, as it commits one transaction of its journal at a time. XFS overlaps them, and loses throughput by the rounds.

const (
	// minGroupLatency is what a small write must take for groups to pay. A faster disk is about as busy without them, so they
	// would only idle the processors during the sync, and lengthen the queue in which light clients wait.
	minGroupLatency = 2 * time.Millisecond
	// An attempt has failed after maxGroupRounds, or when more than maxGroupBytes wait. So much keeps the disk busy anyway, and in two
	// cycles the node receives one half while the other is synced.
	maxGroupRounds = 5
	maxGroupBytes  = 10 << 20
	// maxGroupBackoff is the most cycles between two attempts.
	maxGroupBackoff = 255
	// maxGroupFiles is how many files are written back or synced at a time, each on a thread. Only a larger group may sync the file system
	// instead, which also writes its metadata in place: that takes ext4 up to three more round trips to the disk.
	maxGroupFiles = 128
)

// groupCommit belongs to the goroutine that syncs files.
type groupCommit struct {
	isEnabled bool
	// skip is how many cycles pass before the next attempt, and backoff how many will if that one fails.
	skip, backoff int
}

// triesGroup decides whether the next cycle gathers a group.
func (y *syncer) triesGroup() bool {
	if !y.onlyBacklogsWait() || !y.group.isEnabled || y.store.pacer.fastestWrite() < minGroupLatency {
		return false
	}
	if y.group.skip > 0 {
		y.group.skip--
		return false
	}
	return true
}

// gatherGroup runs the rounds, and reports whether the group is complete.
func (y *syncer) gatherGroup() (isComplete bool) {
	for range maxGroupRounds {
		y.writeBackSlice()
		if y.isGroupTooLarge() {
			break
		}
		if y.urgentBytes() == 0 {
			y.group.backoff /= 2
			return true
		}
		if !y.onlyBacklogsWait() {
			return false
		}
	}
	y.group.skip, y.group.backoff = y.group.backoff, min(2*y.group.backoff+1, maxGroupBackoff)
	return false
}

func (y *syncer) isGroupTooLarge() bool {
	y.mu.Lock()
	defer y.mu.Unlock()
	return y.waitingBytes > maxGroupBytes
}

// onlyBacklogsWait reports whether logs with a backlog wait for the next cycle, and no vote or other client, which a group must not delay.
func (y *syncer) onlyBacklogsWait() (some bool) {
	y.mu.Lock()
	defer y.mu.Unlock()
	for _, t := range y.tickets {
		if t.log.name == "" { // afterSyncs
			continue
		}
		if !t.log.hasBacklog || t.log.next.hasState {
			return false
		}
		some = true
	}
	return some && y.refusal() == nil
}
