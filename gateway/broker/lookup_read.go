package broker

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/wal/record"
)

var errRecordGone = msg.Errorf(kerr.OffsetNotAvailable, "the key's record was replaced while it was read; try again")

// batchAt returns the request for the batch with an offset, or a part of it.
func batchAt(topic string, id msg.TopicPartition, offset int64) fetch.Request {
	return fetch.Request{Topic: topic, TopicID: id.Topic, Partition: id.Partition, Start: model.Start{Offset: &offset}, MaxBytes: 1,
		Excerpt: 1, Trails: true}
}

// readRecord finishes an attempt with the record at an offset. It does not wait for memory: without it, the result has only the offset.
func (l *lookup) readRecord(id msg.TopicPartition, offset int64) {
	l.reader.Read(l.client, batchAt(l.query.Topic, id, offset), func(read fetch.Result) {
		l.o.Clock.AfterFunc(0, func() { // decoding must not delay a link
			result, err := model.KeyResult{Offset: offset}, read.Err
			if err == nil {
				result.Record, err = l.decodeRecord(read.Batches.Chunks, offset)
			}
			read.Release()
			switch {
			case errors.Is(err, fetch.ErrNoMemory):
				err = nil
			case errors.Is(err, kerr.OffsetOutOfRange):
				err = errRecordGone
			}
			l.finish(id, result, err)
		})
	})
}

// decodeRecord returns the record at an offset of the first batch, or nil if it is too large for a response.
func (l *lookup) decodeRecord(chunks [][]byte, offset int64) (*model.KeyRecord, error) {
	if len(chunks) == 0 {
		return nil, errRecordGone
	}
	b, _, err := record.Next(chunks[0])
	if err != nil {
		return nil, err
	}
	memory := l.o.Memory.For(auth.PrincipalOf(l.client))
	defer memory.Release()
	for r, err := range b.RecordsIf(fetch.TryReserve(&memory), func(at int64, _ int) bool { return at == offset }) {
		if err != nil {
			return nil, err
		}
		return model.NewKeyRecord(&r), nil
	}
	return nil, errRecordGone
}

// AwaitLookup is Lookup for callers that can wait. Unless the key is absent, it passes the record to visit, whatever its size, within the
// reservation in ctx. The result has no Record.
func (b *Broker) AwaitLookup(ctx context.Context, c *auth.Client, q model.KeyQuery, visit func(*fetch.Record)) (model.KeyResult, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer b.o.Clock.AfterFunc(maxLookupTime, cancel).Stop()
	// A step is an offset that attempting has found, or else the end.
	type step struct {
		attempting *lookup
		id         msg.TopicPartition
		result     model.KeyResult
		err        error
	}
	// An attempt that has found an offset waits for this goroutine to read it, so the channel holds at most that, and the end.
	steps := make(chan step, 2)
	b.beginLookup(c, q, func(l *lookup, id msg.TopicPartition, offset int64) {
		steps <- step{attempting: l, id: id, result: model.KeyResult{Offset: offset}}
	}, func(result model.KeyResult, err error) { steps <- step{result: result, err: err} })
	for {
		select {
		case <-ctx.Done():
			return model.KeyResult{}, msg.NotAnsweredf("reading %s: the key's leader has not responded in time; try again", q.Topic)
		case s := <-steps:
			if s.attempting == nil {
				return s.result, s.err
			}
			err := b.readAt(ctx, c, q.Topic, s.id, s.result.Offset, visit)
			if s.attempting.finish(s.id, s.result, err); err == nil {
				return model.KeyResult{Partition: s.id.Partition, Offset: s.result.Offset}, nil
			}
		}
	}
}

// readAt passes the record at an offset to visit.
func (b *Broker) readAt(ctx context.Context, c *auth.Client, topic string, id msg.TopicPartition, offset int64,
	visit func(*fetch.Record)) error {
	f, err := b.reader.FetchRequest(ctx, c, batchAt(topic, id, offset))
	defer f.Release()
	found := false
	if err == nil {
		err = f.Visit(ctx, offset, func() error { return rights.Consume.Check(b.o.Authority, c, topic) }, func(r *fetch.Record) bool {
			if found = r.Offset == offset; found {
				visit(r)
			}
			return false
		})
	}
	switch {
	case found:
		return nil
	case errors.Is(err, context.Canceled):
		return msg.NotAnsweredf("the key's record was not read in time; try again")
	case err == nil || errors.Is(err, kerr.OffsetOutOfRange):
		return errRecordGone
	}
	return err
}
