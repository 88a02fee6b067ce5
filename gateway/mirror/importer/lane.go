package importer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// lane copies some of the partitions that one node of the source leads. While it writes what it has fetched, it fetches more.
type lane struct {
	importer *Importer
	key      laneKey
	source   *kgo.Client
	session  session
	round    int
	// respondedAt is when the source gave its last response, in milliseconds.
	respondedAt int64
	// partitions are those that it has claimed when Importer.deals was dealt.
	partitions []*partition
	dealt      int64
}

// piece is what a fetch has brought of a partition.
type piece struct {
	p      *partition
	chunks []chunk
	// asOf is the moment of which the copy has all records once they are written, in milliseconds.
	asOf int64
}

const (
	// quietBytes is what a round fetches at least while there is a backlog. After less, it lasts busyRound at least, so that following
	// many producers takes few requests.
	quietBytes = 256 << 10
	busyRound  = 10 * time.Millisecond
	// quietPause is the time between two looks at something that is awaited.
	quietPause = 100 * time.Millisecond
	// failurePause is the time between a failure and the next attempt.
	failurePause = 250 * time.Millisecond
)

func (l *lane) run(ctx context.Context) {
	written := make(chan bool, 1) // whether the last write has failed
	written <- false
	defer func() {
		<-written
		if l.source != nil {
			l.source.Close()
		}
	}()
	for ctx.Err() == nil {
		began := l.importer.Clock.Now()
		fetched := l.fetch(ctx)
		failed := <-written
		l.claim()
		due := l.due()
		failed = l.locate(ctx, due) != nil || failed
		pieces := l.verify(ctx, due, l.continuing(fetched))
		go func() { written <- l.settle(l.write(ctx, pieces)) }()
		size := sizeOf(pieces)
		l.importer.speed.add(size)
		l.pace(ctx, size)
		switch {
		case failed:
			clock.Sleep(ctx, l.importer.Clock, failurePause)
		case size == 0 && !slices.ContainsFunc(due, (*partition).awaitsVerification):
			// Nothing remains of the pause if the source has waited for records.
			clock.Sleep(ctx, l.importer.Clock, quietPause-l.importer.Clock.Now().Sub(began))
		case size < quietBytes:
			clock.Sleep(ctx, l.importer.Clock, busyRound-l.importer.Clock.Now().Sub(began))
		}
	}
}

// due returns the partitions to copy.
func (l *lane) due() []*partition {
	return slices.DeleteFunc(slices.Clone(l.partitions), func(p *partition) bool { return p.stopped() != nil })
}

// continuing returns the pieces that begin where their partitions end. What comes before the others was not written.
func (l *lane) continuing(fetched []piece) []piece {
	return slices.DeleteFunc(fetched, func(f piece) bool {
		if f.p.lane.Load() != l {
			return true
		}
		next := f.p.next.Load()
		if f.chunks[0].at != next {
			f.p.ahead = next
		}
		return f.chunks[0].at != next
	})
}

func sizeOf(pieces []piece) (size int) {
	for _, f := range pieces {
		for _, c := range f.chunks {
			size += len(c.records)
		}
	}
	return size
}

// settle takes over what has become of the writes, and returns whether one has failed. Where the partition ends then has to be
// looked up.
func (l *lane) settle(outcomes []outcome) (failed bool) {
	for _, o := range outcomes {
		if o.err == nil {
			o.p.next.Store(o.end)
			o.p.completeAsOf(o.asOf)
		} else {
			o.p.next.Store(unknown)
			failed = true
		}
		if errors.Is(o.err, kerr.OffsetOutOfRange) { // an earlier attempt, or another import, has written it
			o.err = nil
		}
		l.importer.problemOf(o.p, o.p.name, l.importer.to.explain(o.err, "Write on topic "+o.p.topic.name))
	}
	if failed {
		l.importer.RefreshSoon()
	}
	return failed
}

// locate looks up where partitions end in the target, if that is not known.
func (l *lane) locate(ctx context.Context, due []*partition) error {
	var lost []*partition
	topics := map[string]bool{}
	for _, p := range due {
		if p.next.Load() == unknown {
			lost, topics[l.importer.here(p.topic.name)] = append(lost, p), true
		}
	}
	if len(lost) == 0 {
		return nil
	}
	ends, err := l.importer.target.ListEndOffsets(ctx, slices.Collect(maps.Keys(topics))...)
	if err != nil && len(ends) == 0 {
		l.importer.problem("this cluster", fmt.Errorf("looking up where the partitions end: %w", err))
		return err
	}
	l.importer.problem("this cluster", nil)
	for _, p := range lost {
		end, ok := ends.Lookup(l.importer.here(p.topic.name), p.number)
		if !ok || end.Err != nil {
			err = errors.Join(end.Err, kafkaclient.ErrNoPartition)
			l.importer.RefreshSoon()
			continue
		}
		p.wholeFrom.Store(max(p.wholeFrom.Load(), end.Offset)) // another process may have copied what is there
		p.fetchFailed()                                        // or a producer may have written it, after a failover
		p.next.Store(end.Offset)
		p.ahead = end.Offset
	}
	return err
}
