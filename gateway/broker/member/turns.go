package member

import (
	"cmp"
	"slices"
	"time"
)

// shortestTurn and longestTurn bound how long the other partitions wait for the records of another node, or of object storage.
const shortestTurn, longestTurn = transferTimeout / 2, 2 * time.Second

// turns gives each partition with a backlog its part of a client's demand, in round-robin order.
type turns struct {
	// last is the partition that was read last. again means that it is read next too.
	last  Place
	again bool
	// awaited is known to have records, which are fetched in the background. Nothing else is fetched until turnEnd, or the partitions of
	// this node would always have used up the demand when they arrive.
	awaited *partition
	// drawn is awaited in its next fetch (drawFirstTurn).
	drawn *partition
	// first is the first partition that has delivered since the demand was last used up.
	first *partition
}

// next returns the partition to read next, or nil.
func (m *Member) next() *partition {
	var first *partition
	for _, p := range m.partitions {
		if !m.readable(p) {
			continue
		}
		if order := p.place.Compare(m.turns.last); order > 0 || order == 0 && m.turns.again {
			return p
		}
		if first == nil {
			first = p
		}
	}
	return first
}

// drawFirstTurn lets a new member of a group that has read before begin at a partition that its start time decides. A client that joins
// for each pull, or sends each to another node, would otherwise read only the first. For the same reason that partition is awaited,
// though nothing is known of it, unless the pull could end meanwhile.
func (m *Member) drawFirstTurn() {
	if m.turns.last != (Place{}) || !slices.ContainsFunc(m.partitions, func(p *partition) bool { return p.committed > 0 }) {
		return
	}
	started := uint64(m.first / 1000) // in milliseconds
	p := m.partitions[started%uint64(len(m.partitions))]
	m.turns.last, m.turns.again = p.place, true
	if wait := m.waitTime(); !m.demand.push && (wait == 0 || wait > transferTimeout) {
		m.turns.drawn = p
		if p.fetch != nil { // its start is being looked up
			m.turns.awaited = p
		}
	}
}

// turnEnd returns until when the other partitions wait for the awaited one, or zero. A slow leader gets twice the time that it last took.
// But a pull that has waited long enough must still get the records of the others before it ends.
func (m *Member) turnEnd() time.Time {
	p, d := m.turns.awaited, m.demand
	if p == nil || d == nil {
		return time.Time{}
	}
	end := p.fetch.began.Add(min(max(2*p.fetchTime, shortestTurn), longestTurn))
	if latest := d.until.Add(shortestTurn); !d.push && latest.Before(end) {
		return latest
	}
	return end
}

// noteDelivery repeats the turn of a partition that has got only what others have left of the demand. With an even number of partitions,
// it would otherwise get nothing else.
func (m *Member) noteDelivery(p *partition) {
	t := &m.turns
	t.first = cmp.Or(t.first, p)
	if !m.mayDeliver() {
		t.again, t.first = t.first != p && t.last == p.place, nil
	}
}
