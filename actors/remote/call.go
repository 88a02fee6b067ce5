package remote

import (
	"cmp"
	"fmt"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// callKey identifies a call among those with one node. served means that the request is that node's.
type callKey struct {
	epoch, id uint64
	served    bool
}

// call is one end of a call: it sends one body, and receives another. The mutex of peer guards it, and the callers of its methods hold
// that, except for giveUp.
type call struct {
	callKey
	peer    *callPeer
	service Service // 0 if the call is served here
	timer   clock.Timer
	// ended is set by end, and err is why the call has failed.
	ended bool
	err   error

	// out is what remains to be sent of a body, whose first sent bytes the link has taken. opened means that it has taken callOpen.
	out           [][]byte
	outSize, sent int
	opened        bool
	release       func()

	// head and inSize are those of the callOpen that has arrived, if heard is set. in is the body so far.
	head, in []byte
	inSize   int
	heard    bool
	// accepting is set while accept runs, which delays received.
	accept    func(head []byte, size int) error
	accepting bool
	received  func(body []byte, err error)
	cancelled func()
}

func (p *callPeer) begin(key callKey, timeout time.Duration) *call {
	x := &call{callKey: key, peer: p}
	x.timer = p.all.clock.AfterFunc(timeout, func() { x.giveUp(fmt.Sprintf("did not respond within %v", timeout)) })
	p.calls[key] = x
	return x
}

func (x *call) frame(kind callKind) callFrame {
	return callFrame{kind: kind, service: x.service, epoch: x.epoch, id: x.id}
}

// open begins to send the request or the response.
func (x *call) open(head []byte, body [][]byte, size int, millis uint32) {
	f := x.frame(callOpen)
	f.head, f.size, f.millis = head, size, millis
	x.out, x.outSize = append([][]byte(nil), body...), size
	x.peer.enqueue(f, x)
}

// receive handles a frame of the other end.
func (x *call) receive(f *callFrame) {
	switch {
	case f.kind == callAbort:
		x.end(cmp.Or(ParseError(f.head), x.failure("has ended the call")))
	case f.kind == callPull && x.opened && x.sent == 0:
		x.peer.enqueue(x.frame(callPiece), x)
	case f.kind == callOpen && !x.heard:
		x.head, x.inSize, x.heard = f.head, f.size, true
		if len(f.data) == f.size {
			x.in = f.data
		}
		if !x.served {
			x.acceptResponse()
		}
	case f.kind != callPiece:
	case f.size != len(x.in) || len(x.in)+len(f.data) > min(x.inSize, cap(x.in)): // the route has changed, or a relay had no room
		x.abort(x.failure("has lost a part of the call"))
	default:
		if x.in = append(x.in, f.data...); len(x.in) == x.inSize {
			x.complete()
		}
	}
}

// acceptResponse lets the sender of the request decide on the body of the response.
func (x *call) acceptResponse() {
	if x.accept == nil {
		x.pull()
		return
	}
	x.accepting = true
	x.peer.later(func() {
		err := x.accept(x.head, x.inSize)
		x.peer.mu.Lock()
		defer x.peer.unlock()
		switch x.accepting = false; {
		case x.ended:
			x.deliver(x.err)
		case err == nil:
			x.pull()
		case len(x.in) == x.inSize: // the other end has ended
			x.end(err)
		default:
			x.abort(err)
		}
	})
}

// pull asks for the body, unless it has come with the head.
func (x *call) pull() {
	if len(x.in) == x.inSize {
		x.complete()
		return
	}
	x.in = make([]byte, 0, x.inSize)
	x.peer.enqueue(x.frame(callPull), x)
}

// complete delivers the body that has arrived. That of the response ends the call.
func (x *call) complete() {
	if x.deliver(nil); !x.served {
		x.end(nil)
	}
}

// deliver has received called, unless that has happened.
func (x *call) deliver(err error) {
	received, body := x.received, x.in
	if received == nil || x.accepting {
		return
	}
	if x.received, x.in = nil, nil; err != nil {
		body = nil
	}
	x.peer.later(func() { received(body, err) })
}

// failure returns the error for a call that can't go on, which says whether a handler may have got the request.
func (x *call) failure(why string) error {
	if x.served && x.received != nil || !x.served && (!x.opened || x.sent < x.outSize) {
		return msg.NotTakenf("node %d %s; nothing was done, try again", x.peer.node, why)
	}
	return msg.NotAnsweredf("node %d %s; whether the request took effect is unknown", x.peer.node, why)
}

// giveUp aborts the call, unless it has ended.
func (x *call) giveUp(why string) {
	x.peer.mu.Lock()
	defer x.peer.unlock()
	if x.served { // the other node has a timer of its own
		x.end(x.failure(why))
	} else {
		x.abort(x.failure(why))
	}
}

// abort ends the call at both ends.
func (x *call) abort(err error) {
	if x.ended {
		return
	}
	if x.end(err); x.served || x.opened {
		f := x.frame(callAbort)
		f.head = AppendError(nil, err)
		x.peer.enqueue(f, nil)
	}
}

// end ends this end of the call, and has the callbacks called that are due.
func (x *call) end(err error) {
	if x.ended {
		return
	}
	x.ended, x.err, x.out = true, err, nil
	x.timer.Stop()
	delete(x.peer.calls, x.callKey)
	x.peer.later(x.release)
	if err != nil {
		x.deliver(err)
		x.peer.later(x.cancelled)
	}
}
