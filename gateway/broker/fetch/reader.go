package fetch

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/remote"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/quota"
)

// Options configure a Reader. They are those of the broker.
type Options struct {
	Node      msg.NodeID
	Image     func() *metadata.Image
	Directory msg.Directory
	// Calls carry reads to and from other nodes. Without them, Transport reads at those, unless it is nil too.
	Calls     *remote.Calls
	Transport Transport
	// FallsBehind reports whether a node's disk or network is sick, so that its followers may stand still. It may be nil.
	FallsBehind func(msg.NodeID) bool
	// ReadsInRack reports whether Request.InRack has an effect. If it is nil, it has none.
	ReadsInRack func() bool
	Authority   *auth.Authority
	Quotas      *quota.Quotas
	Memory      *budget.Budget
	Clock       clock.Clock
	Log         zerolog.Logger
}

// Transport reads at a leader on another node.
type Transport interface {
	// Read calls done once, at the latest after timeout or soon after cancel. Before that it calls keep for the bytes that it is about to
	// keep. If that returns false, the result ends before them, and has Needs if it is empty.
	Read(c *auth.Client, q *Request, leader msg.NodeID, timeout time.Duration, keep func(bytes int) bool, done func(Result)) (cancel func())
}

// Reader reads for the clients of one node, and serves the reads of other nodes. It is safe for concurrent use.
type Reader struct {
	o Options
	// waiting and transit are the budgets for maxWaitingOnNode and maxTransitBytes.
	waiting, transit *budget.Budget
	// rightsChanges counts the changes of ACLs and users.
	rightsChanges atomic.Uint64
	closing       chan struct{}
	indexes       *indexes
	requested     requested

	mu     sync.Mutex
	closed bool
	// watched has the waits, of which lastWait is the latest. checking means that the timer of checkLeaders is set.
	watched  map[watchKey]watched
	lastWait uint64
	checking bool
	// queued has an entry for each partition that is being read in the background, with what is to follow there.
	queued map[msg.TopicPartition][]func()
}

// New returns a reader, which serves other nodes at once.
func New(o Options) *Reader {
	r := &Reader{
		o: o, waiting: budget.New(2 * maxWaitingOnNode), transit: budget.New(2 * maxTransitBytes), closing: make(chan struct{}),
		watched: map[watchKey]watched{}, queued: map[msg.TopicPartition][]func(){}, indexes: newIndexes(o.Clock, o.Memory),
		requested: requested{logs: map[msg.TopicPartition]*requestedOffsets{}},
	}
	o.Authority.OnChange(r.rightsChanged)
	if o.Calls != nil {
		r.o.Transport = overCalls{o.Calls}
		o.Calls.Serve(remote.Read, func(in *remote.Incoming) { r.serve(in, false) })
		o.Calls.Serve(remote.ReadFollower, func(in *remote.Incoming) { r.serve(in, true) })
	}
	return r
}

var (
	// ErrLeaderMoves means that a node does not lead the partition, or no longer does.
	ErrLeaderMoves = msg.Errorf(kerr.NotLeaderForPartition, "the partition's leader moves: try again")

	errStopping  = msg.Errorf(kerr.BrokerNotAvailable, "the node is stopping: send the request to another one")
	errCancelled = msg.Errorf(kerr.RequestTimedOut, "the request ended while it waited for records: try again")
)

// Closing is closed by Close.
func (r *Reader) Closing() <-chan struct{} { return r.closing }

// Quotas returns those that the caller of an Unmetered read charges.
func (r *Reader) Quotas() *quota.Quotas { return r.o.Quotas }

// Close ends all waits with an error, and lets later ones fail.
func (r *Reader) Close() {
	r.mu.Lock()
	if !r.closed {
		r.closed = true
		close(r.closing)
	}
	r.mu.Unlock()
	for _, w := range r.waits(func(watchKey) bool { return true }) {
		w.end(errStopping)
	}
}

// inTurn runs f in the background, after those that were passed for the same partition. So a slow disk or an idle partition delays
// only its own reads, and thousands that one record wakes need only one buffer at a time.
func (r *Reader) inTurn(id msg.TopicPartition, f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	queue, running := r.queued[id]
	if r.queued[id] = append(queue, f); running {
		return
	}
	r.o.Clock.AfterFunc(0, func() {
		for all := r.takeQueued(id); len(all) > 0; all = r.takeQueued(id) {
			for _, f := range all {
				f()
			}
		}
	})
}

func (r *Reader) takeQueued(id msg.TopicPartition) []func() {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := r.queued[id]
	if r.queued[id] = nil; len(all) == 0 {
		delete(r.queued, id)
	}
	return all
}
