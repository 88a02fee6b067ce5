package consume

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/payload"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

const (
	// sessionMailbox limits the queue of a session: requests, and answers from leaders on other nodes.
	sessionMailbox = 8 << 20
	// queuedOverhead is roughly the memory of a queued request beside its bytes.
	queuedOverhead = 256
)

// dispatcher is the actor that decodes group requests. The connection's reading goroutine can't do that: decoding may
// be slower than requests arrive, and the server drops a connection that does not keep up.
type dispatcher struct{ c *Consumers }

func (dispatcher) Started(*actors.Context) error { return nil }
func (dispatcher) Idle(*actors.Context)          {}
func (dispatcher) Stopped(*actors.Context)       {}

// Receive implements actors.Actor.
func (d dispatcher) Receive(_ *actors.Context, m msg.Message) {
	q := m.(*undecodedRequest)
	if err := d.c.serve(q.at, &q.request); err != nil {
		refuse(d.c.conn, q.reply, err)
	}
	if !q.passedOn {
		q.release()
	}
}

// undecodedRequest is a request that has not been decoded.
type undecodedRequest struct {
	request
	at protocol.Address
}

// ReceiveRequest receives a group request of a client. It does not block, and does not keep the message.
func (c *Consumers) ReceiveRequest(from *Caller, m *wire.Message) {
	at := protocol.Parse(string(m.Subject))
	reply := string(m.Reply)
	if reply != "" && !isReplySubject(reply) {
		c.o.Log.Debug().Str("subject", at.Group).Msg("a request has a reply subject that is not allowed")
		return
	}
	if at.Kind != protocol.GroupRequest {
		refuse(c.conn, reply, msg.Errorf(kerr.InvalidRequest, "subject %.100q names no group", m.Subject))
		return
	}
	q := &undecodedRequest{request{verb: at.Verb, reply: reply, conn: c.conn, from: from, queued: c.queued.For(from.principal()),
		memory: c.o.Expansion.For(from.principal())}, at}
	if err := c.admit(q, m); err != nil {
		q.release()
		refuse(c.conn, reply, err)
		return
	}
	q.payload = bytes.Clone(m.Payload)
	if err := c.dispatcher.Post(q); err != nil {
		q.Refuse(err)
	}
}

// admit reserves what a request needs until it is handled.
func (c *Consumers) admit(q *undecodedRequest, m *wire.Message) (err error) {
	if !q.queued.TryGrow(len(m.Subject) + len(m.Reply) + len(m.Payload) + queuedOverhead) {
		return msg.Errorf(kerr.ThrottlingQuotaExceeded,
			"%s of group %s: %s has used its share of the requests that node %d queues, at most %d MiB: try again", q.verb, q.at.Group,
			q.from.principal(), c.o.Node, maxQueuedBytes>>20)
	}
	if q.from == nil || !q.from.Reserved {
		q.large, err = payload.Reserve(&q.memory, m.Payload)
	}
	return err
}

// requester is the part of a request that identifies the member.
type requester struct {
	Member      string             `json:"member"`
	Transaction *model.Transaction `json:"transaction"`
}

// serve passes a request to the member's session, or handles it if there is none.
func (c *Consumers) serve(at protocol.Address, q *request) error {
	if err := c.checkGroup(at, q.from); err != nil {
		return err
	}
	if err := payload.Check(q.payload); err != nil {
		return err
	}
	var from requester
	if len(q.payload) > 0 || at.Verb != protocol.VerbDescribe {
		if err := json.Unmarshal(q.payload, &from); err != nil {
			return msg.Errorf(kerr.InvalidRequest, "%s of group %s: the payload is not the JSON that it should be: %v", at.Verb, at.Group,
				err)
		}
	}
	if len(from.Member) > model.MaxMemberID {
		return msg.Errorf(kerr.InvalidRequest, "%s of group %s: the member's id has %d bytes, and may have %d", at.Verb, at.Group,
			len(from.Member), model.MaxMemberID)
	}
	key := memberKey{at.Group, from.Member}
	switch at.Verb {
	case protocol.VerbPull, protocol.VerbPush:
		if from.Member == "" {
			return msg.Errorf(kerr.InvalidRequest, "%s of group %s: member is missing: an id that the client generates", at.Verb, at.Group)
		}
		return c.post(key, q)
	case protocol.VerbDescribe:
		c.describe(at.Group, q)
		return nil
	case protocol.VerbCredit, protocol.VerbCommit, protocol.VerbSeek, protocol.VerbLeave:
		// A session doesn't take part in transactions: the client knows where it continues after an abort.
		if s := c.find(key); s != nil && s.serves(q.from) && from.Transaction == nil {
			return s.post(q)
		}
		return c.serveWithoutSession(at, q)
	}
	return msg.Errorf(kerr.InvalidRequest, "a group can't be asked for %.40q", at.Verb)
}

