package consume

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// Caller is a client that has logged in. Nil stands for one that did not have to, which may do everything.
type Caller struct {
	Client *auth.Client
	// Inbox is put in front of every subject on which the client wants to receive something.
	Inbox string
	// Revoked reports whether the client is gone and its credentials are no longer valid. It may be nil.
	Revoked func() bool
	// Reserved means that the caller is in this process, and has reserved the memory for its requests.
	Reserved bool
	// Lent is the memory for the large frames that a pull reads on this node, or nil for the principal's share.
	Lent msg.FrameMemory
}

// subject returns the subject on which to publish what the client receives on the given one.
func (from *Caller) subject(given string) string {
	if from == nil {
		return given
	}
	return from.Inbox + given
}

// host returns the client's host as shown in group descriptions.
func (from *Caller) host() string {
	if from == nil || !from.Client.Address.IsValid() {
		return clientHost
	}
	return "/" + from.Client.Address.String()
}

// serves reports whether the session belongs to this client. A member whose client logs in as somebody else, or from another
// host, gets a new session.
func (s *session) serves(from *Caller) bool {
	if s.from == nil || from == nil {
		return s.from == from
	}
	return s.from.Inbox == from.Inbox
}

func (c *Consumers) allows(from *Caller, op msg.ACLOperation, t msg.ACLResource, name string) bool {
	return from == nil || c.o.Authority.Allows(from.Client, op, t, name)
}

// shows reports whether a topic that a client did not name belongs in an answer for it.
func (c *Consumers) shows(to *Caller, topic string) bool {
	return to == nil || c.o.Authority.Shows(to.Client, msg.DescribeOperation, msg.TopicACLResource, topic)
}

// hideTopics removes the topics from an assignment that the client has not named and may not describe. The coordinator assigns
// them if it is of release 28375a93, or if the member had another principal before.
func (s *session) hideTopics(q *msg.HeartbeatConsumer) {
	if q.Assignment == nil || s.from == nil {
		return
	}
	shown := slices.DeleteFunc(slices.Clone(*q.Assignment), func(t msg.AssignedTopic) bool {
		return !s.c.shows(s.from, t.Name) && !slices.Contains(q.Topics, t.Name)
	})
	q.Assignment = &shown
}

// groupRights has the right to the group that each verb needs.
var groupRights = func() map[string]protocol.Right {
	all := map[string]protocol.Right{}
	for _, r := range protocol.Requests() {
		if r.Kind == protocol.GroupRequest {
			all[r.Verb] = r.Rights[0]
		}
	}
	return all
}()

// checkGroup returns an error if a client may not send this request to a group.
func (c *Consumers) checkGroup(at protocol.Address, from *Caller) error {
	need, known := groupRights[at.Verb]
	if !known {
		return msg.Errorf(kerr.InvalidRequest, "a group can't be asked for %.40q", at.Verb)
	}
	if c.allows(from, need.Operation, need.Resource, at.Group) {
		return nil
	}
	return msg.Errorf(kerr.GroupAuthorizationFailed, "%s of group %s: %s may not do this", at.Verb, at.Group, from.Client.Principal)
}

// checkTopic returns an error if a client may not read a topic.
func (c *Consumers) checkTopic(from *Caller, topic string) error {
	if c.allows(from, msg.ReadOperation, msg.TopicACLResource, topic) {
		return nil
	}
	return msg.Errorf(kerr.TopicAuthorizationFailed, "reading %s: %s may not do this", topic, from.Client.Principal)
}

func (c *Consumers) checkTopics(from *Caller, topics []string) error {
	for _, t := range topics {
		if err := c.checkTopic(from, t); err != nil {
			return err
		}
	}
	return nil
}

func (c *Consumers) checkPositions(from *Caller, positions []model.SeekPosition) error {
	for i := range positions {
		if err := c.checkTopic(from, positions[i].Topic); err != nil {
			return err
		}
	}
	return nil
}

func (c *Consumers) checkTransaction(from *Caller, t *model.Transaction) error {
	if t == nil || c.allows(from, msg.WriteOperation, msg.TransactionalIDACLResource, t.TransactionalID) {
		return nil
	}
	return msg.Errorf(kerr.TransactionalIDAuthorizationFailed, "committing in the transaction of %s: %s may not do this", t.TransactionalID,
		from.Client.Principal)
}

// checkMembers returns an error if members of a group have partitions of a topic that the client may not describe, as Kafka
// does.
func (c *Consumers) checkMembers(from *Caller, members []model.DescribedMember) error {
	for _, m := range members {
		if slices.ContainsFunc(m.Assigned, func(p model.Partitions) bool {
			return !c.allows(from, msg.DescribeOperation, msg.TopicACLResource, p.Topic)
		}) {
			return msg.Errorf(kerr.TopicAuthorizationFailed, "the group reads topics that %s may not describe", from.Client.Principal)
		}
	}
	return nil
}

// rightsChanged ends the memberships and the waiting fetches for which clients have lost the permission.
func (c *Consumers) rightsChanged() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.sessions {
		if s.from != nil {
			_ = s.ref.Post(rightsChanged{}) // an error means that the session has ended
		}
	}
	for _, r := range c.readers {
		if r.hasClients.Load() {
			_ = r.ref.Post(rightsChanged{}) // an error means that the reader has stopped
		}
	}
	for l := range c.largeReads {
		if err := c.checkFetch(l.client, l.topic); err != nil {
			l.cancel(err)
		}
	}
}

// EndRevoked removes the members of a client from their groups, if Caller.Revoked is true. It does not block.
func (c *Consumers) EndRevoked(from *Caller) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.sessions {
		if s.serves(from) {
			_ = s.ref.Post(rightsChanged{}) // an error means that the session has ended
		}
	}
}

// checkFetch returns an error if the client of a fetch is known, and may not read a topic.
func (c *Consumers) checkFetch(client *auth.Client, topic string) error {
	return c.checkTopic(&Caller{Client: client}, topic)
}

// recheck ends what the session's client may no longer do.
func (s *session) recheck(now time.Time) {
	if err := s.c.checkGroup(protocol.Address{Group: s.key.group, Verb: protocol.VerbPull}, s.from); err != nil {
		s.member.Exclude(now, err)
	} else if revoked := s.latest.Revoked; revoked != nil && revoked() {
		s.member.Exclude(now, msg.Errorf(kerr.GroupAuthorizationFailed, "the credentials of %s are no longer valid", s.from.principal()))
	}
	s.member.Recheck(now, func(topic string) error { return s.c.checkTopic(s.from, topic) })
}

// recheck rejects the waiting fetches of clients that may no longer read the topic.
func (r *reader) recheck() {
	r.waiting = slices.DeleteFunc(r.waiting, func(q *fetchRequest) bool {
		err := r.c.checkFetch(q.from, r.at.Topic)
		if err != nil {
			q.fail(err)
		}
		return err != nil
	})
}
