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
	// each may have a sixteenth of maxQueued.
	maxQueued       = 16 << 20
	maxQueuedForAll = 128 << 20
)

// receiveAnswer passes a message on to the account that it is for, on the reading goroutine of the relay.
func (a *API) receiveAnswer(m *wire.Message) {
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
	if bytes.HasPrefix(subject, []byte(fetchToken)) {
		var number []byte
		number, subject, _ = bytes.Cut(subject, []byte("."))
		if acc.holdsBack(number, subject, topic != nil) {
			return
		}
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
	acc.deliver(subject, m)
}

// deliver sends a message to the clients of the account.
func (acc *account) deliver(subject []byte, m *wire.Message) {
	conn := acc.connection()
	if conn == nil {
		return
	}
	if int64(conn.Pending()) > acc.api.maxQueued.Load() {
		acc.api.stats.dropped.Add(1)
		acc.api.limited.Warn("messages to a NATS client are dropped, because it reads too slowly", acc.client.Principal.String(), "").
			Stringer("principal", acc.client.Principal).Send()
		return
	}
	conn.PublishReply(subject, m.Reply, m.Header, m.Payload)
}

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

// reads reports whether the account may read a topic now. Only the reading goroutine of the relay may call it.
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
