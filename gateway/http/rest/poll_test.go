package rest

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

func TestLaterRequestEndsOnlyAPollThatWaits(t *testing.T) {
	for _, c := range []struct {
		method   string
		age      time.Duration
		responds bool
		want     error
	}{
		{method: http.MethodDelete, want: errSuperseded},
		{method: http.MethodGet, age: pollGrace - 1},
		{method: http.MethodGet, age: pollGrace, want: errSuperseded},
		{method: http.MethodDelete, age: pollGrace, responds: true},
	} {
		now, p := clock.NewVirtual(time.UnixMilli(1)), new(poll)
		ctx, end := p.begin(t.Context(), now)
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
