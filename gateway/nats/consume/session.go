package consume

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// clientHost is shown as the host of NATS members in group descriptions, because their addresses are not known here.
const clientHost = "/nats"

// session is the actor that runs one member.Member.
type session struct {
	c      *Consumers
	key    memberKey
	number int64
	ref    actors.Ref
	// from is the client that the session serves.
	from *Caller
	// latest is the caller of the last request: the same principal, perhaps with other credentials.
	latest *Caller
	// lent is Caller.Lent of the last pull.
	lent msg.FrameMemory
	// fetchHeader names the client in fetches from other nodes.
	fetchHeader []byte
	// slot counts the member, and kept what it keeps of large requests, which is keptBytes.
	slot, kept budget.Reservation
	keptBytes  int

	member *member.Member
	// leaveRequest is the request with which the member left its group, nil until then.
	leaveRequest atomic.Pointer[msg.HeartbeatConsumer]
	commits      commits
	out          sender
	timer        clock.Timer
	timerAt      time.Time // when timer fires; zero if it is not set
	// waiting are the fetches that wait at local partitions, at most one per partition.
	waiting map[msg.TopicPartition]*waiting
	pieces  pieces
	step    step
	// large decodes a batch for the fetch with largeToken, or is nil. It holds its memory until largeEnded is closed.
	large      *largeRead
	largeToken int64
	largeEnded chan struct{}
}

func newSession(c *Consumers, key memberKey, from *Caller, number int64) *session {
	of := from.principal()
	return &session{c: c, key: key, from: from, latest: from, number: number, slot: c.members.For(of), kept: c.held.For(of),
		step: step{memory: c.o.Expansion.For(of)}, fetchHeader: from.fetchHeader()}
}

// reset creates the actor, and recreates it after a panic. The member then joins again with its client's next
// request.
func (s *session) reset() actors.Actor {
	s.member = nil
	s.out = sender{conn: s.c.conn}
	s.waiting, s.pieces = map[msg.TopicPartition]*waiting{}, pieces{}
	s.timer, s.timerAt = nil, time.Time{}
	return s
}

// request is a client's request to a session.
type request struct {
	verb    string
	payload []byte
	reply   string
	conn    *wire.Conn
	from    *Caller
	// queued and memory are held until the request is handled. memory is only used if the request is large.
	queued, memory budget.Reservation
	large          bool
	// passedOn means that a session will release them. It belongs to the dispatcher.
	passedOn bool
}

func (q *request) release() {
	q.payload = nil // the request may still wait for a coordinator
	if q.queued.Release(); q.large {
		q.memory.Release()
	}
}

func (q *request) Bytes() int { return len(q.payload) }

// Refuse answers a request that the session can no longer handle.
func (q *request) Refuse(error) {
	q.release()
	refuse(q.conn, q.reply, msg.Errorf(kerr.NotCoordinator, "the member's session at this node has ended: ask again"))
}

// Other messages to a session.
type (
	// heartbeatAnswered and offsetsFetched are answers of the coordinator.
	heartbeatAnswered struct {
		request *msg.HeartbeatConsumer
		err     error
	}
	offsetsFetched struct {
		request *msg.FetchOffsets
		err     error
	}
	// fetchWoken means that there may be more to read from a local partition.
	fetchWoken struct{ waiting *waiting }
	// takenOver means that another node has taken over the member; timerFired means that the timer fired.
	takenOver  struct{}
	timerFired struct{}
	// rightsChanged means that the client may have other rights than before.
	rightsChanged struct{}
)

func (heartbeatAnswered) Bytes() int { return 0 }
func (offsetsFetched) Bytes() int    { return 0 }
func (fetchWoken) Bytes() int        { return 0 }
func (takenOver) Bytes() int         { return 0 }
func (timerFired) Bytes() int        { return 0 }
func (rightsChanged) Bytes() int     { return 0 }

// Started implements actors.Actor.
func (s *session) Started(c *actors.Context) error {
	s.member = member.New(c.Now(), s.key.group, s.key.member, s.from.host())
	return nil
}

