package share

import (
	"cmp"
	"iter"
	"math/rand/v2"
	"slices"
	"time"
)

// The partitions of a node share the requests by start-time fair queueing: each delivered record moves its partition's turn back by one.
// So all partitions with a backlog deliver equally many records, whatever the sizes of the requests, and whatever else the group sends.

func sortByTurn(all []*partition) {
	slices.SortStableFunc(all, func(p, q *partition) int { return cmp.Or(cmp.Compare(p.turn, q.turn), cmp.Compare(p.rank, q.rank)) })
}

// advanceTurn charges a partition for a delivery. One that has had no records saves up no turns.
func (a *actor) advanceTurn(p *partition, records int) {
	a.turn = max(a.turn, p.turn)
	p.turn = a.turn + int64(records)
}

// awaitsTurn reports whether the member that has last asked for a partition is still at work on what it got instead. The partition must
// stay loaded, or the member's next request would find only the one from which it has its long job.
func (p *partition) awaitsTurn() bool { return p.asker != nil && p.asker.lastFetch == p.askedIn }

// shuffle is for partitions that are to be loaded. They have no turns yet, and are served in the order of their loads. A worker that
// comes less often than partitionLife would otherwise always get the same ones.
func shuffle(all []*partition, now time.Time) {
	rand.New(rand.NewPCG(uint64(now.UnixNano()), 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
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
