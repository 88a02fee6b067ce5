package node

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// postFunc is an actor that handles a message when it is posted.
type postFunc func(m msg.Message) error

func (f postFunc) Post(m msg.Message) error { return f(m) }

func TestStoppingNodeAsksToBeFencedUntilItIs(t *testing.T) {
	lost := func(*msg.StopNode) error { return nil } // no answer ever comes
	answer := func(err error) func(*msg.StopNode) error {
		return func(q *msg.StopNode) error { q.Answer(err); return nil }
	}
	outcomes := []func(*msg.StopNode) error{
		lost,
		answer(kerr.NotController),
		answer(kerr.RequestTimedOut),
		func(*msg.StopNode) error { return msg.ErrMailboxFull },
		answer(nil),
	}
	asked := 0
	controller := postFunc(func(m msg.Message) error {
		asked++
		return outcomes[asked-1](m.(*msg.StopNode))
	})
	s := &shutdown{n: unstarted(t)}
	if err := s.requestFencing(t.Context(), controller); err != nil || asked != len(outcomes) {
		t.Errorf("asked %d times, then %v; want %d times and no error", asked, err, len(outcomes))
	}
}

func TestStoppingNodeAcceptsLateAnswer(t *testing.T) {
	var first *msg.StopNode
	controller := postFunc(func(m msg.Message) error {
		if first == nil {
			first = m.(*msg.StopNode)
		} else {
			first.Answer(nil)
		}
		return nil
	})
	s := &shutdown{n: unstarted(t)}
	if err := s.requestFencing(t.Context(), controller); err != nil {
		t.Errorf("after a late answer: %v", err)
	}
}

func TestStoppingNodeReportsWhyItIsNotFenced(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	controller := postFunc(func(m msg.Message) error {
		m.(*msg.StopNode).Answer(kerr.NotController)
		cancel()
		return nil
	})
	s := &shutdown{n: unstarted(t)}
	if err := s.requestFencing(ctx, controller); !errors.Is(err, context.Canceled) || !errors.Is(err, kerr.NotController) {
		t.Errorf("got %v, want both the end of the wait and the last answer", err)
	}
	stopped := postFunc(func(msg.Message) error { return msg.ErrStopped })
	if err := s.requestFencing(t.Context(), stopped); !errors.Is(err, msg.ErrStopped) {
		t.Errorf("without a controller: got %v, want %v", err, msg.ErrStopped)
	}
}

func TestStopLingersOnlyWhileNeededAndWithinItsLimits(t *testing.T) {
	for name, tt := range map[string]struct{ neededFor, timeout, want time.Duration }{
		"no legacy client":  {0, time.Hour, 0},
		"the client leaves": {time.Second, time.Hour, time.Second},
		"the client stays":  {time.Hour, time.Hour, lingerTime},
		"the stop ends":     {time.Hour, 2 * time.Second, 2 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), tt.timeout)
			defer cancel()
			s, began := &shutdown{n: &Node{o: Options{Clock: clock.System()}}}, time.Now()
			retries := 0
			s.lingerWhile(ctx, func() bool { return time.Since(began) < tt.neededFor }, func() { retries++ })
			if want := int(tt.want / time.Second); retries < want || retries > want+1 {
				t.Errorf("%s: got %d retries of the transfers, want one for each of the %d seconds", name, retries, want)
			}
			if got := time.Since(began); got != tt.want {
				t.Errorf("%s: lingered for %v, want %v", name, got, tt.want)
			}
		})
	}
}
