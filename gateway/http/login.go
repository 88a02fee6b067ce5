package http

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/http/session"
)

// access decides which requests are answered. Each request logs in: with the session of a browser, with a user and a password
// (Basic), with a token (Bearer), or with the certificate of its connection. Its rights are those of the same principal in the other
// protocols, and only count if the cluster enforces them. A request without credentials is from auth.Authority.AnonymousHTTP.
type access struct {
	authority    *auth.Authority
	certificates *certificates.Store
	// refusedLogins is a log that clients can't flood.
	refusedLogins *loglimit.Limiter
	clock         clock.Clock
	sessions      *session.Sessions
}

func newAccess(o Options) *access {
	a := &access{authority: o.Authority, certificates: o.TLS, refusedLogins: loglimit.New(o.Log, o.Clock), clock: o.Clock}
	if a.clock == nil {
		a.clock = clock.System()
	}
	a.sessions = session.New(session.Options{Authority: o.Authority, Admin: o.Admin, Client: clientOf, OpenID: o.OpenID, Clock: a.clock,
		Log: o.Log})
	return a
}

// failedLoginDelay is how long the answer to a failed login takes, as in the other protocols.
const failedLoginDelay = 100 * time.Millisecond

// probeLoginTimeout is how long a probe waits for the check of its credentials. Then it is answered without details: guessers must not
// get a node restarted.
const probeLoginTimeout = 500 * time.Millisecond

// enforced reports whether only rights decide, and not the address of a client.
func (a *access) enforced() bool { return a.authority.Mode() == auth.On }

type clientKey struct{}

// clientOf returns who sent a request. It is never nil, which would stand for the node itself.
func clientOf(q *http.Request) *auth.Client {
	if c, ok := q.Context().Value(clientKey{}).(*auth.Client); ok {
		return c
	}
	return &auth.Client{Principal: auth.Anonymous}
}

// restClientOf is clientOf for the REST API, whose consumers must keep their partitions between two tokens. So the ALLOWs of groups don't
// lapse with the token. That is safe because records leave only in a request, which ends when its token expires, and because that API
// issues no credentials. The client has no Connection, as a consumer outlives the request that has created it.
func restClientOf(q *http.Request) *auth.Client {
	return clientOf(q).WithGroups(session.FromContext(q.Context()).ConnectionGroups()).WithConnection(nil)
}

// login answers requests with a valid login, or with none. Probes are answered whatever login they send, as a node must not be
// restarted because of an expired password.
func (a *access) login(answer http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		c, ctx := &auth.Client{Principal: auth.Anonymous, ID: activity.HTTP, Connection: auth.During(q.Context())}, q.Context()
		if at, err := netip.ParseAddrPort(q.RemoteAddr); err == nil {
			c.Address = auth.Address(at.Addr())
		}
		found, ofBrowser := a.sessions.Find(q)
		var err error
		if ofBrowser {
			var done func()
			ctx, done = a.sessions.Follow(ctx, found)
			defer done()
			c.Principal, c.Mechanism = found.Principal, found.Mechanism // its token stands for a login with a password or a provider
			c.Groups = found.Groups
		} else {
			var login auth.Session
			login, err = a.identify(q, c.Address)
			c.Principal, c.Mechanism, c.TokenID, c.Groups = login.Principal, login.Mechanism, login.TokenID, login.Groups
			if err == nil && c.Principal != auth.Anonymous {
				var done func()
				ctx, done = a.sessions.FollowLogin(ctx, login)
				defer done()
			}
		}
		if err != nil {
			a.refusedLogins.Warn("authentication failed", loglimit.Host(q.RemoteAddr), err.Error()).
				Err(err).Str("client", q.RemoteAddr).Str("listener", "http").Send()
			clock.Sleep(context.Background(), a.clock, failedLoginDelay)
			if q.Header.Get("Authorization") == "" { // only a new connection can bring another certificate
				w.Header().Set("Connection", "close")
			}
			if !isProbe(q) {
				refuseCredentials(w, q, err)
				return
			}
		}
		if err != nil || c.Principal == auth.Anonymous {
			c = a.authority.AnonymousHTTP(c.Address, c.ID).WithConnection(c.Connection)
		}
		c.UserAgent = userAgent(q)
		c = c.AsReader(c.UserAgent+q.Header.Get("Accept"), q.URL.Path)
		if c.Principal != auth.Anonymous || !a.authority.Authenticates() {
			connectionVerified(q)
		}
		answer.ServeHTTP(w, q.WithContext(context.WithValue(ctx, clientKey{}, c)))
	})
}

// identify returns the login that a request carries. The requests with which people log in carry none: a browser would
// add what somebody typed for another page, or for a proxy before the node.
func (a *access) identify(q *http.Request, from netip.Addr) (auth.Session, error) {
	nobody := auth.Session{Principal: auth.Anonymous}
	if a.authority == nil {
		return nobody, nil
	}
	header := q.Header.Get("Authorization")
	if session.Handles(q.URL.Path) {
		header = ""
	}
	ctx := q.Context()
	if isProbe(q) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, probeLoginTimeout)
		defer cancel()
	}
	var login auth.Session
	var err error
	user, password, basic := q.BasicAuth()
	scheme, token, _ := strings.Cut(header, " ")
	switch {
	case header != "" && (basic && user == "" && password == "" || !a.authority.HasLogins()):
		return nobody, nil // some clients send empty ones if they have no login
	case header != "" && basic:
		login, err = a.authority.LoginWithPassword(ctx, from, user, password)
	case strings.EqualFold(scheme, "Bearer"):
		login, err = a.authority.LoginWithToken(ctx, strings.TrimSpace(token))
	case header != "":
		return nobody, errors.New("this authentication scheme is not supported; use Basic or Bearer")
	case q.TLS != nil && len(q.TLS.VerifiedChains) > 0:
		login, err = a.authority.LoginWithCertificate(q.TLS.VerifiedChains, a.certificates)
	default:
		return nobody, nil
	}
	if refused := new(auth.LoginError); err != nil && !errors.As(err, &refused) {
		err = errUnverified
	}
	return login, err
}

