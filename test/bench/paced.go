package main

import (
	"cmp"
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/gateway/ops/perf"
)

// paced is work that several clients repeat at a fixed pace, each on its own.
type paced struct {
	clients int
	every   time.Duration
	// do is called by a client once in every interval, unless its previous call still runs.
	do func(ctx context.Context, client int) error
}

// run keeps the clients at work for span. They take turns within each interval. It returns how long the calls took, from the moment
// at which each was due.
func (p paced) run(ctx context.Context, span time.Duration) (perf.Summary, error) {
	var took perf.Histogram
	g, ctx := errgroup.WithContext(ctx)
	turns := make([]chan time.Time, p.clients)
	for i := range turns {
		turns[i] = make(chan time.Time, span/p.every+1)
		g.Go(func() error {
			for due := range turns[i] {
				if err := p.do(ctx, i); err != nil {
					return err
				}
				took.Add(time.Since(due))
			}
			return nil
		})
	}
	calls := 0
	err := perf.Pace(ctx, int(time.Duration(p.clients)*time.Second/p.every), span, func(due time.Time) error {
		turns[calls%p.clients] <- due
		calls++
		return nil
	})
	for _, c := range turns {
		close(c)
	}
	err = cmp.Or(g.Wait(), err)
	return took.Summary(), err
}

// measure runs the work for a fifth of span to warm up, and then for span.
func (p paced) measure(ctx context.Context, l load, span time.Duration) (latency perf.Summary, u usage, err error) {
	if _, err := p.run(ctx, span/5); err != nil {
		return latency, u, err
	}
	u, err = l.meter(func() (err error) {
		latency, err = p.run(ctx, span)
		return err
	})
	return latency, u, err
}
