package relay

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/test/fuzzing"
)

// testCluster holds some nodes with their relays, and links that deliver frames after a millisecond.
type testCluster struct {
	clock    *clock.Virtual
	relays   map[msg.NodeID]*Relay
	links    map[msg.NodeID]*testLinks
	received []string
}

// testLinks implements the links of one node.
type testLinks struct {
	cluster  *testCluster
	self     msg.NodeID
	linked   map[msg.NodeID]bool
	handlers map[peerlink.Kind]func(msg.NodeID, []byte)
}

func (p *testLinks) Handle(k peerlink.Kind, f func(msg.NodeID, []byte)) { p.handlers[k] = f }
func (p *testLinks) Release([]byte)                                     {}
func (p *testLinks) Echo(msg.NodeID) time.Time                          { return time.Time{} }
func (*testLinks) RoundTrip(msg.NodeID) time.Duration                   { return 0 }

func (p *testLinks) Session(to msg.NodeID) *peerlink.Session {
	if !p.linked[to] {
		return nil
	}
	return new(peerlink.Session)
}

// Send delivers after a moment: a link never calls the other end from inside of Send.
func (p *testLinks) Send(to msg.NodeID, _ peerlink.Lane, k peerlink.Kind, payload ...[]byte) bool {
	if !p.linked[to] {
		return false
	}
	frame := slices.Concat(payload...)
	p.cluster.clock.AfterFunc(time.Millisecond, func() {
		if f := p.cluster.links[to].handlers[k]; f != nil {
			f(p.self, frame)
		}
	})
	return true
}

func newTestCluster(nodes ...msg.NodeID) *testCluster {
	w := &testCluster{clock: clock.NewVirtual(noon), relays: map[msg.NodeID]*Relay{}, links: map[msg.NodeID]*testLinks{}}
	for _, n := range nodes {
		w.links[n] = &testLinks{w, n, map[msg.NodeID]bool{}, map[peerlink.Kind]func(msg.NodeID, []byte){}}
		w.relays[n] = New(Options{Self: n, Links: w.links[n], Clock: w.clock, Up: func(msg.NodeID) {}, Down: func(msg.NodeID) {}})
		w.relays[n].Handle(peerlink.Actor, func(from msg.NodeID, payload []byte) {
			w.received = append(w.received, fmt.Sprintf("%d received %s from %d", n, payload, from))
		})
	}
	return w
}

func (w *testCluster) link(a, b msg.NodeID) {
	w.links[a].linked[b], w.links[b].linked[a] = true, true
	w.relays[a].LinkUp(b)
	w.relays[b].LinkUp(a)
}

func (w *testCluster) unlink(a, b msg.NodeID) {
	w.links[a].linked[b], w.links[b].linked[a] = false, false
	w.relays[a].LinkDown(b)
	w.relays[b].LinkDown(a)
}

// send sends a frame from one node to another, and returns what was received.
func (w *testCluster) send(from, to msg.NodeID) []string {
	w.received = nil
	w.relays[from].Send(to, peerlink.Urgent, peerlink.Actor, []byte("a "), []byte("word"))
	w.clock.Advance(10 * time.Millisecond)
	return w.received
}

func TestLinksOfANewNeighbourAreUnknownUntilItReports(t *testing.T) {
	w := newTestCluster(1, 2, 3)
	expect := func(when, want string) {
		t.Helper()
		r := w.relays[3]
		if got := fmt.Sprint(r.Unreported(1), r.Unreported(2), r.Indirect()); got != want {
			t.Errorf("%s: got %s, want %s for whether the nodes 1 and 2 have yet to report, and the indirect nodes", when, got, want)
		}
	}
	w.link(1, 2)
	w.link(1, 3)
	expect("with a new link", "true false []")
	w.clock.Advance(time.Millisecond)
	expect("after its first frame", "false false [2]")
	w.unlink(1, 2)
	w.clock.Advance(time.Millisecond)
	expect("when node 2 is down", "false false []")
}

func TestFramesAreRelayedWhileLinkIsDown(t *testing.T) {
	w := newTestCluster(1, 2, 3)
	w.link(1, 2)
	w.link(2, 3)
	w.link(1, 3)
	w.clock.Advance(time.Second)
	want := []string{"2 received a word from 1"}
	if got := w.send(1, 2); !slices.Equal(got, want) {
		t.Errorf("over the link: %q, want %q", got, want)
	}
	w.unlink(1, 2)
	w.clock.Advance(10 * time.Millisecond)
	for range 5 { // and it stays so
		if got := w.send(1, 2); !slices.Equal(got, want) {
			t.Errorf("without the link: %q, want %q", got, want)
		}
		w.clock.Advance(time.Second)
	}
	w.unlink(2, 3)
	if got := w.send(1, 2); got != nil {
		t.Errorf("with no way left: %q", got)
	}
	w.link(1, 2)
	if got := w.send(1, 2); !slices.Equal(got, want) {
		t.Errorf("over the new link: %q, want %q", got, want)
	}
}

func TestOnlyCallsArriveIfALinkReplacesTheirRoute(t *testing.T) {
	w := newTestCluster(1, 2, 3)
	w.relays[2].Handle(peerlink.Call, func(_ msg.NodeID, payload []byte) { w.received = append(w.received, string(payload)) })
	w.link(1, 3)
	w.link(2, 3)
	w.clock.Advance(time.Second)
	w.relays[1].Send(2, peerlink.Bulk, peerlink.Call, []byte("a call"))
	w.relays[1].Send(2, peerlink.Bulk, peerlink.Actor, []byte("a word"))
	w.link(1, 2)
	w.clock.Advance(10 * time.Millisecond)
	if want := []string{"a call"}; !slices.Equal(w.received, want) {
		t.Errorf("got %q, want %q", w.received, want)
	}
}

func TestFramesAreRelayedOnlyOnce(t *testing.T) {
	w := newTestCluster(1, 2, 3, 4)
	w.link(1, 2)
	w.link(2, 3)
	w.link(3, 4)
	w.clock.Advance(time.Second)
	if got := w.send(1, 4); got != nil {
		t.Errorf("heard %q", got)
	}
}

// A node of the release before this package ignores its frames.
func TestNodeWithoutRelayIsNotReachable(t *testing.T) {
	w := newTestCluster(1, 2, 3)
	w.links[2].handlers = map[peerlink.Kind]func(msg.NodeID, []byte){peerlink.Actor: w.links[2].handlers[peerlink.Actor]}
	w.link(1, 2)
	w.link(2, 3)
	w.link(1, 3)
	w.unlink(1, 2)
	w.clock.Advance(time.Second)
	if w.relays[1].Send(2, peerlink.Urgent, peerlink.Actor, []byte("a word")) {
		t.Error("a frame was taken that nobody will hear")
	}
}

func FuzzTake(f *testing.F) {
	f.Add(append(header{1, 2, peerlink.Bulk, peerlink.Actor}.encode(), "a word"...))
	f.Add(header{1, 2, peerlink.Urgent, peerlink.Neighbours}.encode())
	f.Add([]byte{0, 0, 0, 1})
	f.Fuzz(func(t *testing.T, frame []byte) {
		w := newTestCluster(1, 2, 3)
		w.link(1, 3)
		fuzzing.CheckMemory(t, 2*len(frame)+4<<10, func() { w.relays[1].handleRelayed(3, frame) })
		if len(w.received) > 0 {
			t.Errorf("%x was heard as %q from a node without a route", frame, w.received)
		}
	})
}
