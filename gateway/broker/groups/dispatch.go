package groups

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
)

// sessionMailbox limits the requests that are queued for a session, in bytes.
const sessionMailbox = 8 << 20

// Serve handles a request, whose responses go to its Output. It does not block. The requests of one member are handled in the order of
// these calls.
func (g *Groups) Serve(q *Request) {
	switch passedOn, err := g.serve(q); {
	case errors.Is(err, msg.ErrStopped):
		q.Refuse(err)
	case err != nil:
		q.Reject(err)
	case !passedOn:
		q.release()
	}
}

// serve passes a request to the member's session, which then releases it, or handles it if there is none.
func (g *Groups) serve(q *Request) (passedOn bool, err error) {
	if err := g.Authorize(q); err != nil {
		return false, err
	}
	id, items, size := inspect(q.Body)
	if err := model.CheckItems(items); err != nil {
		return false, err
	}
	if len(id) > model.MaxMemberID {
		return false, msg.Errorf(kerr.InvalidRequest, "%s of group %s: the member's id has %d bytes, and may have %d", q.Verb, q.Group,
			len(id), model.MaxMemberID)
	}
	if err := g.Admit(q, size); err != nil {
		return false, err
	}
	key := memberKey{q.Group, id}
	switch body := q.Body.(type) {
	case *model.PullRequest, *model.PushRequest:
		if id == "" {
			return false, msg.Errorf(kerr.InvalidRequest, "%s of group %s: member is missing: an id that the client generates", q.Verb,
				q.Group)
		}
		return true, g.post(key, q)
	case *model.CommitRequest:
		if body.Transaction != nil { // a session takes no part in it: the client knows where it continues after an abort
			return false, g.commitFor(body, q)
		}
	case *model.DescribeRequest:
		g.describe(body.Stable, q)
		return false, nil
	}
	if s := g.find(key); s != nil && s.serves(q.From) {
		return true, s.post(q)
	}
	return false, g.serveWithoutSession(q)
}

// post passes a request to the member's session, and creates the session if there is none.
func (g *Groups) post(key memberKey, q *Request) error {
	g.opening.Lock()
	defer g.opening.Unlock()
	if s := g.find(key); s != nil && s.serves(q.From) {
		if err := s.post(q); !errors.Is(err, msg.ErrStopped) {
			return err
		}
	} else if s != nil {
		_ = s.ref.Post(takenOver{}) // an error means that the session has ended anyway
	}
	s, err := g.open(key, q.From, q.Out)
	if err != nil {
		return err
	}
	return s.post(q)
}

// post passes a request to the session. It returns msg.ErrStopped if the session has ended.
func (s *session) post(q *Request) error {
	err := s.ref.Post(q)
	if errors.Is(err, msg.ErrMailboxFull) {
		return msg.Errorf(kerr.ThrottlingQuotaExceeded, "%s of group %s: too much waits for member %s already: try again", q.Verb,
			s.key.group, s.key.member)
	}
	return err
}

// open creates a session for a member, and notifies the other nodes.
func (g *Groups) open(key memberKey, from *Caller, out Output) (*session, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := newSession(g, key, from, out)
	switch {
	case g.closed:
		return nil, msg.Errorf(kerr.NotCoordinator, "this node is stopping: send the request to another one")
	case !s.slot.TryGrow(1):
		return nil, msg.Errorf(kerr.ThrottlingQuotaExceeded,
			"%s has used its share of this node's group members, at most %d: try another node, or later", from.principal(), g.o.Members)
	}
	g.lastNumber++
	s.version = g.nextVersion()
	ref, err := g.o.System.Spawn(actors.Spec{
		Name: fmt.Sprintf("native-member-%d", g.lastNumber), New: func() actors.Actor { return s.reset() }, MailboxBytes: sessionMailbox,
	})
	if err != nil {
		s.slot.Release()
		return nil, msg.Errorf(kerr.NotCoordinator, "opening a session for member %s of group %s: %v", key.member, key.group, err)
	}
	s.ref = ref
	g.sessions[key] = s
	g.o.Tell(g.encodeTakeover(s))
	return s, nil
}

// forget removes a session that has ended.
func (g *Groups) forget(s *session) {
	g.mu.Lock()
	if g.sessions[s.key] == s && !g.closed { // after Close, its requests are to be sent again, and not served without a session
		delete(g.sessions, s.key)
	}
	s.slot.Release()
	g.mu.Unlock()
	g.o.System.Stop(s.ref, nil)
}

// serveWithoutSession handles requests for members without a session on this node, and for groups without members.
func (g *Groups) serveWithoutSession(q *Request) error {
	switch body := q.Body.(type) {
	case *model.CommitRequest:
		return g.commitFor(body, q)
	case *model.CreditRequest:
		return g.renewFor(body, q)
	case *model.SeekRequest:
		return g.seekFor(body, q)
	case *model.LeaveRequest:
		return g.leaveFor(body, q)
	}
	return unknownMember(q.Group)
}

func unknownMember(group string) error {
	return msg.Errorf(kerr.UnknownMemberID, "this node has no such member of group %s: pull or push first", group)
}
