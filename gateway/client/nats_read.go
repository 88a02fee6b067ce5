package client

import (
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
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// natsReader reads each partition with a goroutine of its own, which fetches one response ahead of the application.
type natsReader struct {
	backend *natsBackend
	topic   string
	cfg     consumerConfig

	results        chan fetchResult
	ctx            context.Context
	cancel         context.CancelFunc
	running        sync.WaitGroup
	openPartitions int // partitions that are not read to their end
	// advances counts the fetches that have moved a partition forward.
	advances atomic.Int64
}

// fetchResult is the result of a fetch. err says why a partition is no longer read; at its end it is io.EOF.
type fetchResult struct {
	messages []Message
	err      error
}

func (b *natsBackend) newReader(ctx context.Context, topic string, c consumerConfig) (reader, error) {
	a := natsAdmin{b}
	info, err := a.Topic(ctx, topic)
	if err != nil {
		return nil, err
	}
	partitions, err := selectPartitions(info, c.partitions)
	if err != nil {
		return nil, err
	}
	from, err := a.lookUpPositions(ctx, topic, c.partitions, c.start)
	if err != nil {
		return nil, err
	}
	var ends map[int32]natsPosition
	if c.untilEnd {
		if ends, err = a.lookUpPositions(ctx, topic, c.partitions, Latest()); err != nil {
			return nil, err
		}
	}
	r := &natsReader{backend: b, topic: topic, cfg: c, results: make(chan fetchResult), openPartitions: len(partitions)}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	for _, p := range partitions {
		f := &natsFetcher{reader: r, partition: p, topicID: from[p].topicID, endOffset: -1,
			nextOffset: from[p].startFor(c.start, c.readCommitted)}
		f.behind = f.nextOffset < from[p].lastStable
		if ends != nil {
			f.endOffset = ends[p].offset
			if c.readCommitted {
				f.endOffset = ends[p].lastStable
			}
			c.onEnd(p, f.endOffset)
		}
		r.running.Go(f.run)
	}
	if c.followsNewPartitions() {
		r.running.Go(func() { r.followNewPartitions(len(partitions)) })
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
			f := &natsFetcher{reader: r, partition: info.Partitions[known].Partition, endOffset: -1}
			r.running.Go(f.run)
		}
	}
}

