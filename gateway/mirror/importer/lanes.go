package importer

import (
	"context"
	"slices"
	"sync"
)

// Each node of the source has lanes of its own, so that a fetch can wait there for records, and a slow node delays no other. A partition
// belongs to one lane at a time. When its leader changes, that lane releases it between two writes, and another one claims it.

// laneKey identifies a lane by the node that it fetches from.
type laneKey struct{ node, slot int32 }

const (
	// fewestLanes are used while the source has fewer nodes than that.
	fewestLanes = 4
	// fewestLinkLanes replace them in a link. Its source is far away, and a connection carries only a window per round trip.
	fewestLinkLanes = 12
	// laneBytes is the size of the responses of all lanes together, unless each would be smaller than chunkBytes.
	laneBytes = fewestLanes * fetchBytes
)

// laneOf returns the lane that should copy a partition, and false if this process should not copy it.
func (i *Importer) laneOf(p *partition) (laneKey, bool) {
	places := p.topic.places.Load()
	from, inSource := places.from.Partitions[p.number]
	to, isHere := places.to.Partitions[p.number] // after it was created, the next refresh finds it
	ours := inSource && isHere && !p.topic.over.Load() && (i.Link == nil || to.Leader == i.Link.Node)
	return laneKey{from.Leader, p.serial % i.slots.Load()}, ours
}

// openLanes starts the lanes that the partitions need after a refresh, and has all of them look for their partitions.
func (i *Importer) openLanes(ctx context.Context, work *sync.WaitGroup) {
	topics, leaders := i.copied(), map[int32]bool{}
	for _, t := range topics {
		for _, at := range t.places.Load().from.Partitions {
			leaders[at.Leader] = true
		}
	}
	nodes, lanes := max(len(leaders), 1), fewestLanes
	if i.Link != nil {
		lanes = fewestLinkLanes
	}
	i.slots.Store(int32((i.lanesWithinRate(lanes) + nodes - 1) / nodes))
	used := map[laneKey]bool{}
	for _, t := range topics {
		for _, p := range t.partitions {
			if key, ours := i.laneOf(p); ours {
				used[key] = true
			}
		}
	}
	i.shareRate(topics)
	lanes = max(len(used), 1)
	i.fetchSize.Store(int32(i.fetchWithinRate(min(max(laneBytes/lanes, chunkBytes), fetchBytes), lanes)))
	i.deals.Add(1)
	for key := range used {
		if !i.lanes[key] {
			i.lanes[key] = true
			work.Go(func() { (&lane{importer: i, key: key}).run(ctx) })
		}
	}
}

// claim releases the partitions that belong elsewhere now, and takes those that are free for this lane. No write may be in flight.
func (l *lane) claim() {
	i := l.importer
	deals := i.deals.Load()
	if deals == l.dealt {
		return
	}
	l.dealt = deals
	before := len(l.partitions)
	l.partitions = slices.DeleteFunc(l.partitions, func(p *partition) bool {
		key, ours := i.laneOf(p)
		if !ours || key != l.key {
			p.release(ours)
		}
		return !ours || key != l.key
	})
	if len(l.partitions) < before {
		i.deals.Add(1)
	}
	for _, t := range i.copied() {
		for _, p := range t.partitions {
			if p.lane.Load() != nil {
				continue
			}
			if key, ours := i.laneOf(p); ours && key == l.key && p.lane.CompareAndSwap(nil, l) {
				l.partitions = append(l.partitions, p)
			}
		}
	}
}

// release frees a partition for another lane, of this process if it stays.
func (p *partition) release(stays bool) {
	if !stays {
		if p.seen.Load() && p.next.Load() != unknown {
			p.left.Store(new(p.progress(0)))
		}
		p.next.Store(unknown)
		p.seen.Store(false)
		p.caughtUp.Store(false)
	}
	p.ahead = p.next.Load()
	p.fetchFailed()
	p.lane.Store(nil)
}
