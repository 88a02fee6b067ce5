package groups

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
)

// session is the actor that runs one member.Member.
type session struct {
	g   *Groups
	key memberKey
	ref actors.Ref
	// version is that of the session's takeover. It never changes.
	version int64
	// from is the client that the session serves, and out takes what is sent to it.
	from *Caller
	out  Output
	// acting is from with the groups of the last request, whose token may be a newer one. The session's own steps are authorized for it.
	acting *Caller
	// latest is the caller of the last request: the same principal, perhaps with other credentials.
	latest *Caller
	// latestReply is the last address for a response, which tells NATS clients apart.
	latestReply string
	// lent and inbox are those of the last pull.
	lent  msg.FrameMemory
	inbox string
	// slot counts the member, and kept what it keeps of large requests, which is keptBytes.
	slot, kept budget.Reservation
	keptBytes  int
	// room is the memory for the member's unacknowledged deliveries.
	room budget.Reservation

	member *member.Member
	// leaveRequest is the request with which the member left its group, nil until then.
	leaveRequest atomic.Pointer[msg.HeartbeatConsumer]
	commits      commits
	sender       Sender
	// paced is set while the records of a large batch are sent.
	paced   bool
	timer   clock.Timer
	timerAt time.Time // when timer fires; zero if it is not set
	// waiting are the fetches that wait, at most one per partition.
	waiting map[msg.TopicPartition]*waiting
	// payer is the client, as a consumer that takes its own turns at the quota.
	payer *auth.Client
	// heldBack has the sizes of the results that the quota did not allow, and prepaid what is charged and not delivered yet.
	heldBack map[msg.TopicPartition]int
	prepaid  int
	step     expand.Step
	// large decodes a batch for the fetch with largeToken, or is nil. It holds its memory until largeEnded is closed.
	large      *expand.Large
	largeToken int64
	largeEnded chan struct{}
}

func newSession(g *Groups, key memberKey, from *Caller, out Output) *session {
	of := from.principal()
	return &session{g: g, key: key, from: from, out: out, acting: from, latest: from, slot: g.members.For(of),
		kept: g.o.Decoder.Held.For(of), room: g.unacknowledged.For(of), step: g.o.Decoder.Step(of)}
}

// reset creates the actor, and recreates it after a panic. The member then joins again with its client's next
// request.
func (s *session) reset() actors.Actor {
	s.member, s.payer = nil, s.from.Client.AsReader(s.key.group, s.key.member)
	s.sender, s.paced = s.out.NewSender(), false
	s.waiting, s.heldBack = map[msg.TopicPartition]*waiting{}, map[msg.TopicPartition]int{}
	s.timer, s.timerAt = nil, time.Time{}
	return s
}

// Messages to a session, beside requests.
type (
	// heartbeatAnswered, offsetsFetched and commitAnswered are answers of the coordinator.
	heartbeatAnswered struct {
		request *msg.HeartbeatConsumer
		err     error
	}
	offsetsFetched struct {
		request *msg.FetchOffsets
		err     error
	}
	commitAnswered []msg.CommittedOffset
	// committedInTransaction means that the client has committed without the session.
	committedInTransaction struct{}
	// fetchWoken means that there may be more to read from a local partition.
	fetchWoken struct{ waiting *waiting }
	// takenOver means that another node has taken over the member; timerFired means that the timer fired.
	takenOver  struct{}
	timerFired struct{}
	// rightsChanged means that the client may have other rights than before.
	rightsChanged struct{}
)

func (heartbeatAnswered) Bytes() int      { return 0 }
func (offsetsFetched) Bytes() int         { return 0 }
func (commitAnswered) Bytes() int         { return 0 }
func (committedInTransaction) Bytes() int { return 0 }
func (fetchWoken) Bytes() int             { return 0 }
func (takenOver) Bytes() int              { return 0 }
func (timerFired) Bytes() int             { return 0 }
func (rightsChanged) Bytes() int          { return 0 }

// Started implements actors.Actor.
func (s *session) Started(c *actors.Context) error {
	s.member = member.New(c.Now(), s.key.group, s.key.member, s.from.host())
	s.member.ReserveRoom, s.member.SizeOf = s.reserveRoom, s.sizeOf
	return nil
}

func (s *session) sizeOf(topic string) member.TopicSize {
	t, exists := s.g.o.Image().Topic(topic)
	if !exists {
		return member.TopicSize{}
	}
	return member.TopicSize{ID: t.ID, Partitions: int32(len(t.Partitions))}
}

func (s *session) reserveRoom(total int) bool {
	if more := total - s.room.Held(); more > 0 {
		return s.room.TryGrow(more)
	}
	s.room.Shrink(total)
	return true
}

// Receive implements actors.Actor.
func (s *session) Receive(c *actors.Context, m msg.Message) {
	now := c.Now()
	switch m := m.(type) {
	case *Request:
		defer m.release()
		s.request(now, m)
	case largeDecoded:
		s.deliverLarge(now, m)
	case heartbeatAnswered:
		s.hideTopics(m.request)
		s.member.HeartbeatAnswered(now, m.request, m.err)
	case offsetsFetched:
		s.member.OffsetsFetched(now, m.request, m.err)
	case commitAnswered:
		s.member.CommitAnswered(m)
	case committedInTransaction:
		s.member.CommittedInTransaction()
	case fetchWoken:
		if s.endWait(m.waiting) {
			s.resumeFetch(now, m.waiting.fetch)
		}
	case *fetchedElsewhere:
		if s.endWait(m.waiting) {
			s.holdBack(m)
			s.receive(now, m.waiting.fetch, &m.Result)
		} else {
			m.Release()
		}
	case takenOver:
		s.commits.stop()
		s.member.TakenOver(now)
	case nodeStopping:
		s.member.TakenOver(now)
		m.handled()
	case rightsChanged:
		s.recheck(now)
	case timerFired:
		s.timerAt = time.Time{}
		s.member.Tick(now)
	default:
		c.Log().Error().Type("message", m).Msg("a member's session does not know this message")
	}
	s.executeEffects(now)
	s.step.Release()
}

