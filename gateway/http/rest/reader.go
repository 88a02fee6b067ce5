package rest

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/quota"
)

const (
	// maxPartitions is the limit of the partitions that one request reads.
	maxPartitions = 100
	// fetchBytes is the size of one fetch, of which there can be one in memory for each partition.
	fetchBytes = 32 << 10
	// fetchWait is how long one fetch waits for records.
	fetchWait = 10 * time.Second
	// retryInterval is the pause of a stream after an error that may pass.
	retryInterval = 200 * time.Millisecond
)

// reader reads partitions. It fetches on a goroutine for each, and decodes on that of the request. It must be closed.
type reader struct {
	q         *request
	places    []Place
	isolation string
	// all means that places are all partitions of a topic.
	all bool
	// topicIDs makes a fetch fail if its topic was deleted and created again.
	topicIDs map[string]model.TopicID
	// start is where to begin in the partitions that have no position yet, which is -1 in next.
	start model.Start
	next  []int64
	// reset is where to continue if the log does not have a position: model.FromEarliest, FromLatest or FromNone.
	reset string
	// patient means that the reader goes on after errors that may pass.
	patient bool
	// partial means that a response may leave out unavailable partitions, as it promises no order between partitions.
	partial bool
	// wait is how long a long poll may take. A change of leader does not end it.
	wait time.Duration
	// failures has, for each partition of a patient reader, why its last fetch has failed, or nil.
	failures []atomic.Pointer[model.Error]
	// open means that the headers of a stream were sent.
	open bool
	// turns are those of a stream.
	turns turns
	// slots is a request's part of maxFollowing.
	slots budget.Reservation

	// results has room for one result of each partition, which is fetched again only after that was received.
	results  chan *fetched
	fetching sync.WaitGroup
	// ctx ends the fetches, and stop ends ctx.
	ctx  context.Context
	stop context.CancelFunc
	// pending are the results that were received and have batches.
	pending []*fetched
}

// fetched is what one fetch has returned.
type fetched struct {
	*fetch.Fetched
	index int // of the partition in the reader
	err   error
	// missed is the offset that the log does not have, if the fetch has begun at the reader's reset instead.
	missed *int64
}

// newReader returns a reader for what the request's parameters and the header Last-Event-ID select.
func newReader(q *request) (*reader, error) {
	if err := q.dropBody(); err != nil {
		return nil, err
	}
	if err := q.call.RequireRead(q.PathValue("topic")); err != nil {
		return nil, err
	}
	given := q.URL.Query()
	t, err := q.api.o.Broker().Topic(q.client, q.PathValue("topic"))
	if err != nil {
		return nil, err
	}
	r := &reader{q: q, patient: q.answerType == typeStream, isolation: model.IsolationCommitted, reset: model.FromEarliest,
		topicIDs: map[string]model.TopicID{t.Name: t.ID}}
	if given.Has("partition") {
		n, err := partitionNumber(given.Get("partition"))
		if err == nil && int(n) >= len(t.Partitions) {
			err = noPartition(t.Name, n)
		}
		if err != nil {
			return nil, err
		}
		r.places = []Place{{t.Name, n}}
	} else if err := r.selectAll(t.Name, len(t.Partitions)); err != nil {
		return nil, err
	}
	if err := r.startFrom(given.Get("from")); err != nil {
		return nil, err
	}
	return r, r.resume(cmp.Or(q.Header.Get("Last-Event-ID"), given.Get("after")))
}

// selectAll makes the reader read all partitions of a topic.
func (r *reader) selectAll(topic string, partitions int) error {
	if partitions > maxPartitions {
		return fail(http.StatusUnprocessableEntity, "topic %s has %d partitions, and a request reads at most %d: choose one "+
			"with ?partition=", topic, partitions, maxPartitions)
	}
	r.all = true
	for len(r.places) < partitions {
		r.places = append(r.places, Place{topic, int32(len(r.places))})
	}
	return nil
}

