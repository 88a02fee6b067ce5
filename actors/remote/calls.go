package remote

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
)

// Service selects the handler of a call. The numbers are never reused.
type Service uint8

// The services of gateway/broker.
const (
	Append Service = 1
	Read   Service = 2
	// ReadFollower is Read at a replica that does not lead. A node that does not know a service rejects the call.
	ReadFollower Service = 3
	// Share acquires and acknowledges records of a share group.
	Share Service = 8
)

const (
	// maxCallBody bounds the body of a request or a response, in bytes. A batch is at most as large as a produce request, 100 MiB.
	maxCallBody = 128 << 20
	// maxCallHead bounds their heads, in bytes.
	maxCallHead = 256 << 10
	// maxCalls bounds the calls that are in flight between two nodes. Most of them are long polls.
	maxCalls = 1 << 18
)

// CallLinks is the part of the relay (actors/network/relay) that Calls use.
type CallLinks interface {
	Handle(k peerlink.Kind, f func(from msg.NodeID, payload []byte))
	Send(to msg.NodeID, lane peerlink.Lane, k peerlink.Kind, payload ...[]byte) bool
}

// Calls sends requests with binary bodies to other nodes, and serves theirs. It is safe for concurrent use. Callbacks may run on
// the goroutine that also receives raft's entries, so they must neither block nor read from a disk.
type Calls struct {
	links    CallLinks
	clock    clock.Clock
	epoch    uint64
	handlers [256]atomic.Pointer[func(*Incoming)]
	closed   atomic.Bool

	mu    sync.Mutex
	peers map[msg.NodeID]*callPeer
}

// NewCalls returns Calls that receive frames at once. Requests are rejected until their service has a handler.
func NewCalls(links CallLinks, c clock.Clock) *Calls {
	calls := &Calls{links: links, clock: c, epoch: uint64(c.Now().UnixNano()), peers: map[msg.NodeID]*callPeer{}}
	links.Handle(peerlink.Call, func(from msg.NodeID, payload []byte) {
		if f, err := decodeCallFrame(payload); err == nil { // otherwise its call times out
			calls.peer(from).receive(&f)
		}
	})
	return calls
}

// Serve sets the handler of a service.
func (c *Calls) Serve(s Service, handle func(*Incoming)) { c.handlers[s].Store(&handle) }

// Request is a call to another node.
type Request struct {
	To      msg.NodeID
	Service Service
	// Head is small. Body is sent as the concatenation of its parts. Neither may be modified before Done.
	Head []byte
	Body [][]byte
	// Timeout covers the whole call, on both nodes.
	Timeout time.Duration
	// Accept, if it is set, gets the head of the response and the size of its body before that is transferred, to reserve memory.
	// An error ends the call. Done is not called before Accept has returned.
	Accept func(head []byte, size int) error
	// Done is called once, never by Send or by cancel. It owns head and body. Beside the errors of the handler and of Accept,
	// NOT_LEADER_OR_FOLLOWER means that no handler has got the body, and REQUEST_TIMED_OUT that the outcome is unknown.
	Done func(head, body []byte, err error)
}

// Send begins a call. cancel ends it soon, on both nodes. After an error nothing was sent, and Done is not called: msg.ErrStopped
// after Close, msg.ErrMailboxFull for too many calls, or INVALID_REQUEST for too many bytes.
func (c *Calls) Send(q Request) (cancel func(), err error) {
	size, err := sizeOfBody(q.Head, q.Body)
	if err != nil {
		return nil, err
	}
	p := c.peer(q.To)
	p.mu.Lock()
	defer p.unlock()
	if c.closed.Load() {
		return nil, msg.ErrStopped
	}
	if len(p.calls) >= maxCalls {
		return nil, msg.ErrMailboxFull
	}
	p.lastID++
	x := p.begin(callKey{c.epoch, p.lastID, false}, q.Timeout)
	x.service, x.accept = q.Service, q.Accept
	x.received = func(body []byte, err error) { q.Done(x.head, body, err) }
	x.open(q.Head, q.Body, size, uint32(max(q.Timeout, 0).Milliseconds()))
	return func() { c.clock.AfterFunc(0, func() { x.giveUp("had not responded when the request was cancelled") }) }, nil
}

func sizeOfBody(head []byte, body [][]byte) (size int, err error) {
	for _, part := range body {
		size += len(part)
	}
	if len(head) > maxCallHead || size > maxCallBody {
		return 0, msg.Malformedf("can't send %d and %d bytes to another node: the limits are %d for a head and %d for a body", len(head),
			size, maxCallHead, maxCallBody)
	}
	return size, nil
}

// Incoming is a request of another node. Its handler ends it with Respond or Fail, on any goroutine, at any time.
type Incoming struct {
	From msg.NodeID
	Head []byte
	// Size is that of the body, in bytes.
	Size int

	call *call
}

// Receive calls f with the body, which f owns, or with an error if the call has ended before it is complete. A large body is only
// transferred now, so reserve Size before. f may be called before Receive returns.
func (in *Incoming) Receive(f func(body []byte, err error)) {
	x := in.call
	x.peer.mu.Lock()
	defer x.peer.unlock()
	if x.received = f; x.err != nil {
		x.deliver(x.err)
		return
	}
	x.pull()
}

// OnCancel calls f if nobody waits for the response any more: the request was cancelled or has timed out, or its node is lost. If that
// has happened already, it calls f before it returns.
func (in *Incoming) OnCancel(f func()) {
	x := in.call
	x.peer.mu.Lock()
	defer x.peer.unlock()
	if x.cancelled = f; x.err != nil {
		x.peer.later(f)
	}
}

// Respond sends the response. release, unless it is nil, is called once when head and body are no longer used, whether or not they
// were sent, possibly before Respond returns.
func (in *Incoming) Respond(head []byte, body [][]byte, release func()) {
	x := in.call
	size, err := sizeOfBody(head, body)
	x.peer.mu.Lock()
	defer x.peer.unlock()
	x.cancelled = nil
	if err != nil {
		x.abort(err)
	}
	if x.ended {
		x.peer.later(release)
		return
	}
	x.release = release
	x.open(head, body, size, 0)
}

// Fail ends the call with an error, of which the other node gets Kafka's code and the text.
func (in *Incoming) Fail(err error) {
	x := in.call
	x.peer.mu.Lock()
	defer x.peer.unlock()
	x.cancelled = nil
	x.abort(err)
}

// PeerDown ends all calls to and from a node that can't be reached any more.
func (c *Calls) PeerDown(node msg.NodeID) {
	p := c.peer(node)
	p.mu.Lock()
	defer p.unlock()
	p.endAll("was lost before it responded")
}

// Close ends all calls. After it, Send fails and requests are rejected.
func (c *Calls) Close() {
	c.closed.Store(true)
	c.mu.Lock()
	nodes := slices.Sorted(maps.Keys(c.peers))
	c.mu.Unlock()
	for _, node := range nodes {
		p := c.peer(node)
		p.mu.Lock()
		p.endAll("had not responded when this node stopped")
		p.unlock()
	}
}

func (c *Calls) peer(node msg.NodeID) *callPeer {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.peers[node] == nil {
		c.peers[node] = &callPeer{all: c, node: node, calls: map[callKey]*call{}}
	}
	return c.peers[node]
}
