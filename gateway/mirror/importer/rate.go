package importer

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/time/rate"

	"github.com/troupe/troupe/actors/clock"
)

// A rate limit is paid for after a fetch. So a slow one needs few lanes and small fetches, or they would together take minutes of it at
// once, and stall all topics for that long.

const (
	// laneRate is the bytes per second of a limit for which there is a lane.
	laneRate = 1 << 20
	// leastFetch is the smallest fetch. It still gets a whole batch.
	leastFetch = 16 << 10
)

// shareRate divides the link's bandwidth evenly among the nodes that lead its partitions.
func (i *Importer) shareRate(topics []topic) {
	if i.limit == nil || i.Link == nil {
		return
	}
	leaders := map[int32]bool{i.Link.Node: true}
	for _, t := range topics {
		for _, at := range t.places.Load().to.Partitions {
			leaders[at.Leader] = true
		}
	}
	i.limit.SetLimitAt(i.Clock.Now(), rate.Limit(i.BytesPerSecond)/rate.Limit(len(leaders)))
}

// lanesWithinRate returns how many of the wanted lanes to use.
func (i *Importer) lanesWithinRate(wanted int) int {
	if i.limit == nil {
		return wanted
	}
	return min(wanted, max(i.BytesPerSecond/laneRate, 1))
}

// fetchWithinRate returns a size with which one fetch of each lane takes about a second of the limit, and at most the wanted one.
func (i *Importer) fetchWithinRate(wanted, lanes int) int {
	if i.limit == nil {
		return wanted
	}
	return min(wanted, max(int(i.limit.Limit())/lanes, leastFetch))
}

var errPaced = errors.New("--max-rate delays the next fetch, so the lag may be higher than it is shown")

// pace is that of the importer. A long wait is a problem.
func (l *lane) pace(ctx context.Context, size int) {
	if i := l.importer; i.limit != nil && size > 0 && ctx.Err() == nil {
		key := fmt.Sprint("rate of lane ", l.key)
		i.setProblem(key, nil, errPaced)
		i.pace(ctx, size)
		i.setProblem(key, nil, nil)
	}
}

// pace waits as the speed limit demands after bytes were read from the source.
func (i *Importer) pace(ctx context.Context, size int) {
	for i.limit != nil && size > 0 && ctx.Err() == nil {
		n, now := min(size, i.limit.Burst()), i.Clock.Now()
		clock.Sleep(ctx, i.Clock, i.limit.ReserveN(now, n).DelayFrom(now))
		size -= n
	}
}
