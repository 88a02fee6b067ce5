package transfer

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/time/rate"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/wal"
)

const (
	// pieceBytes is how much of a file one frame carries. piecesAhead is how many pieces are requested before the first
	// one has come, and the smallest window.
	pieceBytes  = 256 << 10
	piecesAhead = 4
	// maxPiecesAhead is what the transfers from one node share: 12 MiB. With the first pieces of three that have just begun, it still
	// fits into that node's queue for the link, and into a fetcher's mailbox.
	maxPiecesAhead = 48
	// maxFileTransfers limits how many partitions of a node fetch files at the same time from all near nodes, and from each distant
	// one. maxDistantFileTransfers limits all of them together.
	maxFileTransfers        = 4
	maxDistantFileTransfers = 16

	// maxRefusals is the number of invalid pieces that ends a file transfer.
	maxRefusals = 3
	// maxOfferAge is the longest time for which an offer is held, however busy it is: files that retention has deleted
	// take up disk space for as long.
	maxOfferAge = time.Hour
)

// These times are counted in raft's ticks, as those of elections are.
const (
	// requestTicks is how long a piece may take before it is requested again, and how often a file transfer that has to
	// wait reports to the leader that it is still there. StuckTicks is how long a file transfer may go without progress
	// before either end gives it up.
	requestTicks = 20
	StuckTicks   = 150
)

// Links sends messages about log files to other nodes; *peerlink.Links implements it. Incoming ones go to Node.HandleFrame.
type Links interface {
	// Send sends one frame made of the pieces, which the caller must not change afterwards. It returns false if there
	// is no link, or its queue is full.
	Send(to msg.NodeID, lane peerlink.Lane, k peerlink.Kind, payload ...[]byte) bool
}

// Options configure a Node.
type Options struct {
	System *actors.System
	Links  Links
	Log    zerolog.Logger
	// Rate is the limit until SetRate changes it.
	Rate int64
	// TickInterval is the interval of raft's clock.
	TickInterval time.Duration
	// RoundTrip returns the round trip to a node. It must not block.
	RoundTrip func(msg.NodeID) time.Duration
	// Degraded reports whether a partition lacks a replica until its files have arrived here. It must not block, and may be nil.
	Degraded func(msg.TopicPartition) bool
	// Receive is wal.Store.Receive of the store that has the log.
	Receive func(log string, m wal.Manifest) (*wal.Incoming, error)
	// Deliver gets the messages for replicas: all but those about pieces. It must not block, and may drop them.
	Deliver func(*Received)
}

// Node is a node's file transfers, in both directions. It is safe for concurrent use.
type Node struct {
	o     Options
	limit *rate.Limiter // for what is requested and what is served, together
	serve actors.Ref
	log   *loglimit.Limiter

	bytesIn, bytesOut atomic.Uint64

	mu sync.Mutex
	// offers are by partition and index, since each partition checks its own, and a lost disk makes thousands at once.
	offers map[msg.TopicPartition]map[uint64]*heldOffer
	// fetching are the transfers to this node, including those that wait for their turn.
	fetching map[msg.TopicPartition]*Status
	slots    slots
}

// New prepares a node's file transfers, and spawns the actor that serves pieces.
func New(o Options) *Node {
	f := &Node{o: o, offers: map[msg.TopicPartition]map[uint64]*heldOffer{}, fetching: map[msg.TopicPartition]*Status{}}
	f.limit = rate.NewLimiter(rate.Inf, pieceBytes)
	f.log = loglimit.New(o.Log, o.System.Clock())
	f.SetRate(o.Rate)
	ref, err := o.System.Spawn(actors.Spec{Name: "files", New: func() actors.Actor { return &server{f} }})
	if err != nil {
		o.Log.Error().Err(err).Msg("no files can be sent to other nodes")
	}
	f.serve = ref
	return f
}

// HandleFrame passes another node's message to the actor that it concerns. If that actor is not there, or too busy, the message is
// dropped, and the other node repeats it. The caller must not use the payload afterwards.
func (f *Node) HandleFrame(from msg.NodeID, payload []byte) {
	m, err := Decode(from, payload)
	if err != nil {
		f.log.Warn("a frame about files was rejected", fmt.Sprint("node ", from), err.Error()).Err(err).Int32("from", from).Send()
		return
	}
	switch m.Message.(type) {
	case PieceRequest, PieceRefused:
		_ = f.serve.Post(m)
	case PieceData, PieceUnavailable:
		_ = f.o.System.Lookup(fetchName(m.ID)).Post(m)
	default:
		f.bytesIn.Add(uint64(m.Bytes()))
		f.o.Deliver(m)
	}
}

// Send sends a message about a partition. It returns false if there is no link, or its queue is full.
func (f *Node) Send(to msg.NodeID, id msg.TopicPartition, m Message) bool {
	frame := m.frame()
	frame.id = id
	if !frame.kind.hasData() {
		return f.o.Links.Send(to, peerlink.Urgent, peerlink.Files, frame.encode())
	}
	sent := f.o.Links.Send(to, peerlink.Bulk, peerlink.Files, frame.encode(), frame.bytes)
	if sent {
		f.bytesOut.Add(uint64(len(frame.bytes)))
	}
	return sent
}

// Transferred returns how many bytes of pieces and entries came from other nodes, and how many went to them.
func (f *Node) Transferred() (in, out uint64) { return f.bytesIn.Load(), f.bytesOut.Load() }

// SetRate limits the bytes that are transferred in a second; 0 means no limit.
func (f *Node) SetRate(bytes int64) {
	if bytes == 0 {
		f.limit.SetLimit(rate.Inf)
		return
	}
	f.limit.SetBurst(max(int(bytes), pieceBytes))
	f.limit.SetLimit(rate.Limit(bytes))
}

// Reserve takes n bytes of the limit, and returns how long to wait before they may be transferred.
func (f *Node) Reserve(now time.Time, n int) (wait time.Duration) {
	for ; n > 0; n -= pieceBytes { // the limiter rejects more than its burst
		wait = f.limit.ReserveN(now, min(n, pieceBytes)).DelayFrom(now)
	}
	return wait
}

func (f *Node) ticks(n int) time.Duration { return time.Duration(n) * f.o.TickInterval }
