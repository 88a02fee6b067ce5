package server

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/actors/network/bus/private"
	"github.com/troupe/troupe/actors/network/descriptors"
	"github.com/troupe/troupe/gateway/broker/activity"
)

// LoginServer is a NATS server for clients that log in. Each client is put into the account that its login returns. The
// clients of an account exchange messages with this node's connection in the same account, and with nobody else. There are
// no routes, so accounts are unknown to other nodes, and nothing ever asks for a client's login again.
type LoginServer struct {
	o         LoginOptions
	server    *server.Server
	clock     clock.Clock
	limited   *loglimit.Limiter
	pace      *pace
	admission *admission
	slow      slowReaders
	webSocket webSocket
	// noRoom is the account of clients that come when the node is full.
	noRoom *server.Account
}

// LoginOptions configure a LoginServer.
type LoginOptions struct {
	Node msg.NodeID
	// Clients is the HOST:PORT of the listener for clients by TCP, WebSocket that for clients by WebSocket, "" for none.
	Clients, WebSocket string
	// Origins are the web sites, as scheme://host[:port], whose pages may connect by WebSocket. Without any, only pages from
	// the address of the WebSocket listener itself may, or all pages if AllowPlain is set and TLS is not.
	Origins []string
	// TLS is the configuration of both listeners. Nil means that they are not encrypted.
	TLS *tls.Config
	// AllowPlain accepts clients by TCP without TLS, too, while they change one by one.
	AllowPlain bool
	// Login decides who a client is. It may block. The error is logged, and the client only learns that it is refused.
	Login func(*Login) (Admission, error)
	// Principal returns whose account that is. Principals share Connections, and the memory for clients. If it is nil, each account
	// is one.
	Principal func(account string) string
	// Connections is the maximum number of clients that are logged in; 0 means 10 000.
	Connections int
	// Descriptors counts the connections, and limits them, too. It may be nil.
	Descriptors *descriptors.Share
	// Memory is the node's memory in bytes, 0 if unknown. It determines how much is buffered for all clients.
	Memory int64
	// Activity counts what clients do. It may be nil.
	Activity *activity.Monitor
	// Accepts reports whether an address may open another connection. If nil, it may.
	Accepts func(netip.Addr) bool
	Clock   clock.Clock
	Log     zerolog.Logger
}

// Login is a client's attempt to log in.
type Login struct {
	// Context ends when the connection is closed to make room for another one.
	Context               context.Context
	User, Password, Token string
	// Certificates are the verified chains of the client's certificate.
	Certificates [][]*x509.Certificate
	Address      netip.Addr
	// Name is what the client calls itself.
	Name string
	// Disconnect closes the client's connection. It can be called at any time.
	Disconnect func()
	// Dial is LoginServer.InProcessConn. Clients can log in before StartLoginServer has returned.
	Dial func() (net.Conn, error)
}

// Admission is what a successful login gives.
type Admission struct {
	// Account is the name of the client's account.
	Account string
	// User is the name of its principal.
	User string
	// Expires is when the client is disconnected, zero for never.
	Expires time.Time
	// Limit is the client's quota, nil for none.
	Limit Limit
	// Paused may be nil.
	Paused Paused
	// Tailed is called with the subjects of the client's new tails, before more is read from it. It may be nil. Only
	// LoginServer.Subscriptions is sure to list all.
	Tailed func(subjects []string)
	// Left is called once when the connection has been closed.
	Left func()
}

// StartLoginServer opens the listeners. The error names the one that could not be opened; then everything is closed again.
func StartLoginServer(o LoginOptions) (*LoginServer, error) {
	s := &LoginServer{o: o, clock: o.Clock, pace: newPace(o.Clock)}
	s.admission = newAdmission(o.Clock, connectionLimit{clientLimit(o.Connections), o.Descriptors})
	s.limited = loglimit.New(o.Log, o.Clock)
	s.pace.usages.reportTo(o.Activity)
	s.webSocket = webSocket{bind: o.WebSocket, tls: o.TLS, accepts: s.accepts, wrap: s.admit}
	if err := s.start(); err != nil {
		s.Close()
		return nil, fmt.Errorf("starting the NATS server for clients that authenticate: %w", err)
	}
	s.slow.server, s.slow.clock, s.slow.log = s.server, s.clock, o.Log
	s.slow.buffers = buffers{limit: bufferLimit(o.Memory), principalOf: s.principalOf}
	s.slow.check()
	return s, nil
}

