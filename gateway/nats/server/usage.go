package server

import (
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe/troupe/gateway/broker/activity"
)

const (
	// maxClaims bounds the inboxes that are attributed to a connection in a second, and how often its subscriptions are listed for that.
	maxClaims = 64
	// briefMessages is how many messages a library may need to publish one record: for metadata, a producer id and the like.
	briefMessages = 8
)

// usages reports the connections of a server to a monitor: who they are, what they send and receive, and which inboxes they have.
type usages struct {
	monitor *activity.Monitor
	all     sync.Map // net.Addr, as the server gets it from a connection → *usage
}

// usage counts for one connection.
type usage struct {
	of     *usages
	socket net.Conn
	// parsing is set from a read of the socket until the next one begins, by when the server has passed on all complete messages.
	parsing atomic.Bool
	// server is nil until the client is admitted. client is set by then.
	server atomic.Pointer[internals]
	// subjects is nil unless they are watched.
	subjects atomic.Pointer[usedSubjects]

	mu         sync.Mutex
	client     activity.Client
	connection activity.Connection
	counted    totals
	// inboxes has those since the last sample. They were listed that often, last among that many subscriptions.
	inboxes                 []activity.Inbox
	listings, subscriptions int
}

func (us *usages) reportTo(m *activity.Monitor) {
	us.monitor = m
	m.BeforeSample(func() {
		for _, u := range us.all.Range {
			u.(*usage).sample(false)
		}
	})
}

func (us *usages) open(socket net.Conn) *usage {
	u := &usage{of: us, socket: socket}
	us.all.Store(socket.RemoteAddr(), u)
	return u
}

func (us *usages) sockets() (all []net.Conn) {
	for _, u := range us.all.Range {
		all = append(all, u.(*usage).socket)
	}
	return all
}

// admit begins to count for a client. Further calls do nothing.
func (us *usages) admit(c server.ClientAuthentication, user string) {
	found, _ := us.all.Load(c.RemoteAddress())
	if u, open := found.(*usage); open && u.server.Load() == nil {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.client = activity.Client{Protocol: activity.NATS, User: user, Address: addressOf(u.socket)}
		u.server.Store(internalsOf(c))
	}
}

// beforeRead notes the inboxes that the client has just subscribed to, as they may be gone before the next sample.
func (u *usage) beforeRead() {
	in := u.server.Load()
	if in == nil || !u.of.monitor.Measuring() {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if n := in.countSubscriptions(); n != u.subscriptions && u.listings < maxClaims {
		u.subscriptions = n
		u.listInboxes(in)
	}
}

func (u *usage) listInboxes(in *internals) {
	u.listings++
	in.subjects(maxClaims, func(subject []byte) {
		if inbox := activity.InboxOf(subject); inbox != 0 && len(u.inboxes) < maxClaims && !slices.Contains(u.inboxes, inbox) {
			u.inboxes = append(u.inboxes, inbox)
		}
	})
}

func (u *usage) throttled(now time.Time, pause time.Duration) {
	if in := u.server.Load(); in != nil {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.counters(in).Throttled(now, pause)
	}
}

func (u *usage) counters(in *internals) *activity.Counters {
	u.client.ID, u.client.Library, u.client.Version = in.names()
	return u.connection.Use(u.of.monitor, u.client)
}

// sample counts what has happened since the last call.
func (u *usage) sample(closed bool) {
	in := u.server.Load()
	if in == nil {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	before, now := u.counted, in.totals()
	if now == before && !closed && u.of.monitor.Measuring() {
		return
	}
	u.counted = now
	counters, messages := u.counters(in), int(now.inMessages-before.inMessages)
	counters.Add(activity.Requests, messages)
	counters.Add(activity.BytesIn, int(now.inBytes-before.inBytes))
	counters.Add(activity.BytesOut, int(now.outBytes-before.outBytes))
	u.listInboxes(in)
	if len(u.inboxes) == 0 && now.outBytes == 0 { // a client that receives nothing can only publish
		counters.Add(activity.Records, messages)
		counters.Add(activity.Batches, messages)
		u.connection.Carried(messages)
	}
	u.claimInboxes(closed && u.connection.Close() && now.inMessages <= briefMessages)
	u.inboxes, u.listings = u.inboxes[:0], 0
	u.listInboxes(in)
}

func (u *usage) claimInboxes(brief bool) {
	owner := new(u.client.Clipped())
	for _, inbox := range u.inboxes {
		if counters := u.of.monitor.Claim(inbox, owner); brief {
			counters.Add(activity.SingleUses, 1)
		}
	}
}

func (u *usage) close() {
	if _, wasOpen := u.of.all.LoadAndDelete(u.socket.RemoteAddr()); wasOpen && u.of.monitor.Measuring() {
		go u.sample(true) // the server may hold the client's lock
	}
}
