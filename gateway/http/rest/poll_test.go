package rest

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

func TestLaterRequestEndsOnlyAPollThatWaits(t *testing.T) {
	for _, c := range []struct {
		method            string
		age               time.Duration
		fetches, responds bool
		want              error
	}{
		{method: http.MethodDelete, fetches: true, want: errSuperseded},
		{method: http.MethodGet, age: pollGrace - 1},
		{method: http.MethodGet, age: pollGrace, want: errSuperseded},
		{method: http.MethodPost, age: pollGrace - 1},
		{method: http.MethodPost, age: pollGrace, want: errSuperseded},
		{method: http.MethodPost, age: pollGrace, fetches: true},
		{method: http.MethodDelete, age: pollGrace, responds: true},
	} {
		now, p := clock.NewVirtual(time.UnixMilli(1)), new(poll)
		ctx, end := p.begin(t.Context())
		if !c.fetches {
			p.beginGrace(now)
		}
		if c.responds {
			p.respond()
		}
		p.queue(c.method)
		now.Advance(c.age)
		if got := context.Cause(ctx); got != c.want {
			t.Errorf("%+v: got %v, want %v", c, got, c.want)
		}
		end()
	}
}

// The commit is queued while the poll responds. A client that has given up the poll then deletes its consumer.
func TestOvertakenResponseCountsOnlyIfItsClientCarriesOn(t *testing.T) {
	for next, want := range map[string]bool{http.MethodDelete: false, http.MethodPost: true, http.MethodGet: true} {
		var p poll
		var r receipts
		isRead := false
		send := func(method string, isEarly bool) {
			q := httptest.NewRequest(method, "/", nil)
			if method == http.MethodPost {
				q.Pattern = commitPattern
			}
			if err := r.acknowledge(&request{Request: q}, isEarly); err != nil {
				t.Fatal(err)
			}
		}
		dequeue := p.queue(http.MethodPost)
		r.isOvertaken = p.respond()
		r.sent(func() { isRead = true })
		send(http.MethodPost, dequeue())
		if isRead {
			t.Fatal("got the records counted as read by a commit that was sent before them, want them unread")
		}
		send(next, p.queue(next)())
		if isRead != want {
			t.Errorf("after a %s: got read %t, want %t", next, isRead, want)
		}
	}
}