// reserveSlots counts the reader's partitions towards maxFollowing.
func (r *reader) reserveSlots() error {
	if !r.slots.TryGrow(len(r.places) - r.slots.Held()) {
		return fail(codeRetriable, "the requests of %s read as many partitions at this node as they may, at most %d: close "+
			"streams, or use another node", r.q.client.Principal, maxFollowing)
	}
	return nil
}

// startFrom sets where to begin: "earliest", "latest" or a time. Streams begin with the next event, other answers with the first.
func (r *reader) startFrom(from string) error {
	switch {
	case from == "" && r.patient:
		from = model.FromLatest
	case from == "":
		from = model.FromEarliest
	}
	if from == model.FromLatest || from == model.FromEarliest {
		r.start.From = from
		return nil
	}
	at, err := time.Parse(time.RFC3339, from)
	if err != nil {
		return fail(http.StatusUnprocessableEntity, "from=%.40s is neither earliest or latest, nor a time such as "+
			"2026-01-31T12:00:00Z; write + as %%2B", from)
	}
	millis := at.UnixMilli()
	r.start.Time = &millis
	return nil
}

// resume continues behind a position that an earlier answer had. Partitions that were added since are read from their start.
func (r *reader) resume(after string) error {
	r.next = slices.Repeat([]int64{-1}, len(r.places))
	if after == "" {
		return nil
	}
	r.start = model.Start{From: model.FromEarliest}
	offsets := strings.Split(after, ",")
	if len(offsets) > len(r.next) {
		return fail(http.StatusUnprocessableEntity, "the position %.100s has %d offsets, and this request reads %d partitions", after,
			len(offsets), len(r.next))
	}
	for i, text := range offsets {
		offset, err := strconv.ParseInt(text, 10, 64)
		if err != nil || offset < 0 {
			return fail(http.StatusUnprocessableEntity, "%.100s is not a position that a response had", after)
		}
		r.next[i] = offset
	}
	return nil
}

// position returns where the reader is, as text without a meaning for clients: the next offset in each partition.
func (r *reader) position() string {
	var b strings.Builder
	for i, offset := range r.next {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(strconv.FormatInt(offset, 10))
	}
	return b.String()
}

// follow fetches from a partition, and sends one result: at once if wait is 0, and otherwise when there are records.
func (r *reader) follow(index int, wait time.Duration) {
	next := r.next[index]
	r.fetching.Go(func() {
		for r.ctx.Err() == nil {
			began := r.q.api.o.Clock.Now()
			f := r.fetch(index, next, wait)
			if r.patient {
				f = r.pay(f, next)
				r.failures[index].Store(model.ErrorOf(f.err))
			}
			_, found := f.First()
			if f.err == nil && (found || wait == 0) || f.err != nil && !(r.patient && r.passes(f.err)) {
				r.results <- f
				return
			}
			if f.Release(); f.err != nil {
				continue
			}
			if f.Status.Next == next && r.q.api.o.Clock.Now().Sub(began) < wait/2 {
				r.pause(retryInterval) // the leader has too many waiting fetches, and responds at once
			}
			next = f.Status.Next
		}
	})
}

// release releases the results that were received.
func (r *reader) release() {
	for _, f := range r.pending {
		f.Release()
	}
	r.pending = nil
}

// close ends the fetches, and releases all results.
func (r *reader) close() {
	if r.stop == nil {
		return
	}
	r.stop()
	r.fetching.Wait()
	for len(r.results) > 0 {
		(<-r.results).Release()
	}
	r.release()
}

// passes waits after an error that may pass. It returns false for any other.
func (r *reader) passes(err error) bool {
	pause := retryInterval
	if t := new(quota.Throttled); errors.As(err, &t) {
		r.q.usage().Counters().Throttled(r.q.api.o.Clock.Now(), t.Pause)
		pause = min(max(t.Pause, pause), time.Second)
	} else if !model.ErrorOf(err).Retriable || errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.UnknownTopicID) {
		return false
	}
	return r.pause(pause)
}

// pause waits for a while. It returns false if the node stops.
func (r *reader) pause(d time.Duration) bool {
	passed := make(chan struct{})
	timer := r.q.api.o.Clock.AfterFunc(d, func() { close(passed) })
	defer timer.Stop()
	select {
	case <-passed:
	case <-r.q.reader().Closing():
		return false
	case <-r.ctx.Done():
	}
	return true
}

