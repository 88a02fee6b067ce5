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
	"time"

	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/http/jsonstream"
)

const (
	// pingInterval is how long a stream may be silent, so that proxies keep it open and a client that has gone is noticed.
	pingInterval = 15 * time.Second
	// writeTimeout is how long a client may read nothing before its stream ends. It can resume.
	writeTimeout = 30 * time.Second
)

// stream sends events until the client goes: Server-Sent Events, whose ids are positions to resume from.
func (r *reader) stream() error {
	if err := r.gather(); err != nil {
		return err
	}
	h := r.q.call.Header()
	h.Set("Content-Type", typeStream)
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no") // a proxy must not hold events back
	r.q.call.Stream(writeTimeout)
	r.q.call.WriteHeader(http.StatusOK)
	err := r.write("id: " + r.position() + "\n\n") // from where to resume if there is no event
	if err == nil {
		err = r.sendPending()
	}
	if err == nil {
		for i := range r.places {
			r.follow(i, fetchWait)
		}
	}
	for err == nil {
		err = r.sendNext()
	}
	if err = r.q.call.Cause(err); !errors.Is(err, errStreamEnded) && !errors.Is(err, context.Canceled) {
		if text, invalid := json.Marshal(errorOf(err, r.q.client)); invalid == nil {
			_ = r.write(fmt.Sprintf("event: failure\ndata: %s\n\n", text)) // fails if the client has gone
		}
	}
	return nil
}

// errStreamEnded ends a stream without a last event: the client has gone, or the node stops.
var errStreamEnded = errors.New("the stream has ended")

// sendNext waits for the next records, and sends them or a ping.
func (r *reader) sendNext() error {
	if len(r.results) == 0 {
		r.q.call.Idle()
	}
	silent := make(chan struct{})
	defer r.q.api.o.Clock.AfterFunc(pingInterval, func() { close(silent) }).Stop()
	select {
	case f := <-r.results:
		if err := r.receive(f); err != nil {
			return cmp.Or(r.ctx.Err(), err)
		}
		if err := r.sendPending(); err != nil {
			return err
		}
		r.follow(f.index, fetchWait)
		return nil
	case <-silent:
		return r.write(": the stream is open\n\n")
	case <-r.q.reader().Closing():
		return errStreamEnded
	case <-r.ctx.Done():
		return r.ctx.Err()
	}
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

func (r *reader) write(text string) error {
	if _, err := io.WriteString(r.q.call, text); err != nil || r.q.call.FlushError() != nil {
		return errStreamEnded
	}
	return nil
}
