package importer

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/actors/clock"
)

// A partition is in doubt when the source's log may no longer continue the copy: at the start, after a failed fetch, when the leader
// epoch changes, and, if the topic has no id, after a silence in which it could have been created again.
const silence = 2 * time.Second

func (p *partition) doubt() { p.doubts.Add(1) }

func (p *partition) inDoubt() bool { return p.verified.Load() < p.doubts.Load() }

// awaitsVerification reports whether the partition is in doubt, and can be compared now.
func (p *partition) awaitsVerification() bool {
	return p.inDoubt() && !p.fetchedAt.IsZero() && p.next.Load() != unknown && p.stopped() == nil
}

// verifiedAtOnce is how many partitions a lane verifies at the same time, and how many without new records in a round.
const verifiedAtOnce = 16

// verify compares the ends of partitions in doubt with the source, and returns the pieces that may be written. It runs between the fetch
// and the write, so it also covers a change of the source just before the fetch.
func (l *lane) verify(ctx context.Context, due []*partition, pieces []piece) []piece {
	var doubted, idle []*partition
	isFetched := map[*partition]bool{}
	for _, f := range pieces {
		isFetched[f.p] = true
	}
	for _, p := range due {
		switch {
		case !p.awaitsVerification():
		case isFetched[p] || p.next.Load() == 0: // an empty copy needs no request
			doubted = append(doubted, p)
		default:
			idle = append(idle, p)
		}
	}
	rand.Shuffle(len(idle), func(a, b int) { idle[a], idle[b] = idle[b], idle[a] }) // some may fail every time
	var checks errgroup.Group
	checks.SetLimit(verifiedAtOnce)
	for _, p := range append(doubted, idle[:min(len(idle), verifiedAtOnce)]...) {
		checks.Go(func() error { return l.verifyEnd(ctx, p) })
	}
	if checks.Wait() != nil {
		clock.Sleep(ctx, l.importer.Clock, failurePause)
	}
	return slices.DeleteFunc(pieces, func(f piece) bool {
		if f.p.inDoubt() || f.p.stopped() != nil {
			f.p.ahead = f.p.next.Load()
			return true
		}
		return false
	})
}

func (l *lane) verifyEnd(ctx context.Context, p *partition) error {
	doubts := p.doubts.Load()
	err := l.importer.comparison(l.source, p.topic.places.Load(), p.number).checkEnd(ctx, p.next.Load())
	if err == nil {
		p.verified.Store(doubts)
	}
	l.importer.judge(p, "comparing the end of ", err)
	return err
}

func (i *Importer) comparison(source *kgo.Client, at *places, partition int32) *comparison {
	return &comparison{
		source: &remoteLog{cluster: i.from, client: source, topic: at.from, partition: partition, pace: i.pace},
		here:   &remoteLog{cluster: i.to, client: i.Target, topic: at.to, partition: partition},
		policy: at.policy,
		memory: i.Memory,

		mayStartLater: i.Link != nil && hasID(at.from),
	}
}

// judge stops a partition that differs from its source. Other errors of a comparison are problems, and it is repeated.
func (i *Importer) judge(p *partition, doing string, err error) {
	if isMismatch(err) {
		i.stop(p, err)
		err = nil
	} else if err != nil {
		i.RefreshSoon()
	}
	i.problemOf(p, doing+p.String(), err)
}

// stop ends the copying of a partition, for a reason that time does not heal.
func (i *Importer) stop(p *partition, reason error) {
	err := fmt.Errorf("partition %s can't be copied: %w", p, reason)
	p.failure.CompareAndSwap(nil, &err)
}

// stopped returns why a partition can't be copied, or nil.
func (p *partition) stopped() error {
	if err := p.failure.Load(); err != nil {
		return *err
	}
	return nil
}
