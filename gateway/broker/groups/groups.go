package groups

import (
	"cmp"
	"sync"
	"sync/atomic"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/quota"
)

// Options configure Groups.
type Options struct {
	Node msg.NodeID
	// Image returns the cluster metadata as this node knows it.
	Image func() *metadata.Image
	// System runs the sessions.
	System *actors.System
	// Coordinate sends a request to a group's coordinator, on whichever node it is. It calls done once, on any goroutine.
	Coordinate func(group string, q route.Request, done func(error))
	// Tell sends a notification to the other nodes, which pass it to Hear.
	Tell func([]byte)
	// Audit gets the resets of offsets. It may be nil.
	Audit *audit.Log
	// Authority decides what clients may do, and Quotas limit what they read. Nil allows everything, and limits nothing.
	Authority *auth.Authority
	Quotas    *quota.Quotas
	// Activity counts what clients do. It may be nil.
	Activity *activity.Monitor
	// Reader reads partitions.
	Reader *fetch.Reader
	// Decoder has the memory for decoding batches, and for what members keep.
	Decoder *expand.Decoder
	// Members limits the number of sessions of one principal on this node. The default is 10,000.
	Members int
	Clock   clock.Clock
}

// Limits for one principal on a node. All principals together may have twice as much, and each gets a share of that.
const (
	// maxMembers is the default for the number of group members. Another one is rejected.
	maxMembers = 10_000
	// MaxQueuedBytes limits the requests that are not handled yet. Another one is rejected.
	MaxQueuedBytes = 16 << 20
	// maxRetryingBytes limits the requests that wait for coordinators. Another one is rejected.
	maxRetryingBytes = 64 << 20
	// maxUnacknowledgedBytes limits what members remember of their deliveries. Beyond it they get fewer records at a time.
	maxUnacknowledgedBytes = 32 << 20
)

// Groups serves the requests to consumer groups that arrive at one node. It is safe for concurrent use.
type Groups struct {
	o Options
	// members, queued, retrying and unacknowledged are the budgets for the limits of a principal.
	members, queued, retrying, unacknowledged *budget.Budget

	delivered atomic.Uint64
	// coordinating counts the requests that are at coordinators, and givingUp means that they are not retried any more (stop.go).
	coordinating atomic.Int64
	givingUp     atomic.Bool

	// opening is held from the search for a member's session until it has one, so that it never gets two. It is locked before mu.
	opening sync.Mutex

	mu         sync.Mutex
	closed     bool
	sessions   map[memberKey]*session
	lastNumber int64
	// lastVersion is the highest version of a session that this node has opened or heard of.
	lastVersion int64
}

// memberKey identifies a member.
type memberKey struct{ group, member string }

// New returns Groups without sessions.
func New(o Options) *Groups {
	o.Members = cmp.Or(o.Members, maxMembers)
	g := &Groups{o: o, sessions: map[memberKey]*session{}, unacknowledged: budget.New(2 * maxUnacknowledgedBytes),
		members: budget.New(2 * o.Members), queued: budget.New(2 * MaxQueuedBytes), retrying: budget.New(2 * maxRetryingBytes)}
	g.o.Coordinate = g.watchForStop(o.Coordinate)
	o.Authority.OnChange(g.rightsChanged)
	return g
}

// find returns a member's session on this node, or nil.
func (g *Groups) find(k memberKey) *session {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.sessions[k]
}

// Stats are a node's metrics for group members.
type Stats struct {
	// Members is the number of sessions.
	Members int
	// Delivered is the number of deliveries since the start.
	Delivered uint64
}

// Stats returns the current metrics.
func (g *Groups) Stats() Stats {
	g.mu.Lock()
	defer g.mu.Unlock()
	return Stats{Members: len(g.sessions), Delivered: g.delivered.Load()}
}
