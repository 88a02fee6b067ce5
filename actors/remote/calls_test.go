package remote

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
)

// callPair is nodes 1 and 2 with one clock. Frames wait in wire until run delivers them.
type callPair struct {
	clock    *clock.Virtual
	nodes    [3]*Calls
	handlers [3]func(msg.NodeID, []byte)
	wire     []callPacket
	// full and cut make the bulk lane, or both lanes, reject frames.
	full, cut bool
}

type callPacket struct {
	to      msg.NodeID
	payload []byte
}

type callEnd struct {
	*callPair
	id msg.NodeID
}

func (e callEnd) Handle(_ peerlink.Kind, f func(msg.NodeID, []byte)) { e.handlers[e.id] = f }

func (e callEnd) Send(to msg.NodeID, lane peerlink.Lane, _ peerlink.Kind, payload ...[]byte) bool {
	if e.cut || e.full && lane == peerlink.Bulk {
		return false
	}
	e.wire = append(e.wire, callPacket{to, payload[0]})
	return true
}

// newCallPair returns nodes of which the second one responds to Read with the request.
func newCallPair() *callPair {
	w := &callPair{clock: clock.NewVirtual(time.Unix(1e9, 0))}
	for id := msg.NodeID(1); id <= 2; id++ {
		w.nodes[id] = NewCalls(callEnd{w, id}, w.clock)
	}
	w.nodes[2].Serve(Read, func(in *Incoming) {
		in.Receive(func(body []byte, err error) {
			if err == nil {
				in.Respond(in.Head, [][]byte{body}, nil)
			}
		})
	})
	return w
}

// step delivers the next frame.
func (w *callPair) step() {
	p := w.wire[0]
	w.wire = w.wire[1:]
	w.handlers[p.to](3-p.to, p.payload)
}

// run delivers all frames, and returns the most bytes that were in flight.
func (w *callPair) run() (peak int) {
	for len(w.wire) > 0 {
		n := 0
		for _, p := range w.wire {
			n += len(p.payload)
		}
		peak = max(peak, n)
		w.step()
	}
	return peak
}

// callResult records the calls of Done.
type callResult struct {
	calls      int
	head, body []byte
	err        error
	cancel     func()
}

func (w *callPair) send(t *testing.T, q Request) *callResult {
	t.Helper()
	r := &callResult{}
	q.To, q.Timeout = 2, time.Minute
	q.Done = func(head, body []byte, err error) { r.calls, r.head, r.body, r.err = r.calls+1, head, body, err }
	var err error
	if r.cancel, err = w.nodes[1].Send(q); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *callResult) wantCode(t *testing.T, want error) {
	t.Helper()
	if r.calls != 1 || msg.Code(r.err) != msg.Code(want) {
		t.Errorf("got %d calls of Done with error %v, want one with %v", r.calls, r.err, want)
	}
}

var errNothingDone, errUnknownOutcome = msg.NotTakenf("nothing was done"), msg.NotAnsweredf("the outcome is unknown")

func TestLargeCallStaysWithinTheWindowAndLetsSmallOnesPass(t *testing.T) {
	w := newCallPair()
	body := bytes.Repeat([]byte("0123456"), 1<<20)
	large := w.send(t, Request{Service: Read, Head: []byte("head"), Body: [][]byte{body[:5], nil, body[5 : 2<<20], body[2<<20:]}})
	w.step()
	w.step() // the pull
	small := w.send(t, Request{Service: Read, Body: [][]byte{[]byte("a"), []byte("b")}})
	for small.calls == 0 {
		w.step()
	}
	if large.calls != 0 || string(small.body) != "ab" {
		t.Errorf("got the small body %q after %d large ones, want ab before the large one", small.body, large.calls)
	}
	if peak := w.run(); peak > windowBytes+pieceBytes {
		t.Errorf("got %d bytes in flight, want at most %d", peak, windowBytes+pieceBytes)
	}
	if large.wantCode(t, nil); string(large.head) != "head" || !bytes.Equal(large.body, body) {
		t.Errorf("got head %q and another body of %d bytes, want those of the request", large.head, len(large.body))
	}
	if n := len(w.nodes[1].peer(2).calls) + len(w.nodes[2].peer(1).calls); n != 0 {
		t.Errorf("got %d calls that are kept, want 0", n)
	}
}

