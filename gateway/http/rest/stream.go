package rest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/http/jsonstream"
)

const (
	// pingInterval is how long a stream may be silent, so that proxies keep it open and a client that has gone is noticed.
	pingInterval = 15 * time.Second
	// openTimeout is how long a stream may be silent before its headers. It outlasts a failover, as a client may take the headers for
	// the sign that its position is set.
	openTimeout = 5 * time.Second
	// writeTimeout is how long a client may read nothing before its stream ends. It can resume.
	writeTimeout = 30 * time.Second
)

// stream sends events until the client goes: Server-Sent Events, whose ids are positions to resume from.
func (r *reader) stream() error {
	err := r.awaitPosition()
	if err != nil && !r.open {
		return err
	}
	if err == nil {
		err = r.write("id: " + r.position() + "\n\n") // from where to resume if there is no event
	}
	ends := make([]int64, len(r.places))
	for _, f := range r.pending {
		ends[f.index] = f.Status.End
	}
	if err == nil {
		err = r.sendPending()
	}
	if err == nil {
		for i, end := range ends {
			r.finishTurn(i, end)
		}
	}
	for err == nil {
		err = r.sendNext()
	}
	// An expired token is no failure: the client resumes with its next one.
	err = r.q.call.Cause(err)
	if !errors.Is(err, errStreamEnded) && !errors.Is(err, context.Canceled) && !errors.Is(err, guard.ErrExpired) {
		r.sendFailure(errorOf(err, r.q.client))
	}
	return nil
}

// errStreamEnded ends a stream without a last event: the client has gone, or the node stops.
var errStreamEnded = fail(codeRetriable, "the node is stopping: send the request to another one")

// awaitPosition is gather for a stream, which it opens if that takes long. An error status would keep a browser from connecting again.
func (r *reader) awaitPosition() error {
	r.begin(0)
	for left := len(r.places); left > 0; {
		f, err := r.await()
		if err != nil {
			return err
		}
		if f != nil {
			left--
		}
	}
	return nil
}

// followAdded makes a stream of a whole topic read the partitions that were added to it, from their start.
func (r *reader) followAdded() error {
	topic := r.places[0].Topic
	id, partitions := r.q.api.o.Broker().Identify(topic)
	if !r.all || id != r.topicIDs[topic] || partitions <= len(r.places) {
		return nil
	}
	r.close() // the fetches use what changes here
	if err := cmp.Or(r.selectAll(topic, partitions), r.reserveSlots()); err != nil {
		return err
	}
	r.next = append(r.next, make([]int64, partitions-len(r.next))...)
	r.turns = turns{}
	r.begin(fetchWait)
	return nil
}

// sendNext waits for the next records, and sends them or a ping.
func (r *reader) sendNext() error {
	if err := r.followAdded(); err != nil {
		return err
	}
	for _, index := range r.turns.due(r.q.api.o.Clock.Now()) {
		r.follow(index, fetchWait)
	}
	if len(r.results) == 0 {
		r.q.call.Idle()
	}
	f, err := r.await()
	if f == nil || err != nil {
		return err
	}
	end := f.Status.End
	if err := r.sendPending(); err != nil {
		return err
	}
	r.finishTurn(f.index, end)
	return nil
}

// finishTurn has a partition fetch again: at once if the stream has reached its end offset, and otherwise in the next round.
func (r *reader) finishTurn(index int, end int64) {
	hasBacklog := r.next[index] < end
	r.turns.finish(index, hasBacklog)
	if !hasBacklog {
		r.follow(index, fetchWait)
	}
}

// await receives the next result. It returns nil when a round ends, or after a ping if no result comes for a while.
func (r *reader) await() (*fetched, error) {
	silent, limit := make(chan struct{}), pingInterval
	if !r.open {
		limit = openTimeout
	}
	awaitsRound := len(r.turns.waiting) > 0
	if awaitsRound {
		limit = min(max(r.turns.end.Sub(r.q.api.o.Clock.Now()), 0), longestRound)
	}
	defer r.q.api.o.Clock.AfterFunc(limit, func() { close(silent) }).Stop()
	select {
	case f := <-r.results:
		if err := r.receive(f); err != nil {
			return nil, cmp.Or(r.ctx.Err(), err)
		}
		return f, nil
	case <-silent:
		if awaitsRound {
			return nil, nil
		}
		return nil, r.ping()
	case <-r.q.reader().Closing():
		return nil, errStreamEnded
	case <-r.ctx.Done():
		return nil, r.ctx.Err()
	}
}

// ping sends a comment, which names a partition that can't be read if there is one.
func (r *reader) ping() error {
	for i := range r.failures {
		if e := r.failures[i].Load(); e != nil {
			return r.comment(fmt.Sprintf("waiting for partition %d: %s", r.places[i].Partition, e.Message))
		}
	}
	return r.comment("the stream is open")
}

// warn adds a warning to the response. In a stream that has sent its headers, it is a comment.
func (r *reader) warn(format string, args ...any) {
	if r.open {
		_ = r.comment(fmt.Sprintf(format, args...)) // the next write fails, too
	} else {
		r.q.warn(format, args...)
	}
}

func (r *reader) comment(text string) error {
	return r.write(": " + strings.Join(strings.Fields(text), " ") + "\n\n") // a line break would end it
}

// sendFailure sends the last event. If the topic was deleted, its id is the beginning of a new one, which a browser then resumes from.
func (r *reader) sendFailure(e *Error) {
	id := ""
	if e.Code == codeNoTopic || e.Code == codeNoPartition {
		id = "id: 0\n"
	}
	text, _ := json.Marshal(e)                                           // it has nothing that could fail
	_ = r.write(fmt.Sprintf("%sevent: failure\ndata: %s\n\n", id, text)) // fails if the client has gone
}

// sendPending sends pending records, and releases their memory. What it does not send is fetched again.
func (r *reader) sendPending() error {
	w := jsonstream.New(r.q.call)
	defer w.Release()
	w.EscapeHTML = true
	err := r.take(math.MaxInt, math.MaxInt)(func(one *fetch.Record) bool {
		w.Raw("id: " + r.position() + "\ndata: ")
		writeEvent(w, one)
		w.Raw("\n\n")
		return w.Err() == nil
	})
	r.release()
	if w.Flush() != nil || r.q.call.FlushError() != nil {
		return errStreamEnded
	}
	if err != nil && !r.passes(err) {
		return err
	}
	return nil
}

// write sends text, after the headers if it is the first.
func (r *reader) write(text string) error {
	if !r.open {
		r.open = true
		h := r.q.call.Header()
		h.Set("Content-Type", typeStream)
		h.Set("Cache-Control", "no-store")
		h.Set("X-Accel-Buffering", "no") // a proxy must not hold events back
		r.q.call.Stream(writeTimeout)
		r.q.call.WriteHeader(http.StatusOK)
	}
	if _, err := io.WriteString(r.q.call, text); err != nil || r.q.call.FlushError() != nil {
		return errStreamEnded
	}
	return nil
}
