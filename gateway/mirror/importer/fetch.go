package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// fetch fetches the next batches of the lane's partitions. If there are none, it waits for them at the source.
func (l *lane) fetch(ctx context.Context) []piece {
	due := slices.DeleteFunc(l.due(), func(p *partition) bool { return p.next.Load() == unknown })
	with := fmt.Sprintf("node %d of the source", l.key.node)
	if len(due) == 0 {
		l.importer.problemOfLane(l, with, nil)
		return nil
	}
	pieces, err := l.fetchDue(ctx, due)
	if ctx.Err() != nil {
		return nil
	}
	l.importer.problemOfLane(l, with, err)
	if err != nil {
		l.session.reset()
		for _, p := range due {
			p.fetchFailed()
		}
		l.importer.RefreshSoon()
		clock.Sleep(ctx, l.importer.Clock, failurePause)
	}
	return pieces
}

func (l *lane) fetchDue(ctx context.Context, due []*partition) (pieces []piece, err error) {
	if l.key.node < 0 {
		return nil, kerr.LeaderNotAvailable
	}
	if l.source == nil {
		if l.source, err = l.importer.Source(ctx); err != nil {
			return nil, err
		}
	}
	l.round++
	q := l.session.request(due, l.round%len(due))
	q.MaxBytes = l.importer.fetchSize.Load()
	if !slices.ContainsFunc(due, func(p *partition) bool { return p.awaitsVerification() || p.fetchedAt.IsZero() }) {
		q.MaxWaitMillis = kafkaclient.FetchWaitMillis
	}
	// The source responds within the wait. The time after that was spent on the way, and must not make the response look newer.
	latest := l.importer.Clock.Now().UnixMilli() + kafkaclient.FetchWaitMillis
	r, err := l.importer.from.fetch(ctx, l.source, l.key.node, q)
	if errors.Is(err, kerr.FetchSessionIDNotFound) || errors.Is(err, kerr.InvalidFetchSessionEpoch) { // the source has evicted it
		l.session.reset()
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	l.session.advance(r)
	l.respondedAt = min(l.importer.Clock.Now().UnixMilli(), latest)
	pieces = l.receiveAll(ctx, r, recordBytes(r) < min(quietBytes, int(q.MaxBytes)/2))
	if !isWithheld(r) { // the partitions that a response leaves out are as they were
		for _, p := range due {
			if !p.fetchedAt.IsZero() && p.next.Load() >= p.end.Load() {
				p.completeAsOf(l.respondedAt)
				p.sightings.heard = l.respondedAt
			}
		}
	}
	return pieces, nil
}

// receiveAll returns what to write of a response. hasRoom is set if the response could have held more.
func (l *lane) receiveAll(ctx context.Context, r *kmsg.FetchResponse, hasRoom bool) (pieces []piece) {
	for t := range r.Topics {
		for n := range r.Topics[t].Partitions {
			at := &r.Topics[t].Partitions[n]
			p := l.session.find(&r.Topics[t], at.Partition)
			if p == nil {
				continue
			}
			got, err := l.receive(ctx, p, at)
			if err == nil && hasRoom && at.ErrorCode == 0 && len(at.RecordBatches) == 0 && p.ahead < at.LastStableOffset {
				// It lasts a moment if a node of ours has to open an idle partition.
				err = fmt.Errorf("got no records at offset %d, though it ends at %d", p.ahead, at.LastStableOffset)
			}
			l.importer.problemOf(p, p.name+" in the source", err)
			if len(got.chunks) > 0 {
				pieces = append(pieces, got)
			}
		}
	}
	return pieces
}

func recordBytes(r *kmsg.FetchResponse) (size int) {
	for t := range r.Topics {
		for p := range r.Topics[t].Partitions {
			size += len(r.Topics[t].Partitions[p].RecordBatches)
		}
	}
	return size
}

// receive returns what to write for a partition of a response.
func (l *lane) receive(ctx context.Context, p *partition, r *kmsg.FetchResponseTopicPartition) (piece, error) {
	if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
		p.fetchFailed()
		if errors.Is(err, kerr.OffsetOutOfRange) {
			return piece{}, l.findRange(ctx, p)
		}
		l.importer.RefreshSoon()
		return piece{}, l.importer.from.explain(err, "Read on topic "+p.topic.name)
	}
	if err := l.importer.noteGap(ctx, p, r.LogStartOffset); err != nil {
		p.fetchFailed()
		return piece{}, err
	}
	p.start.Store(r.LogStartOffset)
	p.stable.Store(r.LastStableOffset)
	p.end.Store(r.HighWatermark)
	p.seen.Store(true)
	p.unheard.Store(false)
	c := chunks{next: p.ahead, firstEpoch: p.epoch, lastEpoch: p.epoch, memory: l.importer.Memory.begin(ctx)}
	if err := c.addFetched(r); err != nil {
		if !isMismatch(err) {
			err = fmt.Errorf("%w; let an intact replica lead the partition there, and %s", err, l.importer.restartAdvice())
		}
		l.importer.stop(p, fmt.Errorf("fetching offset %d from the source: %w", c.next, err))
		return piece{}, nil
	}
	if len(r.RecordBatches) == 0 && r.LogStartOffset == r.LastStableOffset {
		c.fillTo(r.LastStableOffset) // the source has deleted everything
	}
	if c.firstEpoch != p.epoch || !hasID(p.topic.places.Load().from) && l.importer.Clock.Now().Sub(p.fetchedAt) > silence {
		p.doubt()
	}
	p.ahead, p.epoch, p.fetchedAt = c.next, c.lastEpoch, l.importer.Clock.Now()
	p.wholeFrom.Store(max(p.wholeFrom.Load(), c.holeEnd))
	p.caughtUp.Store(c.next >= r.LastStableOffset)
	asOf := p.sightings.note(sighting{end: r.HighWatermark, at: l.respondedAt}, c.next, c.newest)
	return piece{p, c.all, asOf}, nil
}

func (i *Importer) restartAdvice() string {
	if i.Link != nil {
		return "pause and resume the link"
	}
	return "run the command again"
}

func (p *partition) fetchFailed() {
	p.fetchedAt = time.Time{}
	p.unheard.Store(true)
	p.doubt()
}

// findRange looks up which offsets the source has, after it has refused one.
func (l *lane) findRange(ctx context.Context, p *partition) error {
	log := remoteLog{cluster: l.importer.from, client: l.source, topic: p.topic.places.Load().from, partition: p.number}
	start, end, err := log.bounds(ctx)
	if err != nil {
		l.importer.RefreshSoon()
		return err
	}
	p.start.Store(start)
	p.end.Store(end)
	if p.ahead > end {
		l.importer.stop(p, sourceEndsEarly(end, p.ahead))
	}
	return nil
}