// Idle implements actors.Actor. It updates the timer, and ends the decoding of a batch that is no longer wanted.
func (s *session) Idle(c *actors.Context) {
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
	byToken := func(a, b *waiting) int { return cmp.Compare(a.fetch.Token, b.fetch.Token) }
	for _, w := range slices.SortedFunc(maps.Values(s.waiting), byToken) { // simulations must be deterministic
		w.stop()
	}
	s.endLarge()
	s.step.Release()
	s.room.Release()
	s.kept.Release()
	s.keptBytes = 0
}

// request passes a client's request to the member.
func (s *session) request(now time.Time, r *Request) {
	s.latest = r.From
	s.followGroups(now, r.From.Client.Groups)
	if r.Reply != "" {
		s.latestReply = r.Reply
	}
	var err error
	switch q := r.Body.(type) {
	case *model.PullRequest:
		if err = s.g.checkTopics(r.From, q.Topics); err == nil && r.Reply != "" { // without it, there is nowhere to send records
			if r.Inbox != "" && r.Inbox == s.inbox {
				s.member.ForgetPull(now)
			}
			s.lent, s.inbox = r.Lent, r.Inbox
			s.member.Pull(now, q, r.Reply)
		}
	case *model.PushRequest:
		if err = s.g.checkTopics(r.From, q.Topics); err == nil {
			s.member.Push(now, q, r.Reply)
		}
	case *model.CreditRequest:
		if r.EndsPull {
			s.member.EndPull(now)
		}
		s.member.Credit(now, q, r.Reply)
	case *model.CommitRequest:
		if s.member.IsJoining() && q.After == nil && q.MemberEpoch <= 0 {
			err = s.g.commitFor(q, r)
		} else {
			s.member.Commit(now, q, r.Reply)
		}
	case *model.SeekRequest:
		if err = s.g.checkPositions(r.From, q.Positions); err == nil {
			s.member.Seek(now, q, r.Reply)
		}
	case *model.LeaveRequest:
		s.member.Leave(now, q, r.Reply)
	}
	if err != nil {
		s.out.Refuse(r.Reply, err)
	}
	s.account(now)
}

// uncountedBytes is what a member may keep of its requests beside expand.MaxHeldBytes.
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
			s.from.principal(), expand.MaxHeldBytes>>20))
	}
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
		s.g.identify(e.Request, s.acting)
		s.g.heartbeat(s.key.group, e.Request, s.leaveAgain,
			func(q *msg.HeartbeatConsumer, err error) { _ = s.ref.Post(heartbeatAnswered{q, err}) })
	case member.Leave:
		s.leaveRequest.Store(e.Request)
		s.g.leave(s.key.group, e.Request, func() { s.out.Respond(e.Then.Subject, e.Then.Kind, &e.Then.Status, e.Then.Status.Error) })
	case member.FetchOffsets:
		s.g.o.Coordinate(s.key.group, e.Request, func(err error) { _ = s.ref.Post(offsetsFetched{e.Request, err}) })
	case member.Commit:
		s.g.commit(e, s.acting, s.out, &s.commits, func(a commitAnswered) { _ = s.ref.Post(a) })
	case member.Fetch:
		s.fetch(now, &e)
	case member.DecodeLarge:
		s.decodeLarge(now, e)
	case member.Deliver:
		s.g.delivered.Add(1)
		s.charge(s.sender.Send(e, s.paced))
	case member.SendStatus:
		s.out.Respond(e.Subject, e.Kind, &e.Status, e.Status.Error)
	case member.AnswerSeek:
		s.out.Respond(e.Subject, model.StatusEnd, &e.Offsets, e.Offsets.Error)
	case member.Stop:
		s.g.forget(s)
	}
}

// leaveAgain is called when the coordinator has accepted a heartbeat. If the member had already left, the heartbeat may
// have added it again, and the coordinator would keep partitions for a member that is gone. So it leaves once more,
// unless its client has come back in a new session.
func (s *session) leaveAgain() {
	q := s.leaveRequest.Load()
	if now := s.g.find(s.key); q != nil && (now == nil || now == s) {
		s.g.leave(s.key.group, q, func() {})
	}
}

// addTopicIDs adds the ids of topics that the client named without them, and removes those that are unknown or hidden from it.
func (s *session) addTopicIDs(q *msg.HeartbeatConsumer) {
	image := s.g.o.Image()
	known := q.Owned[:0]
	for _, t := range q.Owned {
		if t.Topic == (msg.TopicID{}) {
			topic, ok := image.Topic(t.Name)
			if !ok || !s.g.shows(s.acting, t.Name) {
				continue
			}
			t.Topic = topic.ID
		}
		known = append(known, t)
	}
	q.Owned = known
}