func (r *natsReader) poll(ctx context.Context) ([]Message, error) {
	for r.openPartitions > 0 {
		select {
		case f := <-r.results:
			if errors.Is(f.err, io.EOF) {
				r.openPartitions--
				continue
			}
			return f.messages, f.err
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
	endOffset  int64 // -1: none
	behind     bool  // the next fetch is likely to return a backlog
	requester  *natsRequester
}

func (f *natsFetcher) run() {
	r := f.reader
	err := io.EOF
	var fetchErr error
	if f.requester, fetchErr = r.backend.newRequester(); fetchErr != nil {
		err = fetchErr
	} else {
		defer f.requester.close()
		for f.endOffset < 0 || f.nextOffset < f.endOffset {
			messages, fetchErr := f.fetch()
			if r.ctx.Err() != nil {
				return
			}
			if fetchErr != nil {
				err = fetchErr
				break
			}
			if len(messages) > 0 && !r.deliver(fetchResult{messages: messages}) {
				return
			}
		}
	}
	r.deliver(fetchResult{err: err})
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
		TopicID: f.topicID, Start: model.Start{Offset: &f.nextOffset}, MaxBytes: int(r.cfg.maxBytes),
		WaitMillis: int(r.cfg.maxWait.Milliseconds()),
		Format:     model.FormatBatches, Isolation: model.IsolationUncommitted,
	}
	if r.cfg.readCommitted {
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
		missing := f.nextOffset
		f.nextOffset = status.LogStart
		return nil, r.backend.cfg.reportSkip("", TopicPartition{r.topic, f.partition}, missing, status.LogStart)
	case status.Error.Code == kerr.UnknownTopicID.Code && !slices.Contains(f.deletedIDs, status.TopicID):
		f.followNewTopic(&status)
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
func (f *natsFetcher) followNewTopic(status *model.FetchStatus) {
	f.reader.backend.cfg.lossLog().Warn("the topic was deleted and created again; reading continues at its beginning",
		"topic", f.reader.topic, "partition", f.partition, "next", f.nextOffset, "start", status.LogStart)
	f.deletedIDs = append(f.deletedIDs, f.topicID)
	f.topicID, f.nextOffset = status.TopicID, status.LogStart
	if f.endOffset >= 0 {
		f.endOffset = 0 // the messages that were to be read are deleted
	}
}

// decodeMessages decodes the messages of a response, and sets the offset at which to continue.
func (f *natsFetcher) decodeMessages(runs []batchRun, next int64) ([]Message, error) {
	var all []Message
	for _, run := range runs {
		messages, err := run.decodeMessages()
		if err != nil {
			return nil, err
		}
		for _, m := range messages {
			if f.endOffset < 0 || m.Offset < f.endOffset {
				all = append(all, m)
			}
		}
	}
	if next > f.nextOffset {
		f.reader.advances.Add(1)
	}
	f.nextOffset = next
	return all, nil
}

// Offsets asks the leader of each partition.
func (a natsAdmin) Offsets(ctx context.Context, topic string, at Start) (map[int32]int64, error) {
	return a.offsets(ctx, topic, nil, at)
}

// natsPosition is an offset, and the id of the topic to which it belongs. lastStable is where the partition's first open
// transaction begins, or its end if there is none.
type natsPosition struct {
	topicID            model.TopicID
	offset, lastStable int64
}

// concurrentSearches is how many partitions are searched by time at once. Each may take several round trips to object storage, and all
// share one timeout.
const concurrentSearches = 64

// lookUpPositions resolves at in the given partitions, or in all if there are none.
func (a natsAdmin) lookUpPositions(ctx context.Context, topic string, partitions []int32, at Start) (map[int32]natsPosition, error) {
	ctx, cancel := a.backend.cfg.withTimeout(ctx)
	defer cancel()
	info, err := a.Topic(ctx, topic)
	if err != nil {
		return nil, err
	}
	if partitions, err = selectPartitions(info, partitions); err != nil {
		return nil, err
	}
	found, workers := make([]natsPosition, len(partitions)), 1
	if at.kind == atTime {
		workers = min(len(partitions), concurrentSearches)
	}
	lookups, ctx := errgroup.WithContext(ctx)
	for first := range workers {
		lookups.Go(func() error {
			requester, err := a.backend.newRequester()
			if err != nil {
				return err
			}
			defer requester.close()
			for i := first; i < len(partitions) && err == nil; i += workers {
				found[i], err = a.lookUpPosition(ctx, requester, topic, partitions[i], at)
			}
			return err
		})
	}
	if err := lookups.Wait(); err != nil {
		return nil, err
	}
	positions := map[int32]natsPosition{}
	for i, p := range partitions {
		positions[p] = found[i]
	}
	return positions, nil
}

func (a natsAdmin) lookUpPosition(ctx context.Context, requester *natsRequester, topic string, partition int32, at Start) (natsPosition,
	error) {
	at = at.in(partition)
	operation := fmt.Sprintf("looking up %s in partition %d of %s", at, partition, topic)
	request := model.FetchRequest{Start: protocolStart(at), MaxRecords: -1, Format: model.FormatBatches}
	if at.kind == atOffset {
		request.Start = model.Start{From: model.FromEarliest} // only the start and the end of the log matter
	}
	for n := 0; ; n++ {
		_, end, err := requester.request(ctx, protocol.LeaderFetchSubject(topic, partition), request, 0)
		var status model.FetchStatus
		if err == nil {
			if err = json.Unmarshal(end.Data, &status); err == nil && status.Error != nil {
				err = status.Error
			}
		}
		var protocolErr *model.Error
		switch {
		case err == nil:
			offset := at.offsetWithin(status.LogStart, status.HighWatermark, status.Offset)
			return natsPosition{topicID: status.TopicID, offset: offset, lastStable: status.LastStable}, nil
		case errors.As(err, &protocolErr) && !protocolErr.Retriable:
			return natsPosition{}, fromProtocolError(operation, protocolErr)
		case a.backend.backOff(ctx, n) != nil:
			return natsPosition{}, wrapNATSError(operation, errors.Join(ctx.Err(), err))
		}
	}
}

// protocolStart converts a Start into the form in which it is sent.
func protocolStart(at Start) model.Start {
	switch at.kind {
	case atLatest:
		return model.Start{From: model.FromLatest}
	case atOffset:
		return model.Start{Offset: &at.offset}
	case atTime:
		ms := at.millis()
		return model.Start{Time: &ms}
	default:
		return model.Start{From: model.FromEarliest}
	}
}
