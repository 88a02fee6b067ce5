package consume

import (
	"bytes"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/payload"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// dispatcher is the actor that decodes group requests. The connection's reading goroutine can't do that: decoding may
// be slower than requests arrive, and the server drops a connection that does not keep up.
type dispatcher struct {
	groups    *groups.Groups
	consumers *Consumers
}

func (dispatcher) Started(*actors.Context) error { return nil }
func (dispatcher) Idle(*actors.Context)          {}
func (dispatcher) Stopped(*actors.Context)       {}

// Receive implements actors.Actor.
func (d dispatcher) Receive(_ *actors.Context, m msg.Message) {
	if done, is := m.(dispatched); is {
		done()
		return
	}
	q := m.(undecodedRequest)
	if d.consumers.serveWorker(q) {
		return
	}
	err := d.groups.Authorize(q.Request)
	if err == nil {
		err = q.decode()
	}
	if err != nil {
		q.Reject(err)
		return
	}
	d.groups.Serve(q.Request)
}

// undecodedRequest is a request that has no Body yet.
type undecodedRequest struct {
	*groups.Request
	payload []byte
}

func (q undecodedRequest) Bytes() int { return len(q.payload) }

// unauthenticated stands for all clients that did not have to log in.
var unauthenticated = &groups.Caller{Client: Anonymous, Unchecked: true}

// ReceiveRequest receives a group request of a client. It does not block, and does not keep the message. The caller's ID is put in front
// of the subject that a push names.
func (c *Consumers) ReceiveRequest(from *groups.Caller, m *wire.Message) {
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
	if err := payload.CheckHeader(at.Verb, m); err != nil {
		refuse(c.conn, reply, err)
		return
	}
	q := &groups.Request{From: from, Group: at.Group, Verb: at.Verb, Out: output{c}, Reply: reply, Inbox: inboxOf(reply)}
	if err := c.admit(q, m.Payload); err != nil {
		q.Reject(err)
		return
	}
	if err := c.dispatcher.Post(undecodedRequest{q, bytes.Clone(m.Payload)}); err != nil {
		q.Refuse(err)
	}
}

// inboxOf returns a reply subject without what the node has put in front for a client that authenticates.
func inboxOf(reply string) string { return reply[max(0, strings.LastIndex(reply, "_INBOX.")):] }

// admit reserves what a request needs until it is handled.
func (c *Consumers) admit(q *groups.Request, text []byte) error {
	if err := c.o.Broker.Groups().Admit(q, len(text)); err != nil {
		return err
	}
	q.Memory = c.o.Expansion.For(q.From.Client.Principal)
	large, err := payload.Reserve(&q.Memory, text)
	if !large {
		q.Memory = budget.Reservation{} // its release needs no lock
	}
	return err
}

// decode sets the request's Body.
func (q undecodedRequest) decode() error {
	if err := payload.Check(q.payload); err != nil {
		return err
	}
	q.Body = model.NewGroupRequest(q.Verb)
	if len(q.payload) == 0 && q.Verb == protocol.VerbDescribe {
		return nil
	}
	if err := payload.Decode(q.payload, q.Body); err != nil {
		return msg.Errorf(kerr.InvalidRequest, "%s of group %s: the payload is not the JSON that it should be: %v", q.Verb, q.Group, err)
	}
	if push, is := q.Body.(*model.PushRequest); is {
		if !isReplySubject(push.Deliver) {
			return msg.Errorf(kerr.InvalidRequest, "pushing to %.80q: the subject is to begin with _INBOX. or deliver.", push.Deliver)
		}
		push.Deliver = q.From.ID + push.Deliver
	}
	return nil
}

// output implements groups.Output with messages. Its addresses are subjects.
type output struct{ c *Consumers }

func (o output) Respond(to, kind string, body any, err *model.Error) {
	if a, is := body.(*model.OffsetsAnswer); is && a.FailsWithEntry {
		err = a.MarkFailure()
	}
	sendStatus(o.c.conn, to, kind, body, err)
}
func (o output) Refuse(to string, err error) { refuse(o.c.conn, to, err) }
func (o output) Congested() bool             { return o.c.conn.Pending() > maxPending }

func (o output) NewSender() groups.Sender {
	return &memberSender{sender{conn: o.c.conn}, o.c, o.c.pace}
}

// memberSender implements groups.Sender.
type memberSender struct {
	sender
	c     *Consumers
	await func(*wire.Conn)
}

func (s *memberSender) Send(d member.Deliver, paced bool) int {
	if s.sent, s.pace = 0, nil; paced {
		s.pace = s.await
	}
	s.send(d.Subject, &outgoing{place: d.Place, number: d.Number, run: d.Run, record: d.Record, bare: d.Bare,
		ascii: s.c.wantsASCII(d.HeaderEncoding)})
	return s.sent
}
