package unverified

import (
	"net/netip"
	"slices"
	"testing"
)

// recorder is a set that records which connections it closes.
type recorder struct {
	*Set
	closed []string
}

func (r *recorder) add(name, address string) *Connection {
	return r.Add(netip.MustParseAddr(address), func() { r.closed = append(r.closed, name) })
}

func (r *recorder) check(t *testing.T, left int, closed ...string) {
	t.Helper()
	if !slices.Equal(r.closed, closed) || r.Len() != left {
		t.Fatalf("closed %v, %d remain; want %v and %d", r.closed, r.Len(), closed, left)
	}
}

func TestNewConnectionsReplaceThoseThatWaitLongest(t *testing.T) {
	s := recorder{Set: New(4, 2)}
	a1 := s.add("a1", "10.0.0.1")
	s.add("a2", "10.0.0.1")
	s.add("a3", "10.0.0.1") // one more than an address may have
	s.Remove(a1)            // was closed already
	b1 := s.add("b1", "10.0.0.2")
	s.add("b2", "10.0.0.2")
	s.add("c1", "10.0.0.3") // one more than all may be
	s.check(t, 4, "a1", "a2")
	s.Remove(b1)
	s.Remove(b1)
	for s.CloseOne() {
	}
	s.check(t, 0, "a1", "a2", "a3", "b2", "c1")
	if len(s.byAddress) != 0 {
		t.Errorf("%d addresses are remembered, want none", len(s.byAddress))
	}
}

func TestAddressesWithManyConnectionsMakeRoomFirst(t *testing.T) {
	s := recorder{Set: New(5, 5)}
	s.add("client", "10.0.0.1")
	for _, name := range []string{"b1", "b2", "b3", "b4", "b5"} {
		s.add(name, "10.0.0.2")
	}
	s.add("other", "10.0.0.3")
	s.check(t, 5, "b1", "b2")
}
