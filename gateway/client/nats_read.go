package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// natsReader reads each partition with a goroutine of its own, which fetches one response ahead of the application.
type natsReader struct {
	*topicRead
	backend *natsBackend

	results        chan fetchResult
	ctx            context.Context
	cancel         context.CancelFunc
	running        sync.WaitGroup
	openPartitions int // partitions that are not read to their end
	// advances counts the fetches that have moved a partition forward.
	advances atomic.Int64
}

// fetchResult is the result of a fetch. err says why a partition is no longer read; with its last messages it is io.EOF.
type fetchResult struct {
	messages []Message
	err      error
}

func (b *natsBackend) newReader(ctx context.Context, read *topicRead) (reader, error) {
	spans, err := read.plan(ctx, b)
	if err != nil {
		return nil, err
	}
	spans = slices.DeleteFunc(spans, readSpan.isEmpty)
	r := &natsReader{topicRead: read, backend: b, results: make(chan fetchResult), openPartitions: len(spans)}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	for _, s := range spans {
		f := &natsFetcher{reader: r, partition: s.partition, topicID: model.TopicID(s.from.topicID), nextOffset: s.from.offset,
			endOffset: s.end, behind: s.from.offset < s.from.lastStable}
		r.running.Go(f.run)
	}
	if read.followsNewPartitions() {
		r.running.Go(func() { r.followNewPartitions(len(spans)) })
	}
	return r, nil
}

// followNewPartitions checks at intervals whether the topic has new partitions, and reads those from their beginning.
func (r *natsReader) followNewPartitions(known int) {
	for r.backend.cfg.sleep(r.ctx, topicMaxAge) == nil {
		info, err := natsAdmin{r.backend}.Topic(r.ctx, r.topic)
		if err != nil {
			continue // the fetches find out whether the topic is gone
		}
		for ; known < len(info.Partitions); known++ {
			f := &natsFetcher{reader: r, partition: info.Partitions[known].Partition, endOffset: noEnd}
			r.reportAdded(f.partition)
			r.running.Go(f.run)
		}
	}
}

