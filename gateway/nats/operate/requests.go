package operate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/payload"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/gateway/validate"
)

const (
	// maxInFlight is the maximum number of requests in flight of one principal. All together may have twice as many.
	maxInFlight = 256
	// maxPending is the maximum size of the responses that are queued for the NATS server. Above it, requests are rejected.
	maxPending = 32 << 20
	// defaultTimeout is the time limit for a change, maxTimeout the highest limit that a client can request.
	defaultTimeout = 30 * time.Second
	maxTimeout     = time.Hour
)

// Options of an API.
type Options struct {
	Node msg.NodeID
	// Dial connects to the node's own NATS server. Token authenticates the connection.
	Dial  func() (net.Conn, error)
	Token string
	// Image returns the cluster metadata as this node knows it. Directory knows the leaders. At finds actors on any
	// node.
	Image     func() *metadata.Image
	Directory msg.Directory
	At        msg.Locate
	Admin     *admin.Client
	Configs   *validate.Configs
	// ProducerID calls its argument with a new, unique producer id.
	ProducerID func(func(int64, error))
	// EnsureTransactions calls its argument when there are transaction coordinators, or with the reason why there are none.
	// Transactions sends a request to the coordinator of a transactional id, on whichever node that is.
	EnsureTransactions func(func(*metadata.Topic, error))
	Router             route.Router
	// WhenOpen calls its argument when a topic can be published to, or after a timeout.
	WhenOpen func(msg.TopicID, func())
	// Authority decides what clients that have logged in may do.
	Authority *auth.Authority
	// Expansion is the node's memory for what requests expand to. If nil, it has no limit.
	Expansion *budget.Budget
	Clock     clock.Clock
	Log       zerolog.Logger
}

// API answers administration requests. It is safe for concurrent use.
type API struct {
	o        Options
	conn     *wire.Conn
	inFlight *budget.Budget
	// turns lets few requests at a time describe topics. Principals take turns at it.
	turns *budget.Budget
}

// Open connects to the NATS server and begins to answer requests.
func Open(o Options) (*API, error) {
	api := &API{o: o, inFlight: budget.New(2 * maxInFlight), turns: budget.New(2)}
	var err error
	api.conn, err = wire.Open(wire.Options{Dial: o.Dial, Token: o.Token, Name: fmt.Sprintf("node-%d-operators", o.Node), Clock: o.Clock,
		Log: o.Log})
	if err != nil {
		return nil, fmt.Errorf("opening the NATS API for administration: %w", err)
	}
	api.conn.Subscribe(protocol.AdminAny, wire.QueueGroup, func(m *wire.Message) { api.Receive(nil, m) })
	api.conn.Sync()
	return api, nil
}

// Close closes the connection. Requests in flight are not answered.
func (api *API) Close() { api.conn.Close() }

// request is a request that has not been answered yet.
type request struct {
	api   *API
	from  *auth.Client // nil for a client that did not have to log in
	verb  string
	reply []byte
	body  []byte
	once  sync.Once
	// slot and memory are held until the response is sent.
	slot, memory budget.Reservation
	turn         budget.Reservation
}

// verbs maps each verb to its handler.
var verbs = map[string]func(*request){
	protocol.ListTopics: (*request).listTopics, protocol.DescribeTopics: (*request).describeTopics,
	protocol.CreateTopics: (*request).createTopics, protocol.DeleteTopics: (*request).deleteTopics,
	protocol.CreatePartitions: (*request).createPartitions, protocol.AlterConfigs: (*request).alterConfigs,
	protocol.DescribeCluster: (*request).describeCluster, protocol.InitProducerID: (*request).initProducerID,
	protocol.InitTransactions: (*request).initTransactions, protocol.EndTransaction: (*request).endTransaction,
	protocol.ListGroups: (*request).listGroups, protocol.DeleteGroups: (*request).deleteGroups,
}