// post passes a request to the member's session, and creates the session if there is none.
func (c *Consumers) post(key memberKey, q *request) error {
	if s := c.find(key); s != nil && s.serves(q.from) {
		if err := s.post(q); !errors.Is(err, msg.ErrStopped) {
			return err
		}
	} else if s != nil {
		_ = s.ref.Post(takenOver{}) // an error means that the session has ended anyway
	}
	s, err := c.open(key, q.from)
	if err != nil {
		return err
	}
	return s.post(q)
}

// post passes a request to the session. It returns msg.ErrStopped if the session has ended.
func (s *session) post(q *request) error {
	err := s.ref.Post(q)
	if q.passedOn = err == nil; errors.Is(err, msg.ErrMailboxFull) {
		return msg.Errorf(kerr.ThrottlingQuotaExceeded, "%s of group %s: too much waits for member %s already: try again", q.verb,
			s.key.group, s.key.member)
	}
	return err
}

// open creates a session for a member, and notifies the other nodes.
func (c *Consumers) open(key memberKey, from *Caller) (*session, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := newSession(c, key, from, c.lastNumber+1)
	switch {
	case c.closed:
		return nil, msg.Errorf(kerr.NotCoordinator, "this node is stopping: send the request to another one")
	case !s.slot.TryGrow(1):
		return nil, msg.Errorf(kerr.ThrottlingQuotaExceeded,
			"%s has used its share of this node's group members, at most %d: try another node, or later", from.principal(), c.o.Members)
	}
	c.lastNumber++
	ref, err := c.o.System.Spawn(actors.Spec{
		Name: fmt.Sprintf("native-member-%d", s.number), New: func() actors.Actor { return s.reset() }, MailboxBytes: sessionMailbox,
	})
	if err != nil {
		s.slot.Release()
		return nil, msg.Errorf(kerr.NotCoordinator, "opening a session for member %s of group %s: %v", key.member, key.group, err)
	}
	s.ref = ref
	c.sessions[key], c.byNumber[s.number] = s, s
	if notification, err := json.Marshal(takeover{Group: key.group, Member: key.member, Node: c.o.Node}); err == nil {
		c.o.Tell(notification)
	}
	return s, nil
}

// forget removes a session that has ended.
func (c *Consumers) forget(s *session) {
	c.mu.Lock()
	if c.sessions[s.key] == s {
		delete(c.sessions, s.key)
	}
	delete(c.byNumber, s.number)
	s.slot.Release()
	c.mu.Unlock()
	c.o.System.Stop(s.ref, nil)
}

// serveWithoutSession handles requests for members without a session on this node, and for groups without members.
func (c *Consumers) serveWithoutSession(at protocol.Address, from *request) error {
	switch at.Verb {
	case protocol.VerbCommit:
		return withBody(at, from.payload, func(q *model.CommitRequest) error { return c.commitFor(at.Group, q, from) })
	case protocol.VerbSeek:
		return withBody(at, from.payload, func(q *model.SeekRequest) error { return c.seekFor(at.Group, q, from) })
	case protocol.VerbLeave:
		return withBody(at, from.payload, func(q *model.LeaveRequest) error { return c.leaveFor(at.Group, q, from) })
	}
	return unknownMember(at.Group)
}

func unknownMember(group string) error {
	return msg.Errorf(kerr.UnknownMemberID, "this node has no such member of group %s: pull or push first", group)
}

// withBody decodes a request's payload and passes it to f.
func withBody[Q any](at protocol.Address, text []byte, f func(*Q) error) error {
	var q Q
	if err := json.Unmarshal(text, &q); err != nil {
		return msg.Errorf(kerr.InvalidRequest, "%s of group %s: the payload is not the JSON that it should be: %v", at.Verb, at.Group, err)
	}
	return f(&q)
}