func TestLargeBodyIsSentOnlyWhenItsReceiverHasMemory(t *testing.T) {
	w, released, noMemory := newCallPair(), 0, errors.New("no memory")
	body := [][]byte{make([]byte, 2<<20)}
	w.nodes[2].Serve(Append, func(in *Incoming) { in.Respond(nil, body, func() { released++ }) })
	r := w.send(t, Request{Service: Append, Body: body, Accept: func([]byte, int) error { return noMemory }})
	if peak := w.run(); peak > 1<<10 || r.calls != 1 || r.err != noMemory || released != 1 {
		t.Errorf("got %d bytes in flight, error %v and %d releases; want no body, %v and 1", peak, r.err, released, noMemory)
	}
}

func TestCallThatEndsEarlySaysWhetherItMayHaveTakenEffect(t *testing.T) {
	for name, end := range map[string]func(*callPair, *callResult){
		"cancel":  func(w *callPair, r *callResult) { r.cancel(); w.clock.Advance(0) },
		"timeout": func(w *callPair, _ *callResult) { w.clock.Advance(time.Minute) },
		"down":    func(w *callPair, _ *callResult) { w.nodes[1].PeerDown(2); w.nodes[2].PeerDown(1) },
		"close":   func(w *callPair, _ *callResult) { w.nodes[1].Close(); w.nodes[2].Close() },
	} {
		for size, want := range map[int]error{1: errUnknownOutcome, pieceBytes + 1: errNothingDone} {
			w, cancelled := newCallPair(), 0
			w.nodes[2].Serve(Append, func(in *Incoming) { in.OnCancel(func() { cancelled++ }) })
			r := w.send(t, Request{Service: Append, Body: [][]byte{make([]byte, size)}})
			w.run()
			end(w, r)
			w.run()
			if r.wantCode(t, want); cancelled != 1 {
				t.Errorf("%s: got %d calls of OnCancel, want 1", name, cancelled)
			}
		}
	}
}

func TestCallWaitsForAFullLaneAndFailsWithoutALinkOrHandler(t *testing.T) {
	w := newCallPair()
	w.full = true
	r := w.send(t, Request{Service: Read})
	w.clock.Advance(time.Second)
	w.full = false
	w.clock.Advance(resendInterval)
	w.run()
	r.wantCode(t, nil)

	r = w.send(t, Request{Service: Append})
	w.run()
	r.wantCode(t, errNothingDone)

	w.cut = true
	r = w.send(t, Request{Service: Read})
	w.clock.Advance(resendInterval)
	r.wantCode(t, errNothingDone)
}

// A relay drops frames without telling anybody.
func TestLostFramesFailTheirCallAndDontCloseTheWindow(t *testing.T) {
	w := newCallPair()
	lost := w.send(t, Request{Service: Read, Body: [][]byte{make([]byte, windowBytes+2*pieceBytes)}})
	w.step()
	w.step()
	w.wire = nil
	next := w.send(t, Request{Service: Read})
	w.clock.Advance(resendInterval)
	w.run()
	lost.wantCode(t, errNothingDone)
	next.wantCode(t, nil)
}

// checkCallFrame is the part of FuzzFrame for calls: decoding returns what was encoded, and no frame harms a call in flight.
func checkCallFrame(t *testing.T, data []byte) {
	f, err := decodeCallFrame(data)
	if err != nil {
		return
	}
	if got := slices.Concat(f.encode(0), f.data); !bytes.Equal(got, data) {
		t.Errorf("got %x encoded again, want %x", got, data)
	}
	w := newCallPair()
	r := w.send(t, Request{Service: Read})
	f.epoch, f.id, f.size = w.nodes[1].epoch, 1, f.size%(1<<10)
	for range 2 {
		w.nodes[1].peer(2).receive(&f)
		w.nodes[2].peer(1).receive(&f)
		w.run()
	}
	if w.clock.Advance(time.Minute); r.calls != 1 {
		t.Errorf("got %d calls of Done, want 1", r.calls)
	}
}
