package bus

import (
	"crypto/tls"
	"iter"
	"net"
	"reflect"
	"slices"
	"sync"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus/private"
)

// A server sends a client's message to all routes with a subscriber, and has no way to publish for its own subscribers alone. So the
// account LOCAL, which routes know nothing of, borrows the subscriptions that this node's clients have in the account CLIENTS. An import
// between the accounts would not do: its copies of the subscriptions ignore the limit of an UNSUB.

// LocalToken is the login token of a connection whose messages reach only the subscribers that GatherSubscribers has found.
const LocalToken = "local"

// Audience describes the subscribers of a subject at one node.
type Audience struct {
	Subscribers int
	// Queued is how many bytes wait to be written to their connections, and LeastQueued how many to the one that has the fewest.
	Queued, LeastQueued int64
	conns               []WriteHolder
}

// WriteHolder is a client's connection whose writes can be put off until a channel is closed.
type WriteHolder interface{ HoldWrites(until <-chan struct{}) }

// HoldWrites implements WriteHolder for all connections that do.
func (a Audience) HoldWrites(until <-chan struct{}) {
	for _, c := range a.conns {
		c.HoldWrites(until)
	}
}

// Plus returns the subscribers of both. The receiver must not be used afterwards.
func (a Audience) Plus(b Audience) Audience {
	if a.Subscribers == 0 {
		return b
	}
	if b.Subscribers == 0 {
		return a
	}
	return Audience{a.Subscribers + b.Subscribers, a.Queued + b.Queued, min(a.LeastQueued, b.LeastQueued), append(a.conns, b.conns...)}
}

// AudienceOf returns the subscribers of a subject in an account of any embedded server.
func AudienceOf(account *server.Account, subject string) Audience {
	return audienceOf(localMatches(*private.Sublist.Of(account), subject))
}

func audienceOf(all []subscription) (a Audience) {
	for _, s := range all {
		queued, conn := s.output()
		a = a.Plus(Audience{Subscribers: 1, Queued: queued, LeastQueued: queued})
		if secured, is := conn.(*tls.Conn); is {
			conn = secured.NetConn()
		}
		if holder, is := conn.(WriteHolder); is {
			a.conns = append(a.conns, holder)
		}
	}
	return a
}

// HasLocalSubscribers is HasClientSubscribers without those of other nodes.
func (b *Bus) HasLocalSubscribers(subject string) bool {
	for s := range matches(b.borrowing.from, subject) {
		if !s.isRoute() {
			return true
		}
	}
	return false
}

// NodesWithSubscribers returns the other nodes whose clients subscribe to a subject, in any order. A node may occur more than once.
func (b *Bus) NodesWithSubscribers(subject string) (nodes []msg.NodeID) {
	for s := range matches(b.borrowing.from, subject) {
		if !s.isRoute() {
			continue
		}
		if node, ok := nodeOfServer(s.remoteServer()); ok {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// GatherSubscribers makes this node's present subscribers of a subject get what is published on it with LocalToken. Call it again after
// the last one has left, or their memory is kept.
func (b *Bus) GatherSubscribers(subject string) Audience {
	l := &b.borrowing
	l.mu.Lock()
	defer l.mu.Unlock()
	wanted, left := localMatches(l.from, subject), map[subscription]bool{}
	for _, s := range localMatches(l.to, subject) {
		left[s] = true
	}
	for _, s := range wanted {
		if !left[s] {
			s.passTo(l.to.Insert)
		}
		delete(left, s)
	}
	for s := range left {
		s.passTo(l.to.Remove)
	}
	return audienceOf(wanted)
}

// SplitsQueueGroup reports whether a queue group that subscribes to a subject of the clients' account has members on several nodes.
func (b *Bus) SplitsQueueGroup(subject string) bool {
	for _, group := range private.GroupMatches.Of(b.borrowing.from.Match(subject)).Seq2() {
		var members []subscription
		for _, s := range group.Seq2() {
			members = append(members, subscription{s.Interface()})
		}
		route := slices.IndexFunc(members, subscription.isRoute)
		if route >= 0 && slices.ContainsFunc(members, func(s subscription) bool { return s.client() != members[route].client() }) {
			return true
		}
	}
	return false
}

// borrowing has the subscriptions of the accounts CLIENTS and LOCAL. mu is held while the second are changed.
type borrowing struct {
	mu       sync.Mutex
	from, to *server.Sublist
}

func (l *borrowing) open(s *server.Server, clients *server.Account) error {
	local, err := s.LookupAccount(localAccount)
	if err != nil {
		return err
	}
	l.from, l.to = *private.Sublist.Of(clients), *private.Sublist.Of(local)
	return nil
}

// localMatches returns the subscriptions that match a subject, without those of routes.
func localMatches(list *server.Sublist, subject string) []subscription {
	return slices.DeleteFunc(slices.Collect(matches(list, subject)), subscription.isRoute)
}

// matches lists the subscriptions that match a subject. The server never changes the result of a match.
func matches(list *server.Sublist, subject string) iter.Seq[subscription] {
	return func(yield func(subscription) bool) {
		found := list.Match(subject)
		lists := []reflect.Value{private.PlainMatches.Of(found)}
		for _, group := range private.GroupMatches.Of(found).Seq2() {
			lists = append(lists, group)
		}
		for _, list := range lists {
			for i := range list.Len() {
				if !yield(subscription{list.Index(i).Interface()}) {
					return
				}
			}
		}
	}
}

// subscription points to a value of the server's unexported type of that name.
type subscription struct{ pointer any }

func (s subscription) client() server.ClientAuthentication {
	return private.Client.Of(s.pointer).Interface().(server.ClientAuthentication)
}

func (s subscription) isRoute() bool { return s.client().Kind() == server.ROUTER }

// output returns the client's connection, which is nil once it is closed, and how many bytes wait for it.
func (s subscription) output() (queued int64, _ net.Conn) {
	c := s.client()
	private.Lock.Of(c).RLock()
	defer private.Lock.Of(c).RUnlock()
	return *private.Queued.Of(c), *private.Conn.Of(c)
}

// remoteServer returns the name of the server at the other end of a route.
func (s subscription) remoteServer() string {
	c := s.client()
	private.Lock.Of(c).RLock()
	defer private.Lock.Of(c).RUnlock()
	return *private.RemoteName.Of(private.Route.Of(c).Interface())
}

// passTo calls Insert or Remove of a server.Sublist. They fail only for an invalid subject, or a subscription that is not there.
func (s subscription) passTo(method any) {
	reflect.ValueOf(method).Call([]reflect.Value{reflect.ValueOf(s.pointer)})
}
