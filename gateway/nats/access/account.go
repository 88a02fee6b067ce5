package access

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/nats/consume"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// unusedTimeout is how long an account stays open after its last client has left.
const unusedTimeout = 5 * time.Second

// accountKey identifies an account. Rules can depend on the client's address, and on its groups, so each combination has an account
// of its own.
type accountKey struct {
	principal auth.Principal
	address   netip.Addr
	groups    auth.Groups
}

// account is the NATS account of a principal at an address.
type account struct {
	api    *API
	client *auth.Client
	// caller has the account's inbox as its ID.
	caller *groups.Caller
	// fetchHeader names the client in its fetches.
	fetchHeader []byte
	// publisher is the inbox that names the principal to the leaders of partitions, and pauses are what they ask for.
	publisher string
	pauses    pauses
	// departed is the session of the client that left last, while the account has no clients.
	departed atomic.Pointer[auth.Session]
	// name is the account's name on the server. Accounts are used again for other principals, because the server never
	// deletes one.
	name string
	// opened is closed when conn, the node's connection in the account, is open or has failed to open.
	opened chan struct{}
	conn   *wire.Conn
	err    error

	// clients is the number of connected clients, unused when the last one left. listed means that the account is in
	// API.listed. API.mu guards them.
	clients int
	unused  time.Time
	listed  bool

	// active means that the account has received something since the last flush.
	active atomic.Bool

	// The following fields belong to the reading goroutine of conn. grants has the decisions about subjects, made with this
	// image and generation. reply is a buffer. received means that messages have arrived since the last call of idle.
	// named means that published messages name their principal.
	grants     map[string]*grant
	image      *metadata.Image
	generation uint64
	reply      []byte
	received   bool
	named      bool

	// turn is that of the account's last held fetch, heldBytes the size of all, and recordBytes that of a record in its last
	// response. admission.mu guards them.
	turn                   uint64
	heldBytes, recordBytes int

	// API.passing guards these. responses has those whose records have begun to arrive, by their tokens.
	readable  readable
	responses map[string]*response
}

// inboxToken returns the token that identifies an account in subjects. It stays the same when the principal comes back, so
// that its members of groups go on.
func inboxToken(k accountKey) string {
	sum := sha256.Sum256([]byte(k.groups.Encode() + " " + k.address.String() + " " + k.principal.String()))
	return hex.EncodeToString(sum[:16])
}

// enter returns the account for a client, and counts the client. The account's connection is open; it was made with dial if
// the client is the first.
func (a *API) enter(client *auth.Client, dial func() (net.Conn, error)) (*account, error) {
	key := accountKey{client.Principal, client.Address, client.Groups}
	a.mu.Lock()
	if a.closed {
		a.mu.Unlock()
		return nil, errors.New("the node is stopping")
	}
	acc := a.accounts[key]
	first := acc == nil
	if first {
		token := inboxToken(key)
		acc = &account{api: a, client: client, name: a.newName(), opened: make(chan struct{}), grants: map[string]*grant{},
			caller: &groups.Caller{Client: client, ID: a.inbox + token + "."}, fetchHeader: consume.FetchHeader(client)}
		acc.publisher = acc.caller.ID + publisherToken(client.Principal)
		acc.caller.Revoked = acc.revoked
		acc.caller.Listens = func(subject string) bool {
			_, clients := cutReadID([]byte(subject))
			return a.server.HasSubscribers(acc.name, string(clients))
		}
		acc.caller.Congested = func() bool { return a.congested(token) }
		a.accounts[key], a.byName[acc.name] = acc, acc
		a.byInbox.Store(token, acc)
	}
	acc.clients++
	acc.departed.Store(nil)
	a.mu.Unlock()
	if first {
		acc.open(dial)
	}
	if <-acc.opened; acc.err != nil {
		a.leave(acc, nil)
		return nil, fmt.Errorf("opening an account for %s: %w", client.Principal, acc.err)
	}
	return acc, nil
}

// newName returns the name of an account that nobody uses. The caller holds mu.
func (a *API) newName() string {
	if n := len(a.free); n > 0 {
		name := a.free[n-1]
		a.free = a.free[:n-1]
		return name
	}
	a.names++
	return strconv.Itoa(a.names)
}

// open opens the node's connection in the account.
func (acc *account) open(dial func() (net.Conn, error)) {
	defer close(acc.opened)
	o := &acc.api.o
	acc.conn, acc.err = wire.Open(wire.Options{
		Dial: dial, Token: acc.name, Name: acc.client.Principal.String(), Idle: acc.idle, Small: true,
		Clock: o.Clock, Log: o.Log,
	})
	if acc.err == nil {
		acc.conn.Subscribe("troupe.>", "", acc.receive)
		acc.conn.Sync()
	}
}

// connection returns the node's connection in the account. It is nil while the account is being opened, and if that failed:
// records can arrive then, as the principal's members of groups stay when its last client leaves.
func (acc *account) connection() *wire.Conn {
	select {
	case <-acc.opened:
		return acc.conn
	default:
		return nil
	}
}

// leave is called when a client has left. l is nil if its login failed.
func (a *API) leave(acc *account, l *login) {
	a.mu.Lock()
	delete(a.logins, l)
	if acc.clients--; acc.clients == 0 {
		if acc.unused = a.o.Clock.Now(); l != nil {
			acc.departed.Store(&l.session)
		}
	}
	a.mu.Unlock()
	if acc.revoked() {
		a.o.Revoked(acc.caller)
	}
}

// revoked reports whether the account has no clients, and the credentials of the last one were withdrawn. Credentials that have
// expired don't count: their client reconnects with new ones, and its members continue.
func (acc *account) revoked() bool {
	last := acc.departed.Load()
	if last == nil {
		return false
	}
	session := *last
	session.Expires = time.Time{}
	return !acc.api.o.Authority.Valid(session)
}

// principalOf implements server.LoginOptions.Principal.
func (a *API) principalOf(name string) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	if acc := a.byName[name]; acc != nil {
		return acc.client.Principal.String()
	}
	return ""
}

// closeUnused closes the accounts that had no clients for a while, and adapts maxQueued to what is queued for all.
func (a *API) closeUnused() {
	a.mu.Lock()
	now, queued := a.o.Clock.Now(), 0
	var unused []*account
	for key, acc := range a.accounts {
		select {
		case <-acc.opened:
		default:
			continue
		}
		if acc.conn != nil {
			queued += acc.conn.Pending()
		}
		if acc.clients == 0 && (acc.err != nil || now.Sub(acc.unused) >= unusedTimeout) {
			unused = append(unused, acc)
			delete(a.accounts, key)
			delete(a.byName, acc.name)
			a.byInbox.CompareAndDelete(inboxToken(key), acc)
		}
	}
	a.mu.Unlock()
	a.maxQueued.Store(int64(maxQueued))
	if queued > maxQueuedForAll {
		a.maxQueued.Store(minQueued)
	}
	for _, acc := range unused {
		if acc.conn != nil {
			acc.conn.Close()
		}
		a.mu.Lock()
		a.free = append(a.free, acc.name)
		acc.listed = false
		a.mu.Unlock()
	}
	if len(unused) > 0 { // only flush would remove them, and a node with little traffic never calls it
		a.mu.Lock()
		a.listed = slices.DeleteFunc(a.listed, func(acc *account) bool { return !acc.listed })
		a.mu.Unlock()
	}
}
