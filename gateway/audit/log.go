package audit

import (
	"cmp"
	"io"
	"net/netip"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/logqueue"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
)

// Message is that of the lines.
const Message = "administrative change"

// Log is a node's audit log. It is safe for concurrent use. A nil Log writes nothing. Only Wait blocks.
type Log struct {
	// changes takes the lines of what was changed, or may have been, and log those that a client can cause without changing anything.
	changes, log zerolog.Logger
	queue        *logqueue.Queue
	limiter      *Limiter
	// committers have committed offsets without being members. creators have published to a missing topic, by the topic's name.
	committers *recent[committer, struct{}]
	creators   *recent[string, *auth.Client]
}

// committer is a client of a group.
type committer struct {
	principal  auth.Principal
	address    netip.Addr
	group      string
	connection any
}

// New creates a log that writes to another.
func New(log zerolog.Logger, c clock.Clock) *Log {
	l := &Log{changes: log, log: log, committers: newRecent[committer, struct{}](c), creators: newRecent[string, *auth.Client](c)}
	l.limiter = NewLimiter(c, func(principal auth.Principal, address netip.Addr, omitted int) {
		begin(&l.log, principal, address).Int("requests", omitted).
			Msg("more failed changes than the audit log takes from one client in a minute")
	})
	return l
}

// UseQueue names the queue that the log leads to, and the writer that leads to its room for audit lines. It must be called first.
func (l *Log) UseQueue(q *logqueue.Queue, changes io.Writer) {
	l.queue, l.changes = q, l.log.Output(changes)
}

// After calls respond once the lines so far are written, or the log is stalled. respond may run on another goroutine.
func (l *Log) After(respond func()) {
	if l == nil {
		respond()
		return
	}
	l.queue.After(respond)
}

// Wait is After for a request that has a goroutine of its own, and holds no lock.
func (l *Log) Wait() {
	written := make(chan struct{})
	l.After(func() { close(written) })
	<-written
}

// unauthenticated stands for the NATS clients that did not have to authenticate. NATS does not say which of them has sent a message.
var unauthenticated = &auth.Client{Principal: auth.Anonymous}

// Author returns who makes the change of a request to gateway/broker, for which nil is a client that did not have to authenticate.
func Author(client *auth.Client) *auth.Client { return cmp.Or(client, unauthenticated) }

// Record writes the line of a change. A nil client is the node itself, which gets none. The response goes through After or Wait.
func (l *Log) Record(client *auth.Client, c Change) {
	if l.audits(client) && (outcomeOf(c.Err) != failed || l.limiter.Admit(client, "")) {
		l.Line(client, c).Msg(Message)
	}
}

// RecordRequest writes the lines of a request to the controller or to a group's coordinator, if it is an administrative change. err is
// the error of the whole request. With it, the outcomes of the request's items are not read. It calls respond as After does.
func (l *Log) RecordRequest(client *auth.Client, q any, err error, respond func()) {
	if !l.audits(client) {
		respond()
		return
	}
	describe(q, err, func(c Change) { l.Record(client, c) })
	l.After(respond)
}

// RecordCommit writes the line of a commit by a client that is no member of the group, which is how tools reset offsets. Consumers that
// assign partitions to themselves commit in the same way, and all the time. So only the first of a series gets a line, where a series has
// one connection and no pause of a minute. connection is only compared, and nil if the protocol does not tell. It reports
// whether there is a line, since the other commits must not wait for the log.
func (l *Log) RecordCommit(client *auth.Client, connection any, q *msg.CommitOffsets, err error) bool {
	if !l.audits(client) || q.MemberID != "" || q.Transaction != nil || len(q.Offsets) == 0 {
		return false
	}
	key := committer{client.Principal, client.Address, truncate(q.Group, maxNameBytes), connection}
	if _, continues := l.committers.get(key); continues {
		return false
	}
	c := setOffsets(q.Group, q.Offsets, err)
	if c.Err == nil && l.committers.put(key, struct{}{}) || l.limiter.Admit(client, "") {
		l.Line(client, c).Msg(Message)
		return true
	}
	return false
}

// ExpectTopic notes who has published to a missing topic over NATS. The message reaches the code that creates the topic without its
// client, which Creator then returns.
func (l *Log) ExpectTopic(client *auth.Client, topic string) {
	if l == nil {
		return
	}
	if !l.creators.put(topic, client) {
		l.Record(client, Change{Action: createTopic, Resource: Topic, Name: topic, Err: errNotFollowed})
	}
}

// Creator returns who has a topic created by publishing to it over NATS.
func (l *Log) Creator(topic string) *auth.Client {
	if l == nil {
		return nil
	}
	client, _ := l.creators.get(topic)
	return Author(client)
}

func (l *Log) audits(client *auth.Client) bool { return l != nil && client != nil && !client.IsLink() }

// Line begins the line of a change, for a caller that has its own fields and message.
func (l *Log) Line(client *auth.Client, c Change) *zerolog.Event {
	if l == nil {
		return nil
	}
	to := &l.changes
	if outcomeOf(c.Err) == failed {
		to = &l.log
	}
	e := begin(to, client.Principal, client.Address).Str("client_id", truncate(client.ID, maxDetailBytes))
	if client.TokenID != "" {
		e = e.Str("token", client.TokenID)
	}
	e = e.Str("action", c.Action).Str("resource", c.Resource).Str("name", truncate(c.Name, maxNameBytes))
	if len(c.details) > 0 {
		e = e.Strs("details", c.details)
	}
	if c.omitted > 0 {
		e = e.Int("more_details", c.omitted)
	}
	if e = e.Stringer("outcome", outcomeOf(c.Err)); c.Err != nil {
		e = e.Str("code", codeOf(c.Err))
	}
	return e
}

// begin returns an event that no log level hides. It still has the field of a level, which log collectors expect.
func begin(log *zerolog.Logger, principal auth.Principal, address netip.Addr) *zerolog.Event {
	from := "unknown"
	if address.IsValid() {
		from = address.String()
	}
	return log.Log().Stringer(zerolog.LevelFieldName, zerolog.InfoLevel).Stringer("principal", principal).Str("client", from)
}
