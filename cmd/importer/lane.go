package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/kafkaclient"
)

// lane copies some of the partitions. While it writes what it has fetched, it fetches more.
type lane struct {
	importer *Importer
	source   *kgo.Client
	round    int

	mu         sync.Mutex
	partitions []*partition
}

func (l *lane) add(p *partition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.partitions = append(l.partitions, p)
}

// due returns the partitions to copy, without those of topics that are not copied any more.
func (l *lane) due() []*partition {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.partitions = slices.DeleteFunc(l.partitions, func(p *partition) bool { return p.topic.over.Load() })
	return slices.DeleteFunc(slices.Clone(l.partitions), func(p *partition) bool { return p.stopped() != nil })
}

// piece is what a fetch has brought of a partition.
type piece struct {
	p      *partition
	chunks []chunk
}

const (
	// quietBytes is what a round fetches at least while there is a backlog. After less, the next one waits, so that following
	// many partitions takes few requests.
	quietBytes = 256 << 10
	quietPause = 100 * time.Millisecond
	// failurePause is the time between a failure and the next attempt.
	failurePause = 250 * time.Millisecond
)

func (l *lane) run(ctx context.Context) {
	var fetched []piece
	for ctx.Err() == nil {
		due := l.due()
		written := make(chan []outcome, 1)
		go func() { written <- l.write(ctx, fetched) }()
		next := l.fetch(ctx, due)
		failed := l.settle(<-written)
		size := 0
		fetched = nil
		for _, f := range next {
			if f.chunks[0].at != f.p.next.Load() { // what comes before it was not written
				f.p.ahead = f.p.next.Load()
				continue
			}
			fetched = append(fetched, f)
		}
		fetched = l.verify(ctx, due, fetched)
		for _, f := range fetched {
			for _, c := range f.chunks {
				size += len(c.records)
			}
		}
		l.importer.speed.add(size)
		l.importer.pace(ctx, size)
		switch {
		case failed || l.locate(ctx, due) != nil:
			pause(ctx, failurePause)
		case size < quietBytes:
			pause(ctx, quietPause)
		}
	}
}

// settle takes over what has become of the writes, and returns whether one has failed. Where the partition ends then has to be
// looked up.
func (l *lane) settle(outcomes []outcome) (failed bool) {
	for _, o := range outcomes {
		if o.err == nil {
			o.p.next.Store(o.end)
		} else {
			o.p.next.Store(unknown)
			failed = true
		}
		if errors.Is(o.err, kerr.OffsetOutOfRange) { // an earlier attempt, or another import, has written it
			o.err = nil
		}
		l.importer.problemOf(o.p, o.p.String(), l.importer.to.explain(o.err, "Write on topic "+o.p.topic.name))
	}
	if failed {
		l.importer.refreshSoon()
	}
	return failed
}

// locate looks up where partitions end in the target, if that is not known.
func (l *lane) locate(ctx context.Context, due []*partition) error {
	lost := slices.DeleteFunc(due, func(p *partition) bool { return p.next.Load() != unknown })
	if len(lost) == 0 {
		return nil
	}
	var topics []string
	for _, p := range lost {
		if !slices.Contains(topics, p.topic.name) {
			topics = append(topics, p.topic.name)
		}
	}
	ends, err := l.importer.target.ListEndOffsets(ctx, topics...)
	if err != nil && len(ends) == 0 {
		l.importer.problem("this cluster", fmt.Errorf("looking up where the partitions end: %w", err))
		return err
	}
	l.importer.problem("this cluster", nil)
	for _, p := range lost {
		end, ok := ends.Lookup(p.topic.name, p.number)
		if !ok || end.Err != nil {
			err = errors.Join(end.Err, kafkaclient.ErrNoPartition)
			l.importer.refreshSoon()
			continue
		}
		p.wholeFrom.Store(max(p.wholeFrom.Load(), end.Offset)) // another process may have copied what is there
		p.next.Store(end.Offset)
		p.ahead = end.Offset
	}
	return err
}

// pace waits as the speed limit demands after bytes were read from the source.
func (i *Importer) pace(ctx context.Context, size int) {
	if i.limit == nil {
		return
	}
	for size > 0 {
		n := min(size, i.limit.Burst())
		_ = i.limit.WaitN(ctx, n) // fails only when the context ends
		size -= n
	}
}
