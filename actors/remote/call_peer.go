package remote

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
)

const (
	// pieceBytes bounds the head and the data of one frame. A link reads that much without a copy.
	pieceBytes = 1<<20 - 1<<10
	// windowBytes is how much may be on its way to a node before the next frame waits. It is a quarter of what a lane queues, so that
	// raft's entries find room there, also on a node that relays. A mark is sent after each markBytes.
	windowBytes = 4 << 20
	markBytes   = windowBytes / 4
	// frameOverhead is what a frame counts beside its bytes, as in a lane's queue.
	frameOverhead = 128
	// resendInterval is the delay before a frame is offered to the link again, or a mark is repeated.
	resendInterval = 10 * time.Millisecond
)

// callPeer holds the calls to and from one node, and the frames that wait for the window or for the link.
type callPeer struct {
	all  *Calls
	node msg.NodeID

	mu     sync.Mutex
	calls  map[callKey]*call
	lastID uint64
	queue  []queuedFrame
	// sent, marked and acked count bytes: those that the link has taken, those before the last mark, and those that are known to be no
	// longer on their way.
	sent, marked, acked uint64
	resending           bool // the timer of resend is set
	// due are the callbacks that unlock runs.
	due []func()
}

// queuedFrame is a frame without its data. It is dropped if it has a call, and that has ended.
type queuedFrame struct {
	callFrame
	call *call
}

func (q queuedFrame) obsolete() bool { return q.call != nil && q.call.ended }

// later has f, unless it is nil, called when the mutex is unlocked.
func (p *callPeer) later(f func()) {
	if f != nil {
		p.due = append(p.due, f)
	}
}

func (p *callPeer) unlock() {
	due := p.due
	p.due = nil
	p.mu.Unlock()
	for _, f := range due {
		f()
	}
}

// receive handles a frame from the node.
func (p *callPeer) receive(f *callFrame) {
	p.mu.Lock()
	defer p.unlock()
	key := callKey{f.epoch, f.id, f.service != 0}
	switch x := p.calls[key]; {
	case f.kind == callMark:
		p.signal(peerlink.Urgent, callAck, f.epoch, f.id)
	case f.kind == callAck:
		if f.epoch == p.all.epoch && f.id > p.acked && f.id <= p.sent {
			p.acked = f.id
			p.flush()
		}
	case x != nil:
		x.receive(f)
	case f.kind == callOpen && key.served:
		p.serve(key, f)
	}
}

// serve passes a new request to its handler.
func (p *callPeer) serve(key callKey, f *callFrame) {
	x := p.begin(key, time.Duration(f.millis)*time.Millisecond)
	x.receive(f)
	handle := p.all.handlers[f.service].Load()
	if handle == nil || p.all.closed.Load() || len(p.calls) > maxCalls {
		x.abort(msg.NotTakenf("the partition's leader is starting, stopping or overloaded; nothing was done, try again"))
		return
	}
	in := &Incoming{From: p.node, Head: f.head, Size: f.size, call: x}
	p.later(func() { (*handle)(in) })
}

// enqueue sends a frame, or queues it. Behind other frames it waits for the ack or the timer that these wait for. So the callbacks of
// one call are never run by the methods of another.
func (p *callPeer) enqueue(f callFrame, of *call) {
	if p.queue = append(p.queue, queuedFrame{f, of}); len(p.queue) == 1 {
		p.flush()
	}
}

// flush sends queued frames while the window and the link have room. Large bodies take turns with everything else, piece by piece.
func (p *callPeer) flush() {
	for len(p.queue) > 0 {
		q := p.queue[0]
		if !q.obsolete() && (p.sent-p.acked >= windowBytes || !p.send(&q)) {
			if !p.resending {
				p.resending = true
				p.all.clock.AfterFunc(resendInterval, p.resend)
			}
			return
		}
		p.queue[0], p.queue = queuedFrame{}, p.queue[1:]
		if q.kind == callPiece && !q.obsolete() && q.call.sent < q.call.outSize {
			p.queue = append(p.queue, q)
		}
	}
}

// send passes a frame to the link, with its part of the body. That is copied, since a link does not tell when it has written it.
func (p *callPeer) send(q *queuedFrame) bool {
	x, n := q.call, 0
	switch {
	case q.kind == callPiece:
		q.size, n = x.sent, min(x.outSize-x.sent, pieceBytes)
	case q.kind == callOpen && len(q.head)+x.outSize <= pieceBytes:
		n = x.outSize
	}
	b := q.encode(n)
	for i, end := 0, len(b)+n; len(b) < end; i++ {
		b = append(b, x.out[i][:min(len(x.out[i]), end-len(b))]...)
	}
	if !p.all.links.Send(p.node, peerlink.Bulk, peerlink.Call, b) {
		return false
	}
	if p.sent += uint64(len(b) + frameOverhead); p.sent-p.marked >= markBytes {
		p.mark()
	}
	if q.kind == callOpen || q.kind == callPiece {
		x.advance(n)
	}
	return true
}

// advance notes that the link has taken n more bytes of the body. The last ones of a response end the call.
func (x *call) advance(n int) {
	x.opened, x.sent = true, x.sent+n
	for n > 0 && n >= len(x.out[0]) {
		n, x.out = n-len(x.out[0]), x.out[1:]
	}
	if n > 0 {
		x.out[0] = x.out[0][n:]
	}
	if x.served && x.sent == x.outSize {
		x.end(nil)
	}
}

// mark asks the node for an ack. A lane keeps the order, so the frames before it have then arrived, or are lost.
func (p *callPeer) mark() {
	p.marked = p.sent
	p.signal(peerlink.Bulk, callMark, p.all.epoch, p.sent)
}

func (p *callPeer) signal(lane peerlink.Lane, kind callKind, epoch, count uint64) bool {
	f := callFrame{kind: kind, epoch: epoch, id: count}
	return p.all.links.Send(p.node, lane, peerlink.Call, f.encode(0))
}

// resend goes on after the link had no room, or a mark or its ack may have been lost.
func (p *callPeer) resend() {
	p.mu.Lock()
	defer p.unlock()
	p.resending = false
	switch p.queue = slices.DeleteFunc(p.queue, queuedFrame.obsolete); {
	case len(p.queue) == 0:
	case !p.signal(peerlink.Urgent, callAck, 0, 0): // an ack of nothing, which tells a missing link from a full lane
		p.endAll("can't be reached")
	default:
		if p.sent-p.acked >= windowBytes {
			p.mark()
		}
		p.flush()
	}
}

// endAll ends all calls, in an order that a simulation can repeat.
func (p *callPeer) endAll(why string) {
	p.queue, p.marked, p.acked = nil, p.sent, p.sent
	for _, x := range slices.SortedFunc(maps.Values(p.calls), func(a, b *call) int {
		return cmp.Or(cmp.Compare(a.id, b.id), cmp.Compare(a.service, b.service), cmp.Compare(a.epoch, b.epoch))
	}) {
		x.end(x.failure(why))
	}
}
