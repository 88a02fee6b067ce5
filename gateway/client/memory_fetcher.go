package client

import (
	"context"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

type memoryFetcher struct{ *Memory }

func (b *memoryBackend) newFetcher(*PartitionReader) (fetcher, error) {
	return memoryFetcher{b.Memory}, nil
}

func (memoryFetcher) close() {}

func (f memoryFetcher) start(p *readPartition) {
	p.reader.work.Go(func() {
		p.fetchAlone(func(offset int64, wait time.Duration) (Fetched, error) {
			ctx, cancel := context.WithTimeout(p.ctx, wait)
			defer cancel()
			for {
				got, changed, err := f.fetch(p, offset)
				if err != nil || got.Next != offset || waitForChange(ctx, changed) != nil {
					return got, err
				}
			}
		})
	})
}

func (f memoryFetcher) fetch(p *readPartition, offset int64) (got Fetched, changed <-chan struct{}, err error) {
	const messagesPerFetch = 1000
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.topics[p.Topic]
	if t == nil || t.id != p.topicID || int(p.Partition) >= len(t.partitions) {
		return got, nil, newError(kerr.UnknownTopicID)
	}
	log := t.partitions[p.Partition]
	if start := t.starts[p.Partition]; offset < start || offset > int64(len(log)) {
		return Fetched{Next: start, End: -1, Reset: true}, nil, nil
	}
	got.Messages, got.Next = readLog(log, offset, math.MaxInt64, true, messagesPerFetch)
	for got.End = got.Next; got.End < int64(len(log)) && !log[got.End].transaction.open(); {
		got.End++
	}
	return got, f.changed, nil
}
