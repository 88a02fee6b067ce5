package transfer

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
)

// slots decide which file transfers to this node run, and how far ahead they request. Those from near nodes share maxFileTransfers, as
// the disk here limits them. Each distant node has as many of its own: its link is the limit, and would be idle while others take turns.
//
// Repairs come first. From near nodes they don't wait for running moves either, which may take hours. From a distant node they do, since
// more windows would overflow the queue of its link.
type slots struct {
	running, waiting []*slot
	// arrivals are when the latest pieces came from each node, oldest first.
	arrivals map[msg.NodeID][]time.Time
}

// slot is a file transfer's claim to run.
type slot struct {
	from    msg.NodeID
	distant bool
	repairs bool
	// wake gets slotFree.
	wake        msg.Target
	runs, waits bool
	// pieces are in flight, or about to be requested.
	pieces int
}

// slotFree notifies a fetcher that waits that it has been given a slot.
type slotFree struct{}

func (slotFree) Bytes() int { return 0 }

// claim reports whether a transfer may run, and otherwise has it wait.
func (s *slots) claim(c *slot) bool {
	switch {
	case c.runs:
	case s.hasRoomFor(c):
		s.remove(c)
		s.running, c.runs = append(s.running, c), true
	case !c.waits:
		s.waiting, c.waits = append(s.waiting, c), true
	}
	return c.runs
}

func (s *slots) hasRoomFor(c *slot) bool {
	rivals := 0
	for _, other := range s.running {
		near := !other.distant && !c.distant
		if near && (other.repairs || !c.repairs) || !near && other.from == c.from {
			rivals++
		}
	}
	return rivals < maxFileTransfers && len(s.running) < maxDistantFileTransfers
}

func (s *slots) remove(c *slot) {
	isIt := func(other *slot) bool { return other == c }
	s.running, s.waiting = slices.DeleteFunc(s.running, isIt), slices.DeleteFunc(s.waiting, isIt)
	c.runs, c.waits = false, false
}

// release withdraws a claim. If another transfer runs in its place, it returns that one's address, and otherwise nil.
func (s *slots) release(c *slot) msg.Target {
	s.remove(c)
	i := slices.IndexFunc(s.waiting, func(next *slot) bool { return next.repairs && s.hasRoomFor(next) })
	if i < 0 {
		i = slices.IndexFunc(s.waiting, s.hasRoomFor)
	}
	if i < 0 {
		return nil
	}
	next := s.waiting[i]
	s.claim(next)
	return next.wake
}

// arrived notes that a piece has come from a node.
func (s *slots) arrived(from msg.NodeID, now time.Time) {
	if s.arrivals == nil {
		s.arrivals = map[msg.NodeID][]time.Time{}
	}
	latest := s.arrivals[from]
	if len(latest) == maxPiecesAhead {
		latest = slices.Delete(latest, 0, 1)
	}
	s.arrivals[from] = append(latest, now)
}

// reserve returns how many pieces a running transfer may have in flight, and keeps the others from using that room.
//
// The transfers from a distant node share one and a half times the pieces that came from it during the last round trip. That grows
// until the link, a disk or a rate limit is saturated, and then keeps half a round trip of pieces queued. With a fixed large window, the
// entries of other partitions would wait behind seconds of pieces on a slow link.
func (s *slots) reserve(c *slot, now time.Time, roundTrip time.Duration) int {
	recent, sharing, room := 0, 1, maxPiecesAhead
	for _, at := range s.arrivals[c.from] {
		if now.Sub(at) < roundTrip && replica.IsDistant(roundTrip) {
			recent++
		}
	}
	for _, other := range s.running {
		if other != c && other.from == c.from {
			sharing, room = sharing+1, room-other.pieces
		}
	}
	share := (recent*3/2 + sharing - 1) / sharing
	size := max(piecesAhead, min(share, room))
	c.pieces = max(c.pieces, size)
	return size
}
