package consume

import (
	"fmt"
	"net"
	"sync"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/led"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/gateway/quota"
)

// Options of a Consumers.
type Options struct {
	Node msg.NodeID
	// Dial connects to the node's own NATS server. Token authenticates the connection as one of the node itself.
	Dial  func() (net.Conn, error)
	Token string
	// SyncRelay waits until the connection that serves authenticated clients has read what is queued for it. It may be nil.
	SyncRelay func()
	// Bus carries the announcements of tails, and knows their subscribers. Logins returns nil unless clients authenticate.
	Bus    Bus
	Logins func() Logins
	// HasSubscribers reports whether any client or node in the cluster subscribes to a subject.
	HasSubscribers func(subject string) bool
	// Image returns the cluster metadata as this node knows it. Directory finds local partitions, and the leaders of
	// all. System has the actors of this node, and addresses those of others.
	Image     func() *metadata.Image
	Directory msg.Directory
	// InUse lists the local partitions that clients write to.
	InUse  func() []msg.TopicPartition
	System *actors.System
	Clock  clock.Clock
	Log    zerolog.Logger
	// Starts has heard of the changes of leadership so far.
	Starts *Starts
	// Static has the broker configs from the node's flags, environment and configuration file.
	Static map[string]string
	// Broker serves the requests to groups.
	Broker *broker.Broker
	// Authority decides what clients that have logged in may do.
	Authority *auth.Authority
	// Quotas limit what clients read. If nil, there are none.
	Quotas *quota.Quotas
	// Expansion is the node's memory for what requests and stored batches expand to. If nil, it has no limit.
	Expansion *budget.Budget
}

// Consumers serves all reading clients of a node. It is safe for concurrent use.
type Consumers struct {
	o    Options
	conn *wire.Conn
	// tails is for the tails that leaders send themselves, and local for those of feeds. They are separate connections, since the server
	// slows down one whose messages go to subscribers that fall behind.
	tails, local *wire.Conn
	led          *led.Subjects
	dispatcher   actors.Ref
	encoding     atomic.Pointer[defaultEncoding]
	// saving counts the requests of workers that wait for their outcomes to be saved.
	saving atomic.Int64

	mu           sync.Mutex
	closed       bool
	lastNumber   int64
	readers      map[msg.TopicPartition]*reader
	rackReaders  map[msg.TopicPartition]*reader // of partitions that are led elsewhere (rack.go, failover.go)
	feeds        map[string]*feed               // by topic
	checkTimer   clock.Timer                    // checks regularly for tail subscribers
	checksToSkip int                            // how many checks to skip; only used by runChecks
	// unusedEnds has the log ends of the open partitions that nobody writes to, from their last checks. Such a partition has no reader
	// until the check after its next write, and a tail that has begun meanwhile must include that write.
	unusedEnds map[msg.TopicPartition]int64
	// lastTails are the readers that continue tails after EndReads.
	lastTails map[msg.TopicPartition]*reader
	// image is that of the last forgetDeletedEnds.
	image *metadata.Image
}

// Open connects to the NATS server and begins to answer requests.
func Open(o Options) (*Consumers, error) {
	c := &Consumers{o: o, readers: map[msg.TopicPartition]*reader{}, rackReaders: map[msg.TopicPartition]*reader{},
		unusedEnds: map[msg.TopicPartition]int64{}, lastTails: map[msg.TopicPartition]*reader{}, image: o.Image(),
		feeds: map[string]*feed{}}
	if err := c.connect(); err != nil {
		return nil, fmt.Errorf("opening the NATS API for reading: %w", err)
	}
	var err error
	if c.dispatcher, err = o.System.Spawn(actors.Spec{Name: "native-dispatcher", MailboxBytes: 2 * groups.MaxQueuedBytes,
		New: func() actors.Actor { return dispatcher{o.Broker.Groups(), c} }}); err != nil {
		c.conn.Close()
		c.tails.Close()
		c.local.Close()
		return nil, fmt.Errorf("opening the NATS API for reading: %w", err)
	}
	c.led = led.NewSubjects(led.Options{
		Conn: c.conn, Queue: leaders, Subject: protocol.LeaderFetchSubject, Image: o.Image, Clock: o.Clock,
		Handle: c.receiveLeaderFetch, Unknown: c.refuseUnknown,
	})
	c.conn.Subscribe(protocol.GroupAny, wire.QueueGroup, func(m *wire.Message) { c.ReceiveRequest(unauthenticated, m) })
	c.conn.Subscribe(protocol.FetchAny, wire.QueueGroup, c.ReceiveFetch)
	c.conn.Sync()
	c.runChecks()
	return c, nil
}

func (c *Consumers) connect() (err error) {
	o := wire.Options{Dial: c.o.Dial, Token: c.o.Token, Name: fmt.Sprintf("node-%d-readers", c.o.Node), Clock: c.o.Clock, Log: c.o.Log}
	o.Failed = func(subject []byte) { c.o.Broker.Activity().Sender(subject).Add(activity.Errors, 1) }
	if c.conn, err = wire.Open(o); err != nil {
		return err
	}
	o.Name = fmt.Sprintf("node-%d-tails", c.o.Node)
	if c.tails, err = wire.Open(o); err != nil {
		c.conn.Close()
		return err
	}
	o.Name, o.Token = fmt.Sprintf("node-%d-feeds", c.o.Node), bus.LocalToken
	if c.local, err = wire.Open(o); err != nil {
		c.conn.Close()
		c.tails.Close()
	}
	return err
}

// Divert has the contract of wire.Conn.Divert, for the responses to fetches and group requests.
func (c *Consumers) Divert(prefix string, handle func(*wire.Message)) { c.conn.Divert(prefix, handle) }

// Lead subscribes for partitions that this node already leads.
func (c *Consumers) Lead(all ...msg.TopicPartition) {
	for _, id := range all {
		if p, here := c.o.Directory.Partition(id); here {
			c.noteUnusedEnd(id, p.View().State())
		}
	}
	c.led.Lead(all...)
}

// LeadershipChanged is called on the partition's actor whenever the leadership of a local partition changes, or the
// partition becomes idle or is used again.
func (c *Consumers) LeadershipChanged(id msg.TopicPartition, s *msg.State) {
	switch {
	case !s.Leads(c.o.Node):
		c.led.Leave(id)
		c.stopReader(id)
	case s.Idle:
		c.led.Lead(id)
		c.stopUnusedReader(id)
	default:
		c.led.Lead(id)
		c.startReader(id, s.LastStable)
		c.noteUnusedEnd(id, s) // a new topic gets no reader until the metadata has it
	}
}

// Changed must be called after every change of the cluster metadata. A new topic may have leaders before the metadata has
// it.
func (c *Consumers) Changed() {
	c.led.Changed()
	c.forgetDeletedEnds()
}
