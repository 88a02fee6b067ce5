package peerlink

import (
	"testing"

	"github.com/troupe/troupe/test/poll"
)

func TestSessionsDifferByDialerIncarnationsAndNumber(t *testing.T) {
	ids := map[uint64]bool{}
	all := []*Session{NewSession("a", "b", 1), NewSession("b", "a", 1), NewSession("c", "b", 1), NewSession("a", "c", 1),
		NewSession("a", "b", 2)}
	for _, s := range all {
		ids[s.ID()] = true
	}
	if len(ids) != len(all) {
		t.Errorf("got %d different ids, want %d", len(ids), len(all))
	}
}

func TestBothEndsOfALinkHaveOneSessionUntilItBreaks(t *testing.T) {
	noLeaks(t)
	a, b := start(t, options(1)), start(t, options(2))
	a.Connect(2, b.endpoint())
	a.awaitEvents("up 2")
	b.awaitEvents("up 1")
	s := a.Session(2)
	if got, want := s.ID(), b.Session(1).ID(); got != want || !s.Ended().IsZero() {
		t.Errorf("got id %d and end %v, want the other side's %d and no end", got, s.Ended(), want)
	}
	poll.Until(t, "a pong", func() bool { return !s.Echo().IsZero() })
	b.Close()
	poll.Until(t, "the session's end", func() bool { return !s.Ended().IsZero() })
	if got := s.Echo(); !got.IsZero() {
		t.Errorf("after the end: got echo %v, want zero", got)
	}
}
