package access

import (
	"bytes"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/nats/consume"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

const (
	// maxGrants is how many decisions an account remembers, maxGrantSubject the length of their subjects.
	maxGrants       = 1000
	maxGrantSubject = 300
	// maxReply is the maximum length of a reply subject, which gets longer on its way.
	maxReply = 400
	// maxPublishing is how many bytes may be queued for the node's own server. Above it, nothing is read from clients.
	maxPublishing = 4 << 20
)

// grant is a decision about a subject.
type grant struct {
	// pass passes a message on. Its reply subject is in the account's inbox.
	pass func(acc *account, m *wire.Message)
	// err is why the account may not publish on the subject, or nil.
	err error
	// staging is the topic for delayed messages, or "". It is checked only for these, since a denial is logged and listed.
	staging string
	// fetch means that an error is answered as for a fetch. records means that the message can name a transaction.
	fetch, records bool
	// partition is that of a fetch.
	partition protocol.Address
	// groupRead marks a pull or a take.
	groupRead bool
	// toPartition means that the records are for a partition's subject, to which perhaps no node subscribes.
	toPartition bool
}

// receive handles a message of a client, on the reading goroutine of the account's connection.
func (acc *account) receive(m *wire.Message) {
	if acc.received = true; !acc.active.Load() {
		acc.activate()
	}
	g := acc.grants[string(m.Subject)]
	if image, generation := acc.api.o.Image(), acc.api.generation.Load(); g == nil || image != acc.image || generation != acc.generation {
		if image != acc.image || generation != acc.generation || len(acc.grants) >= maxGrants {
			clear(acc.grants)
			acc.image, acc.generation = image, generation
		}
		g = acc.decide(string(m.Subject))
		if len(m.Subject) <= maxGrantSubject {
			acc.grants[string(m.Subject)] = g
		}
	}
	err := g.err
	if err == nil && g.records {
		err = acc.checkTransaction(m.Header)
	}
	if err == nil && g.staging != "" && isDelayed(m.Header) {
		err = acc.check(rights.Produce, g.staging)
	}
	if err != nil {
		acc.refuse(m, g, err)
		return
	}
	if g.fetch {
		if err := acc.checkPause(m.Reply); err != nil {
			acc.failFetch(m.Reply, err)
			return
		}
		if err := consume.SetFetchHeader(m, acc.fetchHeader); err != nil {
			acc.refuse(m, g, err)
			return
		}
	}
	if g.toPartition && !receivable(m.Reply) && acc.api.o.Discards(m.Subject) {
		return
	}
	reply := m.Reply
	switch m.Reply = acc.replySubject(reply, g.records && acc.namesPublisher(m.Header)); {
	case m.Reply != nil && g.fetch:
		if err := acc.api.fetches.admit(acc, g, m); err != nil {
			acc.failFetch(reply, err)
		}
		return
	case m.Reply != nil && g.groupRead:
		m.Reply = readID{number: acc.api.reads.Add(1)}.addTo(acc, m.Reply)
	}
	g.pass(acc, m)
}

func (acc *account) failFetch(reply []byte, err error) {
	if receivable(reply) {
		acc.sendError(reply, protocol.StatusEnd, err)
	}
}

// replySubject returns the reply subject with which a message is passed on. It is valid until the next call.
func (acc *account) replySubject(reply []byte, named bool) []byte {
	switch heard := receivable(reply); {
	case named && heard:
		acc.reply = append(append(append(acc.reply[:0], acc.publisher...), '.'), reply...)
	case named:
		acc.reply = append(acc.reply[:0], acc.publisher...)
	case heard:
		acc.reply = append(append(acc.reply[:0], acc.caller.ID...), reply...)
	default:
		return nil
	}
	return acc.reply
}

// listens reports whether a client of the account subscribes to a subject from replySubject.
func (acc *account) listens(reply string) bool {
	return acc.caller.Listens(strings.TrimPrefix(reply, acc.caller.ID))
}

// activate adds the account to those that flush waits for.
func (acc *account) activate() {
	acc.api.mu.Lock()
	defer acc.api.mu.Unlock()
	if acc.active.Store(true); !acc.listed {
		acc.listed = true
		acc.api.listed = append(acc.api.listed, acc)
	}
}

// receivable reports whether clients may receive messages on a subject.
func receivable(subject []byte) bool {
	return (bytes.HasPrefix(subject, []byte("_INBOX.")) || bytes.HasPrefix(subject, []byte("deliver."))) && len(subject) <= maxReply &&
		!bytes.ContainsAny(subject, "*> \t\r\n") && !bytes.Contains(subject, []byte("..")) && subject[len(subject)-1] != '.'
}

// decide decides what to do with messages on a subject.
func (acc *account) decide(subject string) *grant {
	at := protocol.Parse(subject)
	leader, isFetch := strings.CutSuffix(subject, ".fetch")
	if at.Kind == protocol.Nothing && isFetch {
		if at = protocol.Parse(leader); at.Kind == protocol.Lead {
			return &grant{pass: (*account).publish, err: acc.check(rights.Consume, at.Topic), fetch: true, partition: at}
		}
	}
	switch at.Kind {
	case protocol.Publish, protocol.Lead:
		err := acc.check(rights.Produce, at.Topic)
		if err == nil && at.Kind == protocol.Publish && at.Partition < 0 {
			err = acc.checkCreation(at.Topic)
		}
		return &grant{pass: (*account).publish, err: err, staging: acc.stagingOf(at.Topic), records: true,
			toPartition: at.Partition >= 0}
	case protocol.Fetch:
		return &grant{pass: func(acc *account, m *wire.Message) { acc.api.o.Fetch(m) }, err: acc.check(rights.Consume, at.Topic),
			fetch: true, partition: at}
	case protocol.GroupRequest:
		return &grant{pass: func(acc *account, m *wire.Message) { acc.api.o.Group(acc.caller, m) },
			groupRead: at.Verb == protocol.VerbPull || at.Verb == protocol.VerbTake}
	case protocol.AdminRequest:
		return &grant{pass: func(acc *account, m *wire.Message) { acc.api.o.Admin(acc.client, acc.listens, m) }}
	}
	return &grant{err: msg.Errorf(kerr.InvalidTopicException, "publishing to %.300q: no topic, or no partition, can have this name",
		subject)}
}

// publish passes a message on to the node's own server, where publishers or partition leaders subscribe.
func (acc *account) publish(m *wire.Message) {
	acc.api.relay.PublishReply(m.Subject, m.Reply, m.Header, m.Payload)
}

// idle stops reading from the account's clients while too much is queued for the node's own server.
func (acc *account) idle() {
	if acc.received && acc.api.relay.Pending() > maxPublishing {
		acc.api.relay.Sync()
	}
	acc.received = false
}

// check returns an error if a rule denies the account a resource.
func (acc *account) check(r *rights.Rule, name string) error {
	return r.Check(acc.api.o.Authority, acc.client, name)
}

// checkCreation returns an error if publishing would create a topic that the account may not create.
func (acc *account) checkCreation(topic string) error {
	if _, exists := acc.image.Topic(topic); exists || !acc.api.o.CreatesTopics(acc.image) {
		return nil
	}
	err := rights.CheckAutoCreate(acc.api.o.Authority, acc.client, topic)
	if err == nil {
		acc.api.o.Audit.ExpectTopic(acc.client, topic)
	}
	return err
}

var transactionalID = []byte(protocol.TransactionalID)

// checkTransaction returns an error if a message names a transactional id that the account may not use.
func (acc *account) checkTransaction(header []byte) error {
	if !bytes.Contains(header, transactionalID) {
		return nil
	}
	for f := range wire.Fields(header) {
		if bytes.Equal(f.Name, transactionalID) {
			if err := acc.check(rights.ProduceInTransaction, string(f.Value)); err != nil {
				return err
			}
		}
	}
	return nil
}

// refuse answers a message with an error. Without a reply subject, the message is only counted and logged.
func (acc *account) refuse(m *wire.Message, g *grant, err error) {
	acc.api.stats.refused.Add(1)
	if g.records {
		acc.api.o.Activity.Rejected(protocol.Parse(string(m.Subject)).Topic, 1, err)
	}
	if !receivable(m.Reply) {
		acc.api.limited.Warn("a message without a reply subject was rejected; publish with a request to receive errors",
			acc.client.Principal.String(), err.Error()).Err(err).Send()
		return
	}
	kind := ""
	if g.fetch {
		kind = protocol.StatusEnd
	}
	acc.sendError(m.Reply, kind, err)
}

// sendError sends an error to the account's clients, as a status of this kind if it is not empty.
func (acc *account) sendError(subject []byte, kind string, err error) {
	conn := acc.connection()
	if conn == nil {
		return
	}
	acc.api.o.Activity.Sender(subject).Add(activity.Errors, 1)
	failure := model.ErrorOf(err)
	header := wire.AppendHeader(nil)
	if kind != "" {
		header = wire.AppendField(header, protocol.StatusHeader, kind)
	}
	conn.Publish(subject, wire.EndHeader(wire.AppendField(header, protocol.ErrorName, failure.Name)), protocol.ErrorPayload(failure))
}
