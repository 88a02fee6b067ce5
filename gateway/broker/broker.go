package broker

import (
	"io"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/leaders"
	"github.com/troupe/troupe/actors/remote"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/groupclient"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/broker/produce"
	"github.com/troupe/troupe/gateway/broker/producer"
	"github.com/troupe/troupe/gateway/broker/share"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/quota"
	"github.com/troupe/troupe/gateway/validate"
)

// Options configure a Broker.
type Options struct {
	Node msg.NodeID
	// Incarnation is that of this node's registration.
	Incarnation string
	// Image returns the cluster metadata as this node knows it.
	Image func() *metadata.Image
	// Directory has this node's partitions, and knows the leaders of all. Leaders waits for changes of those.
	Directory msg.Directory
	Leaders   *leaders.Watch
	// FallsBehind reports whether a node's disk or network is sick, so that its followers may stand still. It may be nil.
	FallsBehind func(msg.NodeID) bool
	// Reaches reports whether this node can reach another one. If it is nil, there are no others.
	Reaches func(msg.NodeID) bool
	// Silent reports whether this node has lost another one whose process may still run. If it is nil, there are no others.
	Silent func(msg.NodeID) bool
	// At finds an actor on any node.
	At msg.Locate
	// Calls carry records to and from the brokers of other nodes.
	Calls *remote.Calls
	// System runs the sessions of group members. TellMembers sends a hint to the other nodes, which pass it to Groups().Hear.
	System      *actors.System
	TellMembers func([]byte)
	// Admin sends requests to the controller.
	Admin *admin.Client
	// Configs resolves the configs of this node, and of topics.
	Configs *validate.Configs
	// Schemas is the schema registry, for topics that accept only registered schemas. If nil, they accept all.
	Schemas validate.Schemas
	// Authority decides what clients may do, and Quotas limit what they use. Nil allows everything, and limits nothing.
	Authority *auth.Authority
	Quotas    *quota.Quotas
	// Activity counts what clients do, and Audit logs what they change. Both may be nil.
	Activity *activity.Monitor
	Audit    *audit.Log
	// AppendBytes is produce.Options.HeldBytes.
	AppendBytes int
	// Memory is the budget for what requests expand to. Nil has no limit.
	Memory *budget.Budget
	Clock  clock.Clock
	Log    zerolog.Logger
	Random io.Reader
}

// Broker serves the clients of one node. It is safe for concurrent use.
type Broker struct {
	o           Options
	producerIDs producerIDs
	// administering has a slot for each administrative request in flight.
	administering *budget.Budget
	queues        *produce.Queues
	producer      *producer.Producer
	reader        *fetch.Reader
	decoder       *expand.Decoder
	groups        *groups.Groups
	groupClient   *groupclient.Client
	shares        *share.Shares
	deletions     deletions
	cutOffRound   atomic.Pointer[chan struct{}] // see NextCutOffRound
	inLongCut     atomic.Bool                   // the current cut has had a round
}

// New creates a broker.
func New(o Options) *Broker {
	b := &Broker{o: o, administering: budget.New(2 * maxAdministering), reader: newReader(&o)}
	b.deletions.logs = map[msg.TopicPartition]deletion{}
	b.cutOffRound.Store(new(make(chan struct{})))
	b.openAppends()
	b.openGroups()
	b.openShares()
	return b
}

// Admin returns the client for requests to the controller. It authorizes nothing.
func (b *Broker) Admin() *admin.Client { return b.o.Admin }

// Audit returns the audit log, which may be nil.
func (b *Broker) Audit() *audit.Log { return b.o.Audit }

// Activity returns what counts the requests of clients, which may be nil.
func (b *Broker) Activity() *activity.Monitor { return b.o.Activity }
