package client

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// natsPartitionFetcher fetches each partition with a goroutine of its own.
type natsPartitionFetcher struct{ backend *natsBackend }

func (b *natsBackend) newFetcher(*partitionReader) (fetcher, error) {
	return natsPartitionFetcher{b}, nil
}

func (natsPartitionFetcher) close() {}

func (f natsPartitionFetcher) start(p *readPartition) {
	p.reader.work.Go(func() {
		requester, err := f.backend.newRequester()
		if err == nil {
			defer requester.close()
		}
		p.fetchAlone(func(offset int64, wait time.Duration) (fetched, error) {
			if err != nil {
				return fetched{}, err
			}
			got, err := fetchCommitted(p, requester, offset, wait)
			return got, wrapNATSError(fmt.Sprint("reading ", p.TopicPartition), err)
		})
	})
}

func fetchCommitted(p *readPartition, requester *natsRequester, offset int64, wait time.Duration) (fetched, error) {
	runs, status, err := requester.fetch(p.ctx, protocol.LeaderFetchSubject(p.Topic, p.Partition), wait == 0, model.FetchRequest{
		TopicID: model.TopicID(p.topicID), Start: model.Start{Offset: &offset}, MaxBytes: readAheadBytes,
		WaitMillis: int(wait.Milliseconds()), Format: model.FormatBatches, Isolation: model.IsolationCommitted})
	if status.Error != nil && errors.Is(status.Error, kerr.OffsetOutOfRange) {
		return fetched{next: status.LogStart, reset: true}, nil
	}
	got := fetched{next: status.Next, end: status.End, highWatermark: status.HighWatermark}
	for _, run := range runs {
		got.messages.reserve(run.count(), len(run.batches))
		if err := run.visitMessages(got.messages.push); err != nil {
			return got, fmt.Errorf("%w: %w", errUnreadable, err)
		}
	}
	return got, err
}
