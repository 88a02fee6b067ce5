package actors

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/invariants"
)

func failAssertion(*Context, msg.Message) { invariants.AtMost(3, 2, "the test holds") }

func TestFailedAssertionStopsOnlyItsActorForGood(t *testing.T) {
	s := newTestSystem(t)
	a := s.spawn(Spec{Name: "a"}, callbacks{receive: failAssertion, stopped: func(c *Context) { s.note("%v", c.FailedAssertion()) }})
	b := s.spawn(Spec{Name: "b"}, callbacks{})
	s.expect("started, started")
	s.post(a, s.ask("first"))
	s.post(a, s.ask("second"))
	s.run("first, first answered UNKNOWN_SERVER_ERROR, stopped, assertion failed: the test holds: got 3, want at most 2, " +
		"second answered NOT_LEADER_FOR_PARTITION")
	s.clock.Advance(time.Hour)
	s.post(b, word("hello"))
	s.run("hello, idle")
	if err := a.Post(word("hello")); !errors.Is(err, msg.ErrStopped) {
		t.Errorf("posting to the actor: got %v, want %v", err, msg.ErrStopped)
	}
	if got, want := s.system.Stats(), (Stats{Actors: 1, FailedAssertions: 1}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestStandbyTakesOverOnceAfterFailedAssertion(t *testing.T) {
	s := newTestSystem(t)
	ref := s.spawn(Spec{Name: "a", Standby: func(failure error) Actor {
		s.note("standby after %v", failure)
		return &testActor{stage: s, callbacks: callbacks{receive: func(c *Context, m msg.Message) {
			if m == word("again") {
				failAssertion(c, m)
			}
		}}}
	}}, callbacks{receive: failAssertion})
	s.post(ref, word("first"))
	s.post(ref, word("kept"))
	const takeOver = "standby after assertion failed: the test holds: got 3, want at most 2, started"
	s.run("started, first, stopped, " + takeOver + ", kept, idle")
	s.post(ref, word("panic"))
	s.run("panic, stopped")
	s.clock.Advance(time.Minute)
	s.run(takeOver)
	s.post(ref, word("again"))
	s.run("again, stopped")
	s.clock.Advance(time.Hour)
	s.run("")
	if got, want := s.system.Stats(), (Stats{Restarts: 1, FailedAssertions: 2}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAssertionThatFailsInStoppedPreventsTheRestart(t *testing.T) {
	s := newTestSystem(t)
	ref := s.spawn(Spec{Name: "a"}, callbacks{stopped: func(c *Context) { failAssertion(c, nil) }})
	s.post(ref, word("panic"))
	s.run("started, panic, stopped")
	if got, want := s.system.Stats(), (Stats{FailedAssertions: 1}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

type loggingActor struct {
	testActor
	logState func(*zerolog.Event)
}

func (a *loggingActor) LogState(e *zerolog.Event) { a.logState(e) }

func TestFailedAssertionIsLoggedWithTheState(t *testing.T) {
	for want, logState := range map[string]func(*zerolog.Event){
		`{"count":7}`: func(e *zerolog.Event) { e.Int("count", 7) },
		"":            func(*zerolog.Event) { panic("the state is inconsistent") },
	} {
		s := newTestSystem(t)
		ref, err := s.system.Spawn(Spec{Name: "a", New: func() Actor {
			return &loggingActor{testActor{s, callbacks{receive: failAssertion}}, logState}
		}})
		if err != nil {
			t.Fatal(err)
		}
		s.post(ref, word("secret"))
		s.run("started, secret, stopped")
		lines := strings.Split(strings.TrimSpace(s.log.String()), "\n")
		last := lines[len(lines)-1]
		var got struct {
			Actor, Invariant, Values, Handling, Stack string
			State                                     json.RawMessage
		}
		if err := json.Unmarshal([]byte(last), &got); err != nil {
			t.Fatal(err)
		}
		if got.Actor != "a" || got.Invariant != "the test holds" || got.Values != "got 3, want at most 2" ||
			got.Handling != "actors.word" || string(got.State) != want || !strings.Contains(got.Stack, "failAssertion") ||
			strings.Contains(last, "secret") {
			t.Errorf("got %s, want the actor, the invariant, its values, the message's type, the stack, and the state %q", last, want)
		}
	}
}
