package publish

import (
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

// Options of an API.
type Options struct {
	Node msg.NodeID
	// Dial connects to the node's own NATS server. Token authenticates the connection.
	Dial  func() (net.Conn, error)
	Token string
	// HasSubscribers reports whether any client or node in the cluster subscribes to a subject.
	HasSubscribers func(subject string) bool
	// Pace receives a function that calls done once everything published before has been read. It lets the node slow
	// down publishers that send faster than messages are read.
	Pace func(flush func(done func()))
	// Image returns the cluster metadata as this node knows it. Directory finds local partitions, and the leaders of
	// all.
	Image     func() *metadata.Image
	Directory msg.Directory
	// Broker has the queues of the partitions, and creates missing topics.
	Broker *broker.Broker
	// Static are the broker configs from flags, environment and file.
	Static map[string]string
	// Schemas is the schema registry, for topics that accept only registered schemas. If nil, they accept all.
	Schemas validate.Schemas
	Clock   clock.Clock
	Log     zerolog.Logger
	// HeldBytes limits the size of all in-flight messages, PartitionBytes of those for one partition. The defaults are
	// 32 and 8 MiB.
	HeldBytes, PartitionBytes int64
}

const (
	defaultHeldBytes      = 32 << 20
	defaultPartitionBytes = 8 << 20
)

// API receives the messages that clients publish. It is safe for concurrent use.
type API struct {
	o       Options
	conn    *wire.Conn
	configs *validate.Configs
	stats   counters
	limited *loglimit.Limiter

	// The fields up to inbox belong to the reading goroutine, on which the connection delivers messages.
	fresh     bool   // image and now are up to date for the current round of messages
	round     uint64 // counts the rounds
	image     *metadata.Image
	now       time.Time
	parsed    parsedMessage
	headers   []record.Header
	appenders map[msg.TopicPartition]*appender
	routes    map[string]*route // by subject
	creating  topicCreation
	backlogs  map[string]*backlog // by the hash of the principal
	// dirty are the appenders with an unfinished batch. overloaded is a load that exceeds its limit, or nil.
	dirty      []*appender
	overloaded *load
	// replies is the connection for acknowledgements of forwarded messages, nil until the first is requested. inbox is
	// the prefix of their subjects; it is unique to this process.
	replies *wire.Conn
	inbox   string

	peers sync.Map // flow control towards other nodes: msg.NodeID → *peer

	// inFlight is the size of everything in flight. released is signaled when it shrinks.
	inFlight load
	released chan struct{}
	// validating has what is in backlogs, which is not in flight yet.
	validating *budget.Budget

	// unanswered and parked, the number of messages that wait for their topics, tell a stop what it has to wait for.
	unanswered unanswered
	parked     atomic.Int64

	closing  chan struct{}
	interest interest
}

// Open connects to the NATS server and begins to accept messages.
func Open(o Options) (*API, error) {
	if o.HeldBytes == 0 {
		o.HeldBytes = defaultHeldBytes
	}
	if o.PartitionBytes == 0 {
		o.PartitionBytes = defaultPartitionBytes
	}
	api := &API{
		o: o, configs: validate.NewConfigs(o.Node, o.Static), limited: loglimit.New(o.Log, o.Clock),
		image: o.Image(), now: o.Clock.Now(), inbox: fmt.Sprintf("_INBOX.way-%d-%d.", o.Node, o.Clock.Now().UnixMilli()),
		appenders: map[msg.TopicPartition]*appender{}, routes: map[string]*route{}, creating: newTopicCreation(),
		released: make(chan struct{}, 1), closing: make(chan struct{}),
		backlogs: map[string]*backlog{}, validating: budget.New(2 * maxBacklogBytes),
	}
	api.inFlight.limit = o.HeldBytes
	var err error
	api.conn, err = wire.Open(wire.Options{
		Dial: o.Dial, Token: o.Token, Name: fmt.Sprintf("node-%d-publishers", o.Node), Idle: api.idle, Lost: api.connectionLost,
		Clock: o.Clock, Log: o.Log,
	})
	if err != nil {
		return nil, fmt.Errorf("opening the NATS API for publishing: %w", err)
	}
	api.openInterest()
	api.conn.Subscribe(protocol.PublishAny, wire.QueueGroup, api.receive)
	api.Changed()
	api.conn.Sync()
	o.Pace(api.conn.Flush)
	return api, nil
}

// connectionLost counts lost connections. Messages that were in flight on them are lost.
func (api *API) connectionLost() { api.stats.broken.Add(1) }

// receiveAsLeader handles a message for a partition that this node led when it subscribed to the partition's subject.
func (api *API) receiveAsLeader(id msg.TopicPartition, topic string, m *wire.Message) {
	if p := api.read(m); p != nil {
		api.appender(id, topic).accept(p)
	}
}

// read parses a message. If that fails, it answers with an error and returns nil.
func (api *API) read(m *wire.Message) *parsedMessage {
	if !api.fresh {
		api.refresh()
	}
	api.stats.messages.Add(1)
	api.stats.bytes.Add(int64(len(m.Header) + len(m.Payload)))
	var err error
	if api.headers, err = api.parsed.read(m, api.now.UnixMilli(), api.headers); err == nil {
		err = api.parsed.checkStream(api.image)
	}
	if err != nil {
		api.reject(m, api.parsed.reply, err)
		return nil
	}
	if api.parsed.mark {
		api.answerMark(m, api.parsed.markValue)
		return nil
	}
	return &api.parsed
}

// appender returns the appender of a partition.
func (api *API) appender(id msg.TopicPartition, topic string) *appender {
	a := api.appenders[id]
	if a == nil {
		a = &appender{api: api, id: id, topic: topic, stream: protocol.TopicToken(topic), load: load{limit: api.o.PartitionBytes}}
		api.appenders[id] = a
	}
	return a
}

// park stores a message for later. The returned function passes it to f, and must be called on the reading goroutine.
func (api *API) park(m *wire.Message, f func(*parsedMessage)) func() {
	size := sizeOf(m)
	api.inFlight.add(size, api.now)
	kept := m.Clone()
	api.parked.Add(1)
	return func() {
		defer api.parked.Add(-1)
		api.release(size)
		if p := api.read(kept); p != nil {
			f(p)
		}
	}
}

// sizeOf is the memory that a stored message takes, in bytes.
func sizeOf(m *wire.Message) int64 {
	return int64(len(m.Header) + len(m.Payload) + len(m.Reply) + messageOverhead)
}

// onReader calls f on the reading goroutine. After Close, that goroutine has ended, and f is not called.
func (api *API) onReader(f func()) {
	api.conn.Flush(func() {
		select {
		case <-api.closing:
		default:
			f()
		}
	})
}

// idle runs when all messages received so far are handled. It posts the collected batches, and waits if too much is in
// flight.
func (api *API) idle() {
	api.postCollected()
	api.removeEmptyBacklogs()
	if !api.throttleForTopics() {
		api.throttle()
	}
	api.fresh = false
}

func (api *API) postCollected() {
	for i, a := range api.dirty {
		a.dirty = false
		a.seal()
		api.dirty[i] = nil
	}
	api.dirty = api.dirty[:0]
	clear(api.headers)
	api.headers = api.headers[:0]
	api.parsed = parsedMessage{}
}

// refresh updates the time and the cluster metadata, once per round of messages.
func (api *API) refresh() {
	api.fresh = true
	api.round++
	api.now = api.o.Clock.Now()
	if image := api.o.Image(); image != api.image {
		api.image = image
		api.removeDeletedTopics()
	}
}

// removeDeletedTopics removes the state of deleted topics.
func (api *API) removeDeletedTopics() {
	for id, a := range api.appenders {
		if _, ok := api.image.TopicByID(id.Topic); !ok && a.bytes.Load() == 0 {
			delete(api.appenders, id)
		}
	}
	clear(api.routes)
}
