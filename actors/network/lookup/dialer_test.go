package lookup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
)

// The fake network accepts connections at all addresses but these.
const silent, refusing = "192.0.2.98", "192.0.2.99"

// response is what the name server does. Without addresses it fails.
type response struct {
	after     time.Duration
	addresses []string
}

type fakeConn struct {
	net.Conn
	address string
}

type world struct {
	*Dialer
	t        *testing.T
	response atomic.Pointer[response]
	lookups  atomic.Int64
	empty    atomic.Bool
}

func inWorld(t *testing.T, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		w.Dialer = NewDialer(Options{Lookup: w.resolve, Dial: fakeDial, Running: t.Context(), Clock: clock.System(), Log: zerolog.Nop(),
			Remembers: func() bool { return !w.empty.Load() }})
		test(w)
	})
}

func (w *world) serve(after time.Duration, addresses ...string) {
	w.response.Store(&response{after, addresses})
}

func (w *world) resolve(ctx context.Context, _ string) ([]string, error) {
	w.lookups.Add(1)
	r := w.response.Load()
	select {
	case <-time.After(r.after):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if r.addresses == nil {
		return nil, errors.New("server failure")
	}
	return r.addresses, nil
}

func fakeDial(ctx context.Context, _, address string) (net.Conn, error) {
	switch address {
	case silent + ":1":
		<-ctx.Done()
		return nil, ctx.Err()
	case refusing + ":1":
		return nil, errors.New("refused")
	}
	return fakeConn{address: address}, nil
}

// expect dials with a deadline of a second. want is part of the address or of the error.
func (w *world) expect(address, want string) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Second)
	defer cancel()
	var got string
	if conn, err := w.Dial(ctx, "tcp", address); err != nil {
		got = err.Error()
	} else {
		got = conn.(fakeConn).address
	}
	if !strings.Contains(got, want) {
		w.t.Errorf("dialing %s: got %q, want %q", address, got, want)
	}
}

func TestSlowLookupServesLaterDials(t *testing.T) {
	inWorld(t, func(w *world) {
		w.serve(2500*time.Millisecond, "192.0.2.1")
		w.expect("a:1", "no name server has responded")
		w.expect("a:1", "no name server has responded")
		w.expect("a:1", "192.0.2.1:1")
		w.expect("[2001:db8::1]:1", "[2001:db8::1]:1")
		if got := w.lookups.Load(); got != 1 {
			w.t.Errorf("got %d lookups, want 1", got)
		}
		w.serve(5*time.Second, "192.0.2.2")
		w.expect("a:1", "192.0.2.1:1")
		time.Sleep(5 * time.Second)
		w.expect("a:1", "192.0.2.2:1")
	})
}

func TestAddressesAreRememberedUntilALookupSucceeds(t *testing.T) {
	inWorld(t, func(w *world) {
		w.serve(0, "192.0.2.1")
		w.Prefetch("a:1")
		time.Sleep(time.Second)
		w.serve(0)
		w.expect("a:1", "192.0.2.1:1")
		w.expect("b:1", "server failure")
		w.serve(time.Hour)
		w.expect("a:1", "192.0.2.1:1")
		time.Sleep(lookupTimeout)
		w.serve(time.Millisecond, "192.0.2.2")
		w.expect("a:1", "192.0.2.2:1")
	})
}

func TestEmptyNodeForgetsAddressesWhenALookupFailsAndUsesASlowOne(t *testing.T) {
	inWorld(t, func(w *world) {
		w.empty.Store(true)
		w.serve(0, "192.0.2.1")
		w.expect("a:1", "192.0.2.1:1")
		w.serve(0)
		w.expect("a:1", "server failure")
		w.serve(5*time.Second, "192.0.2.2")
		w.expect("a:1", "no name server has responded")
		for range 5 {
			time.Sleep(5 * time.Second)
			w.expect("a:1", "192.0.2.2:1")
		}
	})
}

func TestOnlyANewLookupConfirmsAnAddress(t *testing.T) {
	inWorld(t, func(w *world) {
		w.serve(0, "192.0.2.1")
		w.expect("a:1", "192.0.2.1:1")
		for want, r := range map[string]response{
			"<nil>":           {time.Minute, []string{"192.0.2.2", "192.0.2.1"}},
			"no longer leads": {0, []string{"192.0.2.2"}},
			"server failure":  {10 * time.Second, nil},
		} {
			w.serve(r.after, r.addresses...)
			if got := fmt.Sprint(w.Confirm(w.t.Context(), "a:1", "192.0.2.1:1")); !strings.Contains(got, want) {
				w.t.Errorf("%+v: got %q, want %q", r, got, want)
			}
		}
	})
}

func TestEveryAddressOfANameIsTried(t *testing.T) {
	inWorld(t, func(w *world) {
		w.serve(0, silent, refusing, "2001:db8::1")
		w.expect("a:1", "[2001:db8::1]:1")
		w.serve(0, refusing, silent)
		w.expect("a:1", "refused")
	})
}