// Receive implements actors.Actor.
func (s *session) Receive(c *actors.Context, m msg.Message) {
	now := c.Now()
	switch m := m.(type) {
	case *request:
		defer m.release()
		s.request(now, m)
	case largeDecoded:
		s.deliverLarge(now, m)
	case heartbeatAnswered:
		s.hideTopics(m.request)
		s.member.HeartbeatAnswered(now, m.request, m.err)
	case offsetsFetched:
		s.member.OffsetsFetched(now, m.request, m.err)
	case fetchWoken:
		s.resumeFetch(now, m.waiting)
	case *remoteAnswer:
		s.receiveAnswer(now, m)
	case takenOver:
		s.commits.stop()
		s.member.TakenOver(now)
	case rightsChanged:
		s.recheck(now)
	case timerFired:
		s.timerAt = time.Time{}
		s.member.Tick(now)
	default:
		c.Log().Error().Type("message", m).Msg("a member's session does not know this message")
	}
	s.executeEffects(now)
	s.step.release()
}

// Idle implements actors.Actor. It updates the timer, and drops the parts of a batch that is no longer wanted.
func (s *session) Idle(c *actors.Context) {
	if s.pieces.token != 0 && !s.member.Wants(s.pieces.token) {
		s.pieces = pieces{}
	}
	if s.large != nil && !s.member.AwaitsDecoded(s.largeToken) {
		s.endLarge()
	}
	due := s.member.Due()
	if due.Equal(s.timerAt) {
		return
	}
	if s.timer != nil {
		s.timer.Stop()
	}
	if s.timerAt = due; !due.IsZero() {
		s.timer = c.After(max(0, due.Sub(c.Now())), timerFired{})
	}
}

// Stopped implements actors.Actor.
func (s *session) Stopped(*actors.Context) {
	for _, w := range s.waiting {
		w.alarm.PutOff()
	}
	s.endLarge()
	s.step.release()
	s.kept.Release()
	s.keptBytes = 0
}

// request passes a client's request to the member.
func (s *session) request(now time.Time, q *request) {
	at := protocol.Address{Group: s.key.group, Verb: q.verb}
	s.latest = q.from
	var err error
	switch q.verb {
	case protocol.VerbPull:
		err = withBody(at, q.payload, func(p *model.PullRequest) error {
			if err := s.c.checkTopics(q.from, p.Topics); err != nil {
				return err
			}
			if q.from != nil {
				s.lent = q.from.Lent
			}
			return s.requireReply(q, func() { s.member.Pull(now, p, q.reply) })
		})
	case protocol.VerbPush:
		err = withBody(at, q.payload, func(p *model.PushRequest) error {
			if !isReplySubject(p.Deliver) {
				return msg.Errorf(kerr.InvalidRequest, "pushing to %.80q: the subject is to begin with _INBOX. or deliver.", p.Deliver)
			}
			if err := s.c.checkTopics(q.from, p.Topics); err != nil {
				return err
			}
			p.Deliver = q.from.subject(p.Deliver)
			s.member.Push(now, p, q.reply)
			return nil
		})
	case protocol.VerbCredit:
		err = withBody(at, q.payload, func(p *model.CreditRequest) error { s.member.Credit(now, p, q.reply); return nil })
	case protocol.VerbCommit:
		err = withBody(at, q.payload, func(p *model.CommitRequest) error { s.member.Commit(now, p, q.reply); return nil })
	case protocol.VerbSeek:
		err = withBody(at, q.payload, func(p *model.SeekRequest) error {
			if err := s.c.checkPositions(q.from, p.Positions); err != nil {
				return err
			}
			s.member.Seek(now, p, q.reply)
			return nil
		})
	case protocol.VerbLeave:
		err = withBody(at, q.payload, func(p *model.LeaveRequest) error { s.member.Leave(now, p, q.reply); return nil })
	}
	if err != nil {
		refuse(q.conn, q.reply, err)
	}
	s.account(now)
}