// errUnverified says nothing about the credentials: the identity provider is down, for example.
var errUnverified = errors.New("the credentials can't be verified now; try again")

// refuseCredentials responds to a request whose credentials were not accepted, or that lacks them. It is 401 only if that is certain.
func refuseCredentials(w http.ResponseWriter, q *http.Request, reason error) {
	switch {
	case duringStart(q):
		replyUnavailable(w, q, startingText)
	case errors.Is(reason, errUnverified):
		replyUnavailable(w, q, reason.Error())
	default:
		refuseLogin(w, reason)
	}
}

// challenge tells clients how to log in.
const challenge = `Basic realm="troupe", charset="UTF-8"`

// refuseLogin answers a request whose login failed, or that needs one.
func refuseLogin(w http.ResponseWriter, reason error) {
	w.Header().Set("WWW-Authenticate", challenge)
	reply(w, http.StatusUnauthorized, Failure{Error: reason.Error(), Code: kerr.SaslAuthenticationFailed.Message})
}

// loggedIn passes requests on to an API for records and schemas, unless their client has to log in for that.
func (a *access) loggedIn(api http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if a.authority.NeedsLogin(clientOf(q)) {
			w.Header().Set("WWW-Authenticate", challenge)
			forbid(w, q, codeNoLogin, "this request requires authentication, as the Kafka listeners do")
			return
		}
		api.ServeHTTP(w, q)
	})
}

// authenticated rejects clients without credentials where authentication is required, whatever their address: behind a sidecar or a
// proxy, everybody is on loopback.
func (a *access) authenticated(answer http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if a.authority.NeedsLogin(clientOf(q)) {
			refuseCredentials(w, q, errors.New("this request requires authentication, as the Kafka listeners do"))
			return
		}
		answer.ServeHTTP(w, q)
	})
}

// isStranger reports whether a request has no credentials, and would need them for everything but probes, metrics and logging in.
func (a *access) isStranger(q *http.Request) bool {
	c := clientOf(q)
	return c.Principal == auth.Anonymous && !a.authority.AdmitsAnonymous(c)
}

// need answers only clients that have all rights.
func (a *access) need(all []need, answer http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		for _, n := range all {
			if name := q.PathValue(n.part); !n.rule.Allows(a.authority, clientOf(q), name) {
				refuse(w, q, &missingRight{n.rule.Needs(name), n.rule.Code()})
				return
			}
		}
		answer.ServeHTTP(w, q)
	})
}

// recovery answers requests of this machine without their rights while the users of the cluster are not known, if the operator has
// allowed that: they are unknown during every start, and behind a sidecar everybody is on loopback.
func (a *access) recovery(anonymous bool, answer, checked http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		switch unknown := !a.authority.KnowsUsers(); {
		case unknown && anonymous && fromHere(q):
			answer.ServeHTTP(w, q)
		case unknown && anonymous && a.isStranger(q):
			refuseLogin(w, errors.New("the node does not know its users yet, and --anonymous-recovery applies only to its own machine: "+
				"send the request from there, to a loopback address, and not through a proxy"))
		case unknown && a.isStranger(q):
			refuseLogin(w, errors.New("the node does not know its users yet: to recover the metadata without credentials, start it "+
				"with --anonymous-recovery, and send the request from its own machine"))
		default:
			checked.ServeHTTP(w, q)
		}
	})
}

// missingRight is the error of a request whose client lacks a right.
type missingRight struct {
	right string
	code  *kerr.Error
}

func (e *missingRight) Error() string { return "this request needs " + e.right }

// refuse answers a request whose client lacks a right. Without a login, one may help.
func refuse(w http.ResponseWriter, q *http.Request, missing *missingRight) {
	if c := clientOf(q); c.Principal != auth.Anonymous && !duringStart(q) {
		text := fmt.Sprintf("%v, which %s lacks%s", missing, c.Principal, c.Groups.DenialNote())
		reply(w, http.StatusForbidden, Failure{Error: text, Code: missing.code.Message})
		return
	}
	refuseCredentials(w, q, fmt.Errorf("%w, and authentication", missing))
}

// sees reports whether a client gets details. Unlike allows, it does not log a refusal, since probes ask all the time.
func (a *access) sees(q *http.Request) bool {
	return rights.ClusterDetails.Shows(a.authority, clientOf(q), "")
}

func isForwarded(q *http.Request) bool {
	return slices.ContainsFunc([]string{"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-IP"},
		func(name string) bool { return q.Header.Get(name) != "" })
}

// fromHere reports whether a request was made on this machine. One that a local proxy has marked as forwarded may be anybody's.
func fromHere(q *http.Request) bool {
	host, _, err := net.SplitHostPort(q.RemoteAddr)
	ip := net.ParseIP(host)
	return err == nil && ip != nil && ip.IsLoopback() && !isForwarded(q)
}