func (s *LoginServer) start() error {
	options, err := s.serverOptions()
	if err != nil {
		return err
	}
	if s.server, err = private.NewServer(options); err != nil {
		return err
	}
	s.noRoom, _ = s.server.LookupOrRegisterAccount("$FULL")
	*private.MaxConnections.Of(s.noRoom) = 0 // the server tells a client so, and closes its connection
	// Check logs refused logins itself, with the reason.
	unlogged := []string{"authentication error", server.ErrTooManyAccountConnections.Error()}
	if err := bus.StartServer(s.server, options, loginListeners{s}, s.o.Log, unlogged...); err != nil {
		return err
	}
	return s.webSocket.open(s.server, s.o.Log)
}

// loginListeners implements bus.Listeners.
type loginListeners struct{ *LoginServer }

func (l loginListeners) Listen(s *server.Server) error {
	return listenFor(s, l.o.Clients, l.accepts, l.admit)
}
func (l loginListeners) IsListening() bool { return l.server.Addr() != nil }

// maxControlLine limits a line of the protocol, such as CONNECT, which is all that a client can send before its login. It
// has room for a token, and for a subject of 4 KiB.
const maxControlLine = 32 << 10

func (s *LoginServer) accepts(from netip.Addr) bool {
	return !s.pace.stop.readsEnded.Load() && (s.o.Accepts == nil || s.o.Accepts(from))
}

func (s *LoginServer) admit(c net.Conn) net.Conn { return s.admission.admit(c, s.pace) }

func (s *LoginServer) serverOptions() (*server.Options, error) {
	options := bus.BaseOptions(s.o.Node)
	var err error
	if options.Host, options.Port, err = bus.ListenAddress(s.o.Clients); err != nil {
		return nil, err
	}
	options.TLSConfig, options.AllowNonTLS = s.o.TLS, s.o.AllowPlain
	options.MaxControlLine, options.MaxSubs, options.CustomClientAuthentication = maxControlLine, maxSubscriptions, s
	// Each client may have an account of its own, in which there is a connection of this node.
	limitClients(options, 2*clientLimit(s.o.Connections)+maxAnonymous)
	if s.o.WebSocket != "" {
		// A browser adds a certificate to the connections of any page, but no password. So where clients need no login yet, and there
		// are no certificates, pages keep the access that they have without logins.
		open := s.o.AllowPlain && s.o.TLS == nil
		options.Websocket = s.webSocket.options()
		options.Websocket.SameOrigin, options.Websocket.AllowedOrigins = len(s.o.Origins) == 0 && !open, s.o.Origins
	}
	return options, nil
}

// Addresses returns the addresses of the listeners, "" for one that is closed.
func (s *LoginServer) Addresses() (clients, webSocket string) {
	return s.server.Addr().String(), s.webSocket.address()
}

// Pace limits clients to the speed at which their messages are processed. It has the contract of NodeServer.Pace.
func (s *LoginServer) Pace(flush func(done func())) { s.pace.flush.Store(&flush) }

// InProcessConn opens a connection of the node itself. The token that it logs in with is the name of an account.
func (s *LoginServer) InProcessConn() (net.Conn, error) { return s.server.InProcessConn() }

var _ server.Authentication = (*LoginServer)(nil)

var errSecondLogin = errors.New("the connection has authenticated before: a client sends CONNECT once")

