package kafka

import (
	"bytes"
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/unverified"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/share"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// A client of a listener with SASL logs in before anything else:
//
//	ApiVersions         optional
//	SaslHandshake       names the mechanism
//	SaslAuthenticate    once or twice, as the mechanism needs
//
// Any other request closes the connection. If logins expire, the client does the same again in time, on the same connection
// and as the same principal (KIP-368).

const (
	// loginTimeout is how long a login may take, from the connection on.
	loginTimeout = 30 * time.Second
	// minReauthInterval is the minimum time between two logins on a connection.
	minReauthInterval = time.Second
	// maxLoginBytes is the maximum size of a frame before the login, unless sasl.server.max.receive.size is set.
	maxLoginBytes = 32 << 10
	// maxUnverified is the maximum number of connections that have not logged in, maxUnverifiedPerIP that from one address.
	maxUnverified, maxUnverifiedPerIP = 2000, 1000
	// recheckAfter is how long after a change of users their sessions are checked. Several changes are checked at once.
	recheckAfter = 500 * time.Millisecond
)

// connectionState is what the server keeps for each connection.
type connectionState struct {
	fetch recordedFetch
	// sentElsewhere has the offsets at which a preferred replica was last named. It and hasFetched belong to the connection's goroutine.
	sentElsewhere map[msg.TopicPartition]int64
	hasFetched    bool
	// waiter is that of the waiting fetch, or nil.
	waiter   atomic.Pointer[fetchWaiter]
	login    login
	rejected rejectedBatches
	// shareSessions has those that it has opened. The mutex of Server.shareSessions guards it.
	shareSessions []*shareSession
	// worker has taken records on it (share_workers.go), or is nil.
	worker   atomic.Pointer[share.Worker]
	traits   clientTraits
	noLeader noLeaderSeries
	offsets  offsetsWatch
}

func stateOf(c *conn.Connection) *connectionState { return c.State().(*connectionState) }

// login is where a connection stands with its login. Only the connection's goroutine uses it, except for session.
type login struct {
	// exchange is the login in progress, or nil.
	exchange *auth.Exchange
	// session is the result of the last one, or nil.
	session atomic.Pointer[auth.Session]
	// expires is when the client must have logged in again; zero means never.
	expires time.Time
	// renewed is when the last login after the first one began.
	renewed time.Time
}

// logins returns the bounds of connections that have not logged in.
func (s *Server) logins() conn.Logins {
	return conn.Logins{Timeout: loginTimeout, Connections: unverified.New(maxUnverified, maxUnverifiedPerIP), MaxBytes: s.loginBytes}
}

// loginBytes returns the maximum size of a frame before the login.
func (s *Server) loginBytes(listener string) int {
	const key = "sasl.server.max.receive.size"
	if !auth.HasListenerConfig(s.Static, listener, key) {
		return maxLoginBytes
	}
	return int(s.listenerNumber(listener, "", key))
}

// listenerNumber returns a numeric config of a listener and mechanism.
func (s *Server) listenerNumber(listener, mechanism, key string) int64 {
	n, _ := strconv.ParseInt(auth.ListenerConfig(s.Static, listener, mechanism, key), 10, 64) // checked at the start
	return n
}

// admit decides whether a client may use an API, given its login.
func (s *Server) admit(c *conn.Connection, key int16) error {
	if err := s.Authority.Stale(); err != nil || !c.Listener().Login {
		return err
	}
	l, api := &stateOf(c).login, kmsg.Key(key)
	switch {
	case l.exchange != nil && api != kmsg.SASLAuthenticate:
		return errors.New(api.Name() + " during authentication: only SaslAuthenticate is allowed")
	case l.exchange != nil:
		return nil
	case l.session.Load() == nil && api != kmsg.SASLHandshake && api != kmsg.ApiVersions:
		return errors.New(api.Name() + " before authentication: only ApiVersions and SaslHandshake are allowed")
	case !l.expires.IsZero() && api != kmsg.SASLHandshake && !s.Clock.Now().Before(l.expires):
		return errors.New("the session has expired, and the client has not re-authenticated")
	}
	return nil
}

// mayBegin reports whether the client may log in now: once, and again only if logins expire.
func (l *login) mayBegin(now time.Time) bool {
	if l.session.Load() == nil {
		return true
	}
	return !l.expires.IsZero() && now.Sub(l.renewed) >= minReauthInterval
}

// advanceLogin passes a message of the client to its login, and continues with the outcome on the connection's goroutine.
func (s *Server) advanceLogin(c *conn.Call, message []byte, then func(answer []byte, session *auth.Session, err error)) {
	exchange, message := stateOf(c.Connection()).login.exchange, bytes.Clone(message)
	ctx, cancel := context.WithTimeout(context.Background(), loginTimeout)
	c.Interrupt(func() {
		if cancel(); c.Abandoned() {
			c.Drop()
		}
	})
	go func() {
		defer cancel()
		answer, done, err := exchange.Step(ctx, message)
		c.Resume(func() {
			if err != nil || !done {
				then(answer, nil, err)
				return
			}
			session, err := s.finishLogin(c, exchange)
			then(answer, session, err)
		})
	}()
}

// finishLogin brings the result of a login into force.
func (s *Server) finishLogin(c *conn.Call, exchange *auth.Exchange) (*auth.Session, error) {
	l, session := &stateOf(c.Connection()).login, exchange.Session()
	if before := l.session.Load(); before != nil && (before.Principal != session.Principal || before.Mechanism != session.Mechanism) {
		return nil, auth.Refuse("a client can't re-authenticate as another user, or with another mechanism")
	}
	l.expires = time.Time{}
	if limit := s.listenerNumber(c.Listener, exchange.Mechanism, "connections.max.reauth.ms"); limit > 0 {
		l.expires = s.Clock.Now().Add(time.Duration(min(limit, maxLifetimeMillis)) * time.Millisecond)
	}
	if !session.Expires.IsZero() && (l.expires.IsZero() || session.Expires.Before(l.expires)) {
		l.expires = session.Expires
	}
	l.session.Store(&session)
	if !s.Authority.Valid(session) { // closeInvalid did not see it if the change came during the exchange
		return nil, auth.Refuse("the credentials were withdrawn, or have expired")
	}
	l.exchange = nil
	// admit rejects requests once the session has expired. A fetch that waits across that moment must not fail as unauthorized.
	admitted := session
	admitted.Groups = session.ConnectionGroups()
	c.Connection().SetSession(admitted)
	c.Connection().Verified()
	return &session, nil
}

// groupsOfToken returns a client's groups with the end of their ALLOWs, for what outlasts the connection.
func groupsOfToken(c *conn.Call) auth.Groups {
	if session := stateOf(c.Connection()).login.session.Load(); session != nil {
		return session.Groups
	}
	return c.Client().Groups // it has authenticated in another protocol
}

// maxLifetimeMillis keeps times far in the future within the range of time.Duration.
const maxLifetimeMillis = int64(100 * 365 * 24 * time.Hour / time.Millisecond)

// lifetime returns how long the client's login is valid, 0 for ever.
func (l *login) lifetime(now time.Time) time.Duration {
	if l.expires.IsZero() {
		return 0
	}
	return max(l.expires.Sub(now), time.Millisecond)
}

// refuseLogin logs why a login failed, and answers a little later, so that clients don't retry in a tight loop.
func (s *Server) refuseLogin(c *conn.Call, err error, answer func()) {
	from := c.Connection().RemoteAddr()
	s.refusedLogins.Warn("authentication failed", loglimit.Host(from.String()), err.Error()).
		Err(err).Stringer("client", from).Str("listener", c.Listener).
		Str("mechanism", stateOf(c.Connection()).login.exchange.Mechanism).Send()
	c.Failed(saslFailed)
	delay := s.listenerNumber(c.Listener, "", "connection.failed.authentication.delay.ms")
	s.Clock.AfterFunc(time.Duration(delay)*time.Millisecond, answer)
}

// closeInvalidSoon closes the connections whose credentials were withdrawn, and all if the node is stale. It is called after each change.
func (s *Server) closeInvalidSoon() {
	if s.rechecking.CompareAndSwap(false, true) {
		s.Clock.AfterFunc(recheckAfter, func() {
			s.rechecking.Store(false)
			s.closeInvalid()
		})
	}
}

func (s *Server) closeInvalid() {
	stale := s.Authority.Stale()
	for _, c := range s.connections.Connections() {
		if stale != nil {
			c.Close(stale.Error())
		} else if session := stateOf(c).login.session.Load(); session != nil && !s.Authority.Valid(*session) {
			c.Close("the user " + session.Principal.Name + " was deleted or has a new password, or its token has expired")
		} else if c.LostCA() {
			c.Close("the CA of the client's certificate was removed")
		}
	}
}
