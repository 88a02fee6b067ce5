package rest

import (
	"cmp"
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/reading"
	"github.com/troupe/troupe/gateway/budget"
)

const (
	// maxPartitions is the limit of the partitions that one request reads.
	maxPartitions = 100
	// fetchBytes is the size of one fetch, of which there can be one in memory for each partition.
	fetchBytes = 32 << 10
)

// reader reads partitions as its plan says. Each fetch has a goroutine, and all else happens on that of the request. It must be closed.
type reader struct {
	q         *request
	places    []Place
	isolation string
	// all means that places are all partitions of a topic.
	all bool
	// topicIDs makes a fetch fail if its topic was deleted and created again.
	topicIDs map[string]model.TopicID
	// start, next and reset are those of the plan, which shares next.
	start model.Start
	next  []int64
	reset string
	// origin is the beginning of each position, and gaps are those of which a reader of events has not told its client (position.go).
	origin string
	gaps   []Gap
	// partial means that a response may leave out unavailable partitions, as it promises no order between partitions.
	partial bool
	// turn is the partition with which such a response begins if it has no room for all: the one after the last that was served.
	turn int
	// pageSize, if it is set, is the most records that the response has. Its fetches then need only that many of a large batch.
	pageSize int
	// waiting, if it is set, is called whenever the reader has found no records, and waits for new ones.
	waiting func()
	plan    reading.Plan
	// open means that the headers of a stream were sent. pingAt is when its next comment is due.
	open   bool
	pingAt time.Time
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
	after, err := parsePosition(cmp.Or(q.Header.Get("Last-Event-ID"), given.Get("after")))
	if err != nil {
		return nil, err
	}
	t, err := q.topicFor(after)
	if err != nil {
		return nil, err
	}
	image := q.api.o.Broker().Image()
	r := &reader{q: q, isolation: model.IsolationCommitted, reset: model.FromEarliest, origin: originOf(image, t),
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
	return r, r.resume(after, after.isOfAnother(image, t))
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
	case from == "" && r.q.answerType == typeStream:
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

// begin makes the reader's plan. wait is how long a response waits for its first record.
func (r *reader) begin(kind reading.Kind, wait time.Duration) {
	r.ctx, r.stop = context.WithCancel(r.q.Context())
	r.results = make(chan *fetched, maxPartitions)
	r.plan = reading.Plan{Kind: kind, Next: r.next, Start: r.start, Reset: r.reset, Began: r.now(), Wait: wait, Consume: r.consume,
		Charge: r.charge}
}

func (r *reader) now() time.Time { return r.q.api.o.Clock.Now() }

// fetch reads a partition in the background.
func (r *reader) fetch(index int, from model.Start, wait time.Duration) {
	at := r.places[index]
	ask := fetch.NewRequest(at.Topic, at.Partition, &model.FetchRequest{Start: from, TopicID: r.topicIDs[at.Topic], MaxBytes: fetchBytes,
		WaitMillis: int(wait.Milliseconds()), Isolation: r.isolation})
	ask.InRack, ask.Unmetered, ask.Excerpt = true, true, r.pageSize
	r.fetching.Go(func() {
		got, err := r.q.reader().FetchRequest(r.ctx, r.q.client, ask)
		r.results <- &fetched{got, index, blamePartition(r.q.api.o.Broker(), at, err)}
	})
}

// step starts the fetches that are due, and waits until there is a result, or the plan has more to do, at most for limit.
func (r *reader) step(limit time.Duration) error {
	due := make(chan struct{})
	defer r.q.api.o.Clock.AfterFunc(min(r.plan.Due(r.now(), r.fetch), limit), func() { close(due) }).Stop()
	select {
	case f := <-r.results:
		if err := r.receive(f); err != nil {
			return cmp.Or(r.ctx.Err(), err)
		}
	case <-due:
	case <-r.nextCutOffRound():
		return r.endIfStranded()
	case <-r.q.reader().Closing():
		return errStreamEnded
	case <-r.ctx.Done():
	}
	return r.ctx.Err()
}

// receive passes a result to the plan, and keeps it if it has records to be sent.
func (r *reader) receive(f *fetched) error {
	_, found := f.First()
	found = found && f.err == nil
	missed, err := r.plan.Fetched(r.now(), f.index, &f.Status, found, f.err)
	if at := r.places[f.index]; missed >= 0 {
		r.noteReset(model.Reset{Topic: at.Topic, Partition: at.Partition, Missing: missed, Offset: f.Status.Offset})
	}
	if found && (r.plan.Kind != reading.Stream || r.plan.Pay(r.now(), f.index, f.Size())) {
		r.pending = append(r.pending, f)
	} else {
		f.Release()
	}
	return err
}

// await takes steps until the plan is ready.
func (r *reader) await(step func() error) error {
	for {
		if ready, err := r.plan.Ready(r.now()); ready || err != nil {
			return err
		}
		if r.waiting != nil && r.plan.IsOpen() {
			r.waiting()
		}
		if err := step(); err != nil {
			return err
		}
	}
}

// collect returns the next records, as take does. If there are none, it waits for the first.
func (r *reader) collect(wait time.Duration, limit, maxBytes int) (fetch.Records, error) {
	if err := r.consume(0); err != nil {
		return nil, err
	}
	kind := reading.Page
	if r.partial {
		kind = reading.Poll
	}
	r.begin(kind, wait)
	defer r.stop()
	if err := r.await(func() error { return r.step(maxWait) }); err != nil {
		return nil, err
	}
	for i, err := range r.plan.Failures {
		r.q.warn("partition %d of %s is unavailable, so its records come later: %s", r.places[i].Partition, r.places[i].Topic,
			model.ErrorOf(err).Message)
	}
	return r.takePaid(limit, maxBytes)
}
