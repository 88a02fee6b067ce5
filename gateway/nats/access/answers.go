package access

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

const (
	// maxQueued is how many bytes may be queued for an account. What exceeds it is dropped: a client that does not read is
	// disconnected soon, and requests and deliveries are repeated. If more than maxQueuedForAll is queued for all accounts,
	// each may have only minQueued.
	maxQueued       = 64 << 20
	maxQueuedForAll = 128 << 20
	minQueued       = 1 << 20
)

// receiveRelayed handles a response that has come through the node's own server, on the reading goroutine of the relay.
func (a *API) receiveRelayed(m *wire.Message) {
	a.noteRelay()
	a.receiveAnswer(m)
}

// receiveAnswer passes a message on to the account that it is for.
func (a *API) receiveAnswer(m *wire.Message) {
	a.passing.Lock()
	defer a.passing.Unlock()
	token, subject, _ := bytes.Cut(m.Subject[len(a.inbox):], []byte("."))
	found, ok := a.byInbox.Load(string(token))
	if !ok {
		return // its clients have left
	}
	acc := found.(*account)
	if bytes.HasPrefix(subject, []byte(protocol.PublisherToken)) {
		_, subject, _ = bytes.Cut(subject, []byte("."))
		acc.receiveForPublisher(subject, m)
		return
	}
	topic := topicOf(m)
	read, subject := cutReadID(subject)
	if read != nil && !acc.passes(read, subject, m, topic != nil) {
		return
	}
	if topic != nil && !acc.reads(topic) {
		kind := protocol.StatusEnd
		if bytes.HasPrefix(subject, []byte("deliver.")) {
			kind = protocol.StatusIdle
		}
		acc.sendError(subject, kind, msg.Errorf(kerr.TopicAuthorizationFailed, "reading %s: %s may not do this any more", topic,
			acc.client.Principal))
		return
	}
	if topic != nil {
		acc.charge(m)
	}
	if read == nil {
		acc.deliver(subject, m)
	} else if conn := acc.connection(); conn != nil {
		conn.PublishReply(subject, m.Reply, m.Header, m.Payload)
	}
}

// deliver sends a message to the clients of the account, unless too much is queued for them.
func (acc *account) deliver(subject []byte, m *wire.Message) {
	if conn := acc.connection(); conn != nil && !acc.drops() {
		conn.PublishReply(subject, m.Reply, m.Header, m.Payload)
	}
}

// queued returns how many bytes are queued for the account's clients.
func (acc *account) queued() int {
	if conn := acc.connection(); conn != nil {
		return conn.Pending()
	}
	return 0
}

// drops reports whether too much is queued for another message, and then counts that as dropped.
func (acc *account) drops() bool {
	if int64(acc.queued()) <= acc.api.maxQueued.Load() {
		return false
	}
	acc.api.stats.dropped.Add(1)
	acc.api.limited.Warn("messages to a NATS client are dropped, because it reads too slowly", acc.client.Principal.String(), "").
		Stringer("principal", acc.client.Principal).Send()
	return true
}

// congested implements groups.Caller.Congested. A session outlives its account, so this looks for the current one.
func (a *API) congested(token string) bool {
	acc, ok := a.byInbox.Load(token)
	return ok && acc.(*account).isCongested()
}

// isCongested reports whether so much is queued for the account that its large reads have to wait.
func (acc *account) isCongested() bool { return int64(acc.queued()) > acc.api.maxQueued.Load()/8 }

// recordPrefix begins the header of every message with records, and is followed by the topic.
var recordPrefix = wire.AppendField(wire.AppendHeader(nil), protocol.TopicHeader, "")

// topicOf returns the topic of a message with records, or nil for any other.
func topicOf(m *wire.Message) []byte {
	if topic, bare := protocol.PositionTopic(m.Reply); bare {
		return []byte(topic)
	}
	rest, ok := bytes.CutPrefix(m.Header, recordPrefix[:len(recordPrefix)-len("\r\n")])
	if !ok {
		return nil
	}
	topic, _, _ := bytes.Cut(rest, []byte("\r"))
	return topic
}

// readable remembers which topics an account may read. Rights can end while records are on their way.
type readable struct {
	topics     map[string]bool
	generation uint64
}

// reads reports whether the account may read a topic now. The caller holds API.passing.
func (acc *account) reads(topic []byte) bool {
	r := &acc.readable
	if now := acc.api.generation.Load(); r.topics == nil || r.generation != now || len(r.topics) >= maxGrants {
		r.topics, r.generation = map[string]bool{}, now
	}
	may, known := r.topics[string(topic)]
	if !known {
		may = rights.Consume.Allows(acc.api.o.Authority, acc.client, string(topic))
		r.topics[string(topic)] = may
	}
	return may
}
