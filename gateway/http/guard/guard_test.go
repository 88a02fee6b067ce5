package guard

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/budget"
)

var ann = &auth.Client{Principal: auth.User("ann")}

// begin returns a call of ann, with a reservation in its context.
func begin(t *testing.T, g *Guard, w http.ResponseWriter, body io.Reader) *Call {
	reserved := g.memory.For(ann.Principal)
	c := g.Begin(w, httptest.NewRequestWithContext(budget.NewContext(context.Background(), &reserved), "POST", "/", body), ann)
	t.Cleanup(func() { c.End(); reserved.Release() })
	return c
}

func TestValuesAreCountedOutsideOfStrings(t *testing.T) {
	for text, want := range map[string][2]int{
		`1`: {0, 0}, `"[,\",{"`: {0, 0}, `[1,2]`: {2, 2}, `{"a":[{},{"b":[1,2]}]}`: {3, 7}, `{"a\\":1,"b":"`: {2, 2},
	} {
		if got := [2]int{countValues([]byte(text), 2), countValues([]byte(text), math.MaxInt)}; got != want {
			t.Errorf("%s: got %v values in two levels and in all, want %v", text, got, want)
		}
	}
}

func TestBodyWaitsForWhatItExpandsTo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := New(nil, budget.New(1<<20), clock.System())
		first := g.memory.For(ann.Principal)
		first.Grow(nil, 2<<20)
		body := "[" + strings.Repeat("{},", 9999) + "{}]"
		c := begin(t, g, httptest.NewRecorder(), strings.NewReader(body))
		var text []byte
		go func() { text, _ = c.ReadJSON(Cost{PerValue: 100, Depth: 1, MaxValues: 10_000}) }()
		if synctest.Wait(); g.memory.Waiting() != 1 {
			t.Errorf("got %d waiting requests, want 1", g.memory.Waiting())
		}
		first.Release()
		if synctest.Wait(); string(text) != body || g.memory.InUse() < 1_000_000+len(body) {
			t.Errorf("got a body of %d bytes with %d reserved, want %d and a million more", len(text), g.memory.InUse(), len(body))
		}
	})
}

func TestAnnouncedBodyReservesLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := New(nil, budget.New(64<<20), clock.System())
		body, sender := io.Pipe()
		defer sender.Close()
		c := begin(t, g, httptest.NewRecorder(), body)
		c.Request.ContentLength = maxBodyBytes
		go func() { _, _ = c.ReadJSON(Cost{}) }()
		if synctest.Wait(); g.memory.InUse() != firstBodyBytes {
			t.Errorf("got %d bytes reserved, want %d", g.memory.InUse(), firstBodyBytes)
		}
	})
}

func TestLargestBodyIsRead(t *testing.T) {
	g := New(nil, nil, clock.System())
	for size, rejected := range map[int]bool{maxBodyBytes: false, maxBodyBytes + 1: true} {
		text, err := begin(t, g, httptest.NewRecorder(), bytes.NewReader(make([]byte, size))).ReadJSON(Cost{})
		if large := new(TooLarge); errors.As(err, &large) != rejected || !rejected && len(text) != size {
			t.Errorf("%d bytes: got %d and error %v, want it rejected: %v", size, len(text), err, rejected)
		}
	}
}

// slowClient takes that long for each write, unless it is disconnected.
type slowClient struct {
	http.ResponseWriter
	delay        time.Duration
	disconnected chan struct{}
}

func (c *slowClient) Write(p []byte) (int, error) {
	select {
	case <-time.After(c.delay):
		return len(p), nil
	case <-c.disconnected:
		return 0, os.ErrDeadlineExceeded
	}
}

func (c *slowClient) SetWriteDeadline(time.Time) error {
	close(c.disconnected)
	return nil
}

func TestSlowClientIsDisconnectedOnlyIfItIsInTheWay(t *testing.T) {
	for name, c := range map[string]struct {
		held             int
		delay            time.Duration
		waits, withdrawn bool
		want             time.Duration
	}{
		"reads nothing":   {held: 100 << 20, delay: time.Minute, waits: true, want: maxBlockedTime},
		"reads slowly":    {held: 100 << 20, delay: 100 * time.Millisecond, waits: true, want: maxBlockedTime},
		"nobody waits":    {held: 100 << 20, delay: time.Second, want: time.Minute},
		"holds little":    {held: 1 << 20, delay: time.Second, waits: true, want: time.Minute},
		"has lost access": {delay: time.Minute, withdrawn: true, want: blockedInterval},
	} {
		synctest.Test(t, func(t *testing.T) {
			g := New(nil, budget.New(64<<20), clock.System())
			call := begin(t, g, &slowClient{delay: c.delay, disconnected: make(chan struct{})}, nil)
			if err := Reserve(call.Request.Context(), c.held); err != nil {
				t.Fatal(err)
			}
			for c.waits && g.memory.Waiting() == 0 {
				other := g.memory.For(auth.User("bob"))
				other.GrowThen(100<<20, func() {})
			}
			if c.withdrawn {
				call.cancel(nil)
			}
			for err := error(nil); err == nil && call.blocked < time.Minute; {
				_, err = call.Write([]byte("x"))
			}
			if call.blocked != c.want {
				t.Errorf("%s: got the end of the response after %v, want %v", name, call.blocked, c.want)
			}
		})
	}
}