// uncountedBytes is what a member may keep of its requests beside maxHeldBytes.
const uncountedBytes = 4 << 10

// account counts what the member keeps towards its principal's share, and ends the membership if that has no room.
func (s *session) account(now time.Time) {
	switch size := max(0, s.member.Size()-uncountedBytes); {
	case size < s.keptBytes:
		s.kept.Shrink(size)
		s.keptBytes = size
	case size == s.keptBytes:
	case s.kept.TryGrow(size - s.keptBytes):
		s.keptBytes = size
	default:
		s.member.Exclude(now, msg.Errorf(kerr.ThrottlingQuotaExceeded,
			"%s has used its share of the memory for the topics and partitions that members name, at most %d MiB: name fewer",
			s.from.principal(), maxHeldBytes>>20))
	}
}

// requireReply calls f if the request has a reply subject, which pull needs.
func (s *session) requireReply(q *request, f func()) error {
	if q.reply == "" {
		return nil // there is nowhere to send an error
	}
	f()
	return nil
}

// executeEffects executes the member's effects.
func (s *session) executeEffects(now time.Time) {
	for {
		effects := s.member.Effects()
		if len(effects) == 0 {
			return
		}
		for _, e := range effects {
			s.execute(now, e)
		}
	}
}

func (s *session) execute(now time.Time, e member.Effect) {
	switch e := e.(type) {
	case member.Heartbeat:
		s.addTopicIDs(e.Request)
		if s.from != nil {
			e.Request.Principal = s.from.Client.Principal.String()
		}
		s.c.heartbeat(s.key.group, e.Request, s.leaveAgain,
			func(q *msg.HeartbeatConsumer, err error) { _ = s.ref.Post(heartbeatAnswered{q, err}) })
	case member.Leave:
		s.leaveRequest.Store(e.Request)
		s.c.leave(s.key.group, e.Request, func() { sendStatus(s.c.conn, e.Then.Subject, e.Then.Kind, &e.Then.Status, e.Then.Status.Error) })
	case member.FetchOffsets:
		s.c.coordinate(s.key.group, e.Request, func(err error) { _ = s.ref.Post(offsetsFetched{e.Request, err}) })
	case member.Commit:
		s.c.commit(e.Request, s.from, e.Reply, &s.commits)
	case member.Fetch:
		s.fetch(now, &e)
	case member.DecodeLarge:
		s.decodeLarge(now, e)
	case member.Deliver:
		s.c.stats.delivered.Add(1)
		s.out.send(e.Subject, &outgoing{place: e.Place, number: e.Number, run: e.Run, record: e.Record, bare: e.Bare})
		s.out.charge(s.c.o.Quotas, s.from.client())
	case member.SendStatus:
		s.out.sendStatus(e.Subject, e.Kind, &e.Status, e.Status.Error)
	case member.AnswerSeek:
		s.out.sendStatus(e.Subject, protocol.StatusEnd, &e.Offsets, e.Offsets.Error)
	case member.Stop:
		s.c.forget(s)
	}
}

// leaveAgain is called when the coordinator has accepted a heartbeat. If the member had already left, the heartbeat may
// have added it again, and the coordinator would keep partitions for a member that is gone. So it leaves once more,
// unless its client has come back in a new session.
func (s *session) leaveAgain() {
	q := s.leaveRequest.Load()
	if now := s.c.find(s.key); q != nil && (now == nil || now == s) {
		s.c.leave(s.key.group, q, func() {})
	}
}

// addTopicIDs adds the ids of topics that the client named without them, and removes those that are unknown or hidden from it.
func (s *session) addTopicIDs(q *msg.HeartbeatConsumer) {
	image := s.c.o.Image()
	known := q.Owned[:0]
	for _, t := range q.Owned {
		if t.Topic == (msg.TopicID{}) {
			topic, ok := image.Topic(t.Name)
			if !ok || !s.c.shows(s.from, t.Name) {
				continue
			}
			t.Topic = topic.ID
		}
		known = append(known, t)
	}
	q.Owned = known
}
