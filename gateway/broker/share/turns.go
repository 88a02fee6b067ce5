package share

import (
	"cmp"
	"iter"
	"slices"
)

// The partitions of a node share the requests by start-time fair queueing: each delivered record moves its partition's turn back by one.
// So all partitions with a backlog deliver equally many records, whatever the sizes of the requests, and whatever else the group sends.

func sortByTurn(all []*partition) {
	slices.SortStableFunc(all, func(p, q *partition) int { return cmp.Compare(p.turn, q.turn) })
}

// advanceTurn charges a partition for a delivery. One that has had no records saves up no turns.
func (a *actor) advanceTurn(p *partition, records int) {
	a.turn = max(a.turn, p.turn)
	p.turn = a.turn + int64(records)
}

// inServingOrder returns the requests that have waited longest first. But a take comes last if its worker has sent a newer one: a NATS
// client that times out can't cancel its request, and drops the response, which costs the records an attempt.
func inServingOrder(waiters []*call) iter.Seq[*call] {
	return func(yield func(*call) bool) {
		var overtaken []*call
		for _, c := range waiters {
			switch {
			case !c.waits:
			case c.Began < c.member.newestTake:
				overtaken = append(overtaken, c)
			case !yield(c):
				return
			}
		}
		slices.SortStableFunc(overtaken, func(c, d *call) int { return cmp.Compare(d.Began, c.Began) })
		for _, c := range overtaken {
			if !yield(c) {
				return
			}
		}
	}
}