// fetch reads a partition from an offset on or, if it is negative, from the reader's start. If the log does not have the offset, it
// continues at the reader's reset.
func (r *reader) fetch(index int, next int64, wait time.Duration) *fetched {
	at := r.places[index]
	ask := fetch.NewRequest(at.Topic, at.Partition, &model.FetchRequest{Start: r.start, TopicID: r.topicIDs[at.Topic], MaxBytes: fetchBytes,
		WaitMillis: int(wait.Milliseconds()), Isolation: r.isolation})
	ask.InRack, ask.Patience, ask.Unmetered = true, r.wait, true
	if next >= 0 {
		ask.Start = model.Start{Offset: &next}
	}
	got, err := r.q.reader().FetchRequest(r.ctx, r.q.client, ask)
	var missed *int64
	if errors.Is(err, kerr.OffsetOutOfRange) && r.reset != model.FromNone {
		missed = ask.Start.Offset
		got.Release()
		ask.Start = model.Start{From: r.reset}
		got, err = r.q.reader().FetchRequest(r.ctx, r.q.client, ask)
	}
	return &fetched{got, index, blamePartition(r.q.api.o.Broker(), at, err), missed}
}

// receive moves the reader to the beginning of a result, and keeps the result if it has batches. It returns the result's error.
func (r *reader) receive(f *fetched) error {
	if at := r.places[f.index]; f.missed != nil && f.err == nil {
		r.warn("partition %d of %s has no offset %d: continued at the %s one, %d", at.Partition, at.Topic, *f.missed, r.reset,
			f.Status.Offset)
	}
	if _, found := f.First(); found && f.err == nil {
		r.next[f.index], r.pending = f.Status.Offset, append(r.pending, f)
		return nil
	}
	if f.Release(); f.err == nil {
		r.next[f.index] = f.Status.Next
	}
	return f.err
}

// begin follows each partition. No fetch may be running.
func (r *reader) begin(wait time.Duration) {
	r.ctx, r.stop = context.WithCancel(r.q.Context())
	r.results = make(chan *fetched, len(r.places))
	if r.patient {
		r.failures = make([]atomic.Pointer[model.Error], len(r.places))
	}
	for i := range r.places {
		r.follow(i, wait)
	}
}

// gather receives what each partition has now. An unavailable partition fails a partial reader only if no other one has records.
func (r *reader) gather() error {
	r.begin(0)
	var unavailable *fetched
	for range r.places {
		select {
		case f := <-r.results:
			err := r.receive(f)
			if err != nil && r.partial && errorOf(err, r.q.client).Code == codeRetriable {
				unavailable = f
			} else if err != nil {
				return err
			}
		case <-r.ctx.Done():
			return r.ctx.Err()
		}
	}
	if unavailable == nil {
		return nil
	}
	if len(r.pending) == 0 {
		return unavailable.err
	}
	at := r.places[unavailable.index]
	r.warn("partition %d of %s is unavailable, so its records come later: %s", at.Partition, at.Topic,
		errorOf(unavailable.err, r.q.client).Message)
	return nil
}

// collect returns the next records, as take does. If there are none, it waits for the first.
func (r *reader) collect(wait time.Duration, limit, maxBytes int) (fetch.Records, error) {
	r.wait = wait
	if err := r.consume(0); err != nil {
		return nil, err
	}
	if err := r.gather(); err != nil {
		return nil, err
	}
	defer r.stop()
	if wait > 0 && len(r.pending) == 0 {
		for i := range r.places {
			r.follow(i, min(wait, fetchWait))
		}
		late := make(chan struct{})
		defer r.q.api.o.Clock.AfterFunc(wait, func() { close(late) }).Stop()
		select {
		case f := <-r.results:
			if err := r.receive(f); err != nil {
				return nil, err
			}
		case <-late:
		case <-r.ctx.Done():
			return nil, r.ctx.Err()
		}
	}
	return r.takePaid(limit, maxBytes)
}
