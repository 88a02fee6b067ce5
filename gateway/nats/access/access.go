package access

import (
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/actors/network/descriptors"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/server"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/gateway/quota"
)

// Options of an API.
type Options struct {
	Node msg.NodeID
	// Clients is the HOST:PORT of the listener for clients by TCP, WebSocket that for clients by WebSocket, "" for none.
	// Origins are the web sites whose pages may connect by WebSocket (server.LoginOptions).
	Clients, WebSocket string
	Origins            []string
	// TLS is the configuration of both listeners, nil for none. It was made from Certificates.
	TLS          *tls.Config
	Certificates *certificates.Store
	// Connections is the maximum number of clients that are logged in; 0 means 10 000.
	Connections int
	// Descriptors counts the connections, and limits them, too. It may be nil.
	Descriptors *descriptors.Share
	// Memory is the node's memory in bytes, 0 if unknown. It determines how much is buffered for all clients.
	Memory int64
	// Anonymous lets clients in that send no credentials, as auth.Anonymous, and by TCP also those without TLS.
	Anonymous bool
	Authority *auth.Authority
	// Quotas limit what clients use. If nil, there are none.
	Quotas *quota.Quotas
	// Activity counts what clients do, and Audit learns who has a topic created. Both may be nil.
	Activity *activity.Monitor
	Audit    *audit.Log
	// Accepts reports whether an address may open another connection. If nil, it may.
	Accepts func(netip.Addr) bool
	// Dial connects to the node's own NATS server, on which the other parts of the NATS gateway serve clients. Token
	// authenticates the connection.
	Dial  func() (net.Conn, error)
	Token string
	// Image returns the cluster metadata as this node knows it. CreatesTopics reports whether publishing to a missing topic
	// creates it.
	Image         func() *metadata.Image
	CreatesTopics func(*metadata.Image) bool
	// Leader returns the node that leads a partition, or msg.NoNode.
	Leader func(topic string, partition int32) msg.NodeID
	// Group, Fetch and Admin handle requests. They neither block nor keep the message.
	Group func(*groups.Caller, *wire.Message)
	Fetch func(*wire.Message)
	Admin func(from *auth.Client, listens func(reply string) bool, m *wire.Message)
	// Divert has the contract of wire.Conn.Divert, for the connection on which this node responds to reads. It may be nil.
	Divert func(prefix string, handle func(*wire.Message))
	// Revoked is called when groups.Caller.Revoked has become true as a client left. It must not block.
	Revoked func(*groups.Caller)
	// Discards reports whether a plain publish to a partition's subject would reach no node, and then counts it as lost.
	Discards func(subject []byte) bool
	// Published calls done when every message that was published before has been processed.
	Published func(done func())
	Clock     clock.Clock
	Log       zerolog.Logger
	// Random is the source for a unique inbox subject.
	Random io.Reader
}

const (
	// checkInterval is the interval at which accounts without clients, and the subscriptions to tails, are looked for.
	checkInterval = 250 * time.Millisecond
	// accountsPerCheck is how many accounts may be checked per interval, on average. With more, checks are less frequent.
	accountsPerCheck = 1000
)

// API serves NATS clients that log in. It is safe for concurrent use.
type API struct {
	o       Options
	server  *server.LoginServer
	limited *loglimit.Limiter
	// relay is a connection to the node's own NATS server. Answers arrive there on subjects that begin with inbox.
	relay *wire.Conn
	inbox string
	// generation changes whenever rights may have changed.
	generation atomic.Uint64
	stats      counters
	// maxQueued is how many bytes may be queued for one account at the moment.
	maxQueued atomic.Int64
	fetches   *admission
	// passing is held while a message is passed on to accounts, since this node's own responses don't come through the relay.
	passing sync.Mutex
	// reads is the last readID.number. Those up to lostReads, which passing guards, may have lost messages in a break of the relay's
	// connection. relayBroke belongs to its reading goroutine.
	reads      atomic.Uint64
	lostReads  uint64
	relayBroke bool

	// mu must not be held during calls of server, which calls leave with the lock of a client.
	mu       sync.Mutex
	closed   bool
	timer    clock.Timer
	accounts map[accountKey]*account
	byName   map[string]*account
	// names counts the accounts that were made on the server, free are the names of those that can be used again.
	names int
	free  []string
	// logins are the clients that are connected.
	logins map[*login]struct{}
	// listed are the accounts that flush waits for: those that have received something since its last call but one.
	listed []*account

	byInbox sync.Map // the token of an account's inbox → *account

	checksToSkip int // only check uses it
	tails        tails
}