// Receive handles a request of a client, which is nil if it did not have to log in. Without a reply subject it does nothing,
// so that no change is made without a result. It does not block, and does not keep the message.
func (api *API) Receive(from *auth.Client, m *wire.Message) {
	if len(m.Reply) == 0 {
		return
	}
	r := &request{api: api, from: from, verb: protocol.Parse(string(m.Subject)).Verb, reply: bytes.Clone(m.Reply),
		body: bytes.Clone(m.Payload)}
	principal := auth.Anonymous
	if from != nil {
		principal = from.Principal
	}
	r.slot, r.memory, r.turn = api.inFlight.For(principal), api.o.Expansion.For(principal), api.turns.For(principal)
	answer := verbs[r.verb]
	switch {
	case answer == nil:
		r.fail(msg.Errorf(kerr.InvalidRequest, "asking for %q: there is no such verb", r.verb))
	case !r.slot.TryGrow(1):
		r.fail(msg.Errorf(kerr.ThrottlingQuotaExceeded,
			"%s: %s has used its share of the requests in flight on this node, at most %d; nothing was done, try again", r.verb, principal,
			maxInFlight))
	case api.conn.Pending() > maxPending:
		r.fail(r.tooMuchQueued())
	default:
		r.start(answer)
	}
}

// start handles a request once its memory is reserved. A large one gets a goroutine, so that it delays no others.
func (r *request) start(handle func(*request)) {
	switch large, err := payload.Reserve(&r.memory, r.body); {
	case err != nil:
		r.fail(err)
	case r.verb == protocol.ListTopics || r.verb == protocol.DescribeTopics:
		go r.handleInTurn(handle)
	case large:
		go handle(r)
	default:
		handle(r)
	}
}

// handleInTurn handles a request that can take long although it is small. On the reading goroutine, a few dozen of them would make
// the server close the connection.
func (r *request) handleInTurn(handle func(*request)) {
	r.turn.Grow(nil, 1)
	defer r.turn.Release()
	if r.api.conn.Pending() > maxPending {
		r.fail(r.tooMuchQueued())
		return
	}
	handle(r)
}

func (r *request) tooMuchQueued() error {
	return msg.Errorf(kerr.ThrottlingQuotaExceeded, "%s: %d MiB of responses are queued on this node; nothing was done, try again", r.verb,
		maxPending>>20)
}

// read decodes the request into to. If that fails, it answers with an error and returns false.
func (r *request) read(to any) bool {
	body := r.body
	if r.body = nil; len(body) == 0 { // a timer may keep the request long after its response
		return true
	}
	if err := payload.Check(body); err != nil {
		r.fail(err)
		return false
	}
	if err := json.Unmarshal(body, to); err != nil {
		r.fail(msg.Errorf(kerr.InvalidRequest, "asking for %s: the payload is not the JSON that it takes: %v", r.verb, err))
		return false
	}
	return true
}

// timeout returns the time limit for a request of a client that asks for ms milliseconds.
func (r *request) timeout(ms int64) time.Duration {
	if ms <= 0 {
		return defaultTimeout
	}
	return min(time.Duration(min(ms, maxTimeout.Milliseconds()))*time.Millisecond, maxTimeout)
}

// respond answers the request. Only the first answer is sent.
func (r *request) respond(body any) { r.answer(nil, body) }

// fail answers with an error for the whole request.
func (r *request) fail(err error) {
	failure := model.ErrorOf(err)
	r.answer(wire.EndHeader(wire.AppendField(wire.AppendHeader(nil), protocol.ErrorName, failure.Name)), protocol.Failure{Error: failure})
}

func (r *request) tooLarge() error {
	return msg.Errorf(kerr.MessageTooLarge, "%s: the response exceeds the %d bytes of a message; request less at a time", r.verb,
		protocol.MaxPayload)
}

func (r *request) answer(header []byte, body any) {
	r.once.Do(func() {
		r.slot.Release()
		defer r.memory.Release()
		text, err := json.Marshal(body)
		if err != nil {
			r.api.o.Log.Error().Err(err).Str("verb", r.verb).Msg("an answer can't be written")
			return
		}
		if len(header)+len(text) > protocol.MaxPayload {
			failure := model.ErrorOf(r.tooLarge())
			header = wire.EndHeader(wire.AppendField(wire.AppendHeader(nil), protocol.ErrorName, failure.Name))
			text, _ = json.Marshal(protocol.Failure{Error: failure}) // it has nothing that could fail
		}
		r.api.conn.Publish(r.reply, header, text)
	})
}