func (r *natsReader) poll(ctx context.Context) ([]Message, error) {
	for r.openPartitions > 0 {
		select {
		case f := <-r.results:
			if f.err == io.EOF {
				r.openPartitions--
			}
			if f.err != io.EOF || r.openPartitions == 0 {
				return f.messages, f.err
			}
			if len(f.messages) > 0 {
				return f.messages, nil
			}
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return nil, io.EOF
}

func (r *natsReader) close() {
	r.cancel()
	r.running.Wait()
}

// natsFetcher reads one partition.
type natsFetcher struct {
	reader    *natsReader
	partition int32
	// topicID is the topic's id. deletedIDs holds the ids of deleted topics of the same name, whose leaders may respond
	// for a while after the new topic was created.
	topicID    model.TopicID
	deletedIDs []model.TopicID
	nextOffset int64
	endOffset  int64 // or noEnd
	behind     bool  // the next fetch is likely to return a backlog
	requester  *natsRequester
}

func (f *natsFetcher) run() {
	r := f.reader
	var err error
	if f.requester, err = r.backend.newRequester(); err != nil {
		r.deliver(fetchResult{err: err})
		return
	}
	defer f.requester.close()
	for err == nil {
		var messages []Message
		messages, err = f.fetch()
		if err == nil && f.endOffset != noEnd && f.nextOffset >= f.endOffset {
			err = io.EOF
		}
		if r.ctx.Err() != nil || (len(messages) > 0 || err != nil) && !r.deliver(fetchResult{messages, err}) {
			return
		}
	}
}

func (r *natsReader) deliver(f fetchResult) bool {
	select {
	case r.results <- f:
		return true
	case <-r.ctx.Done():
		return false
	}
}

// fetch returns the next messages, and waits for them at the end of the log. It retries after errors that may pass. A reader with an
// end gives up when no partition has advanced for the client's timeout, since one may wait behind the others for object storage.
func (f *natsFetcher) fetch() ([]Message, error) {
	r := f.reader
	operation := fmt.Sprintf("reading partition %d of %s", f.partition, r.topic)
	failing := unreadable{cfg: r.backend.cfg}
	outage := r.backend.cfg.newReadOutage("topic", r.topic, "partition", f.partition)
	clock, advances := r.backend.cfg.clock, r.advances.Load()
	for n, began := 0, clock.Now(); ; n++ {
		messages, err := f.fetchOnce()
		if current := r.advances.Load(); current != advances {
			began, advances = clock.Now(), current
		}
		var protocolErr *model.Error
		switch {
		case err == nil || r.ctx.Err() != nil:
			return messages, nil
		case errors.Is(err, ErrOffsetOutOfRange):
			return nil, err
		case errors.As(err, &protocolErr) && !protocolErr.Retriable && protocolErr.Code != kerr.OffsetOutOfRange.Code:
			return nil, fromProtocolError(operation, protocolErr)
		case f.endOffset >= 0 && clock.Now().Sub(began) >= r.backend.cfg.timeout:
			if protocolErr != nil {
				return nil, fromProtocolError(operation, protocolErr)
			}
			return nil, wrapError(operation, err)
		case protocolErr != nil && protocolErr.Code == kerr.KafkaStorageError.Code:
			failing.note(operation + ": " + err.Error())
		default:
			outage.note(err)
		}
		r.backend.cfg.log.Debug("a fetch failed; it will be retried", "topic", r.topic, "partition", f.partition, "error", err)
		if n%8 == 7 { // the topic may have been deleted
			if _, topicErr := (natsAdmin{r.backend}).Topic(r.ctx, r.topic); errors.Is(topicErr, ErrUnknownTopic) ||
				errors.Is(topicErr, ErrClosed) {
				return nil, topicErr
			}
		}
		if r.backend.backOff(r.ctx, n) != nil {
			return nil, nil
		}
	}
}

func (f *natsFetcher) fetchOnce() ([]Message, error) {
	r := f.reader
	request := model.FetchRequest{
		TopicID: f.topicID, Start: model.Start{Offset: &f.nextOffset}, MaxBytes: int(r.maxBytes),
		WaitMillis: int(r.maxWait.Milliseconds()),
		Format:     model.FormatBatches, Isolation: model.IsolationUncommitted,
	}
	if r.readCommitted {
		request.Isolation = model.IsolationCommitted
	}
	subject := protocol.LeaderFetchSubject
	if r.backend.cfg.rack != "" {
		subject = protocol.FetchSubject // the node that the client is connected to chooses the replica
	}
	runs, status, err := f.requester.fetch(r.ctx, subject(r.topic, f.partition), f.behind, request)
	// The node may have closed the connection because too many partitions got records at once.
	f.behind = err == nil && len(runs) > 0 && status.Next < status.End || errors.Is(err, errConnectionLost) || neverReceived(err)
	switch {
	case status.Error == nil:
	case status.Error.Code == kerr.OffsetOutOfRange.Code && status.LogStart != f.nextOffset:
		return nil, reportGap("", gap{TopicPartition{r.topic, f.partition}, f.nextOffset, status.LogStart})
	case status.Error.Code == kerr.UnknownTopicID.Code && !slices.Contains(f.deletedIDs, status.TopicID):
		err = cmp.Or(f.followNewTopic(&status), err)
	}
	if err != nil {
		return nil, err
	}
	f.topicID = status.TopicID
	return f.decodeMessages(runs, status.Next)
}

// fetch sends one fetch. If the status has an error, it is also returned as the error. The fetch of a backlog waits for room in the
// window. Others take none, as most return nothing.
func (r *natsRequester) fetch(ctx context.Context, subject string, backlog bool, request model.FetchRequest) (runs []batchRun,
	status model.FetchStatus, err error) {
	window := &r.backend.window
	if backlog {
		room := max(window.limit(request.MaxBytes), usualBatchBytes)
		if err := window.acquire(ctx, room); err != nil {
			return nil, status, err
		}
		defer window.release(room)
		request.MaxBytes, request.WaitMillis = min(request.MaxBytes, room), 0
	}
	request.MaxBytes = window.limit(request.MaxBytes)
	response, end, err := r.request(ctx, subject, request, time.Duration(request.WaitMillis)*time.Millisecond)
	if err == nil {
		err = json.Unmarshal(end.Data, &status)
	}
	if err != nil {
		return nil, model.FetchStatus{}, err
	}
	if status.Error != nil {
		return nil, status, status.Error
	}
	if runs, err = decodeRuns(response); err == nil && status.Messages != len(runs) {
		return nil, status, fmt.Errorf("got %d of the response's %d messages", len(runs), status.Messages)
	}
	return runs, status, err
}

// followNewTopic continues with the topic that has replaced the one that was read.
func (f *natsFetcher) followNewTopic(status *model.FetchStatus) error {
	err := f.reader.reportReplaced("partition", f.partition, "next", f.nextOffset, "start", status.LogStart)
	f.deletedIDs = append(f.deletedIDs, f.topicID)
	f.topicID, f.nextOffset = status.TopicID, status.LogStart
	return err
}

// decodeMessages decodes the messages of a response, and sets the offset at which to continue.
func (f *natsFetcher) decodeMessages(runs []batchRun, next int64) ([]Message, error) {
	all := makeMessages(runs)
	for _, run := range runs {
		var err error
		if all, err = run.appendMessages(all); err != nil {
			return nil, err
		}
	}
	if f.endOffset != noEnd {
		all = all[:countBefore(all, f.endOffset)]
	}
	if next > f.nextOffset {
		f.reader.advances.Add(1)
	}
	f.nextOffset = next
	return all, nil
}