// Open opens the listeners and begins to serve clients.
func Open(o Options) (*API, error) {
	var random [8]byte
	if _, err := io.ReadFull(o.Random, random[:]); err != nil {
		return nil, fmt.Errorf("creating an inbox for the responses to NATS clients: %w", err)
	}
	a := &API{
		o: o, inbox: fmt.Sprintf("%s%d-%s.", protocol.RelayInbox, o.Node, hex.EncodeToString(random[:])),
		limited:  loglimit.New(o.Log, o.Clock),
		accounts: map[accountKey]*account{}, byName: map[string]*account{}, logins: map[*login]struct{}{},
		tails: newTails(), fetches: newAdmission(o.Clock),
	}
	a.maxQueued.Store(maxQueued)
	var err error
	a.relay, err = wire.Open(wire.Options{Dial: o.Dial, Token: o.Token, Name: fmt.Sprintf("node-%d-relay", o.Node), Clock: o.Clock,
		Log: o.Log, Lost: func() { a.relayBroke = true }})
	if err != nil {
		return nil, fmt.Errorf("serving NATS clients that authenticate: %w", err)
	}
	a.relay.Subscribe(a.inbox+">", "", a.receiveRelayed)
	a.relay.Sync()
	if o.Divert != nil {
		o.Divert(a.inbox, a.receiveAnswer)
	}
	a.server, err = server.StartLoginServer(server.LoginOptions{
		Node: o.Node, Clients: o.Clients, WebSocket: o.WebSocket, Origins: o.Origins, TLS: o.TLS,
		AllowPlain: o.Anonymous, Login: a.login, Principal: a.principalOf, Accepts: o.Accepts, Connections: o.Connections,
		Descriptors: o.Descriptors, Memory: o.Memory, Activity: o.Activity, Clock: o.Clock, Log: o.Log,
	})
	if err != nil {
		a.relay.Close()
		return nil, err
	}
	a.server.Pace(a.flush)
	o.Authority.OnChange(a.rightsChanged)
	a.check()
	return a, nil
}

// Addresses returns the addresses of the listeners, "" for one that is closed.
func (a *API) Addresses() (clients, webSocket string) { return a.server.Addresses() }

// Close disconnects all clients. Requests in flight are not answered.
func (a *API) Close() {
	a.mu.Lock()
	a.closed = true
	if a.timer != nil {
		a.timer.Stop()
	}
	all := make([]*account, 0, len(a.accounts))
	for _, acc := range a.accounts {
		all = append(all, acc)
	}
	a.mu.Unlock()
	for _, acc := range all {
		if <-acc.opened; acc.conn != nil {
			acc.conn.Close()
		}
	}
	a.server.Close()
	a.relay.Close()
}

// check runs regularly.
func (a *API) check() {
	a.closeUnused()
	if a.checksToSkip--; a.checksToSkip < 0 {
		a.checksToSkip = a.checkTails() / accountsPerCheck
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.closed {
		a.timer = a.o.Clock.AfterFunc(checkInterval, a.check)
	}
}

// flush calls done when everything that clients sent before has been processed.
func (a *API) flush(done func()) {
	a.mu.Lock()
	all := a.listed
	a.listed = nil
	var conns []*wire.Conn
	for _, acc := range all {
		conns = append(conns, acc.conn)
		// An account that was active is waited for once more: its connection may be about to read what has arrived since.
		if acc.listed = acc.active.Swap(false); acc.listed {
			a.listed = append(a.listed, acc)
		}
	}
	a.mu.Unlock()
	flushAll(conns, func() {
		a.relay.Flush(func() { a.o.Published(done) })
	})
}

type counters struct{ refused, dropped atomic.Int64 }

// Stats are the metrics of an API.
type Stats struct {
	// Clients are logged in, and share Accounts.
	Clients, Accounts int
	// Refused counts the messages whose client had no right to send them, Dropped those to clients that did not keep up.
	Refused, Dropped int64
}

// Stats returns the current metrics.
func (a *API) Stats() Stats {
	a.mu.Lock()
	defer a.mu.Unlock()
	return Stats{Clients: len(a.logins), Accounts: len(a.accounts), Refused: a.stats.refused.Load(), Dropped: a.stats.dropped.Load()}
}

// SyncRelay waits until the responses that the node's server has queued for authenticated clients were read from it.
func (a *API) SyncRelay() { a.relay.Sync() }