// Check implements server.Authentication. The server calls it when a client sends CONNECT.
func (s *LoginServer) Check(c server.ClientAuthentication) bool {
	from := c.RemoteAddress()
	if from == nil {
		return false // the connection was closed in the meantime
	}
	if from.Network() == "pipe" {
		account, _ := s.server.LookupOrRegisterAccount(c.GetOpts().Token)
		c.RegisterUser(&server.User{Account: account})
		return true
	}
	admitted, err := s.login(c, from)
	if errors.Is(err, errFull) {
		logFull(s.limited, from, err)
		clock.Sleep(context.Background(), s.clock, failedLoginDelay)
		c.RegisterUser(&server.User{Account: s.noRoom}) // or it hears "Authorization Violation", after which some clients never try again
		return false
	}
	if err != nil {
		name := fmt.Sprintf("%.200s", c.GetOpts().Name) // the services of one host get a line each
		s.limited.Warn("a NATS client failed to authenticate", loglimit.Host(from.String()), name+": "+err.Error()).
			Err(err).Stringer("address", from).Str("client", name).Send()
		clock.Sleep(context.Background(), s.clock, failedLoginDelay)
		return false
	}
	s.pace.usages.admit(c, admitted.User)
	account, _ := s.server.LookupOrRegisterAccount(admitted.Account)
	c.RegisterUser(&server.User{Account: account, Permissions: clientPermissions(), ConnectionDeadline: admitted.Expires})
	if conn := s.admission.find(from); conn != nil && admitted.Tailed != nil {
		conn.tails.Store(newTailWatch(c, account, admitted.Tailed))
	}
	return true
}

// failedLoginDelay is how long the answer to a failed login takes.
const failedLoginDelay = 100 * time.Millisecond

func (s *LoginServer) login(c server.ClientAuthentication, from net.Addr) (Admission, error) {
	conn := s.admission.find(from)
	if conn == nil {
		return Admission{}, errors.New("the connection has been closed")
	}
	if !conn.beginLogin() {
		return Admission{}, errSecondLogin
	}
	o, id := c.GetOpts(), c.GetID()
	q := &Login{Context: conn.ctx, User: o.Username, Password: o.Password, Token: o.Token, Address: conn.address, Name: o.Name,
		Dial: s.InProcessConn, Disconnect: func() { _ = s.server.DisconnectClientByID(id) }} // an error means that it has gone
	if state := c.GetTLSConnectionState(); state != nil {
		q.Certificates = state.VerifiedChains
	}
	admitted, err := s.o.Login(q)
	if err != nil {
		return Admission{}, err
	}
	if admitted.Limit != nil {
		conn.limit.Store(&admitted.Limit)
	}
	if admitted.Paused != nil {
		conn.paused.Store(&admitted.Paused)
	}
	return admitted, conn.loggedIn(s.principalOf(admitted.Account), admitted.Left)
}

func (s *LoginServer) principalOf(account string) string {
	if s.o.Principal == nil {
		return account
	}
	return s.o.Principal(account)
}

// Subscriptions calls f for each subscription of a client, with the client's account.
func (s *LoginServer) Subscriptions(f func(account, subject string)) error {
	all, err := s.server.Subsz(&server.SubszOptions{Subscriptions: true, Limit: maxSubscriptions * maxClients})
	if err != nil {
		return fmt.Errorf("listing the subscriptions of NATS clients: %w", err)
	}
	for _, sub := range all.Subs {
		f(sub.Account, sub.Subject)
	}
	return nil
}

// HasSubscribers reports whether a connection in an account subscribes to a subject.
func (s *LoginServer) HasSubscribers(account, subject string) bool {
	found, err := s.server.LookupAccount(account)
	return err == nil && found.SubscriptionInterest(subject)
}

// Audience returns the subscribers of a subject in an account.
func (s *LoginServer) Audience(account, subject string) bus.Audience {
	found, err := s.server.LookupAccount(account)
	if err != nil {
		return bus.Audience{}
	}
	return bus.AudienceOf(found, subject)
}

// SubscriptionChanges returns a number that is different after clients have subscribed or unsubscribed.
func (s *LoginServer) SubscriptionChanges() uint64 {
	stats, err := s.server.Subsz(nil)
	if err != nil {
		return 0
	}
	return stats.NumInserts + stats.NumRemoves
}

// Close disconnects all clients and closes the listeners.
func (s *LoginServer) Close() {
	s.slow.stop()
	s.webSocket.close()
	if s.server != nil {
		s.pace.closeWithinGrace(s.server.Shutdown)
	}
}
