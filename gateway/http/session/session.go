package session

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/http/input"
)

// Options configure Sessions.
type Options struct {
	// Authority verifies logins. Nil means that nobody logs in.
	Authority *auth.Authority
	// Admin returns the client for requests to the controller, or nil while the node is starting. Nil means that nobody logs in.
	Admin func() *admin.Client
	// Client returns who sent a request.
	Client func(*http.Request) *auth.Client
	// OpenID is a provider of identities at which people can log in, or nil.
	OpenID *OpenID
	Clock  clock.Clock
	Log    zerolog.Logger
}

// Route is a request that Sessions answer. It needs no right.
type Route struct {
	// Pattern is that of http.ServeMux.
	Pattern string
	Answer  http.HandlerFunc
}

// Routes returns all requests.
func (s *Sessions) Routes() []Route {
	return []Route{
		{"GET /console/api/session", s.describe},
		{"POST /console/api/login", s.login},
		{"POST " + logoutPath, s.logout},
		{"POST /console/api/openid", s.beginOpenID},
		{"GET " + callback, s.endOpenID},
	}
}

// Handles reports whether Sessions answer the requests for a path.
func Handles(path string) bool {
	return strings.HasPrefix(path, "/console/api/") &&
		slices.ContainsFunc((*Sessions)(nil).Routes(), func(r Route) bool { return strings.HasSuffix(r.Pattern, " "+path) })
}

// Session is the answer to GET /console/api/session and to a login.
type Session struct {
	// Principal is the visitor's, User:ANONYMOUS without a login.
	Principal string `json:"principal"`
	// LoginNeeded is set if the visitor can do nothing before a login, AnonymousAllowed if there is something to do without one.
	LoginNeeded      bool `json:"loginNeeded"`
	AnonymousAllowed bool `json:"anonymousAllowed"`
	// Methods are the ways to log in: password, openid. There are none where nobody can.
	Methods []string `json:"methods"`
	// Provider is the host of the provider of identities, if there is one.
	Provider string `json:"provider,omitempty"`
	// Ended is set if the browser had a session that is over now.
	Ended bool `json:"ended,omitempty"`
	// Expires is when the session ends at the latest. It is missing if the visitor has logged in in another way, or not at all.
	Expires *time.Time `json:"expires,omitempty"`
	// Groups are the visitor's at the identity provider. Their ALLOWs end at GroupsExpire, and a new login renews them.
	Groups       []string  `json:"groups,omitempty"`
	GroupsExpire time.Time `json:"groupsExpire,omitzero"`
}

// failure is the answer to a request that failed, in the form of the console's API.
type failure struct {
	Message string `json:"error"`
	Code    string `json:"code,omitempty"`
}

func (s *Sessions) describe(w http.ResponseWriter, q *http.Request) {
	found, ok := s.Find(q)
	answer := s.sessionOf(s.o.Client(q), found)
	answer.Ended = !ok && s.cookieOf(q) != ""
	reply(w, http.StatusOK, answer)
}

// sessionOf describes a visitor. found is the session of the browser, if there is one.
func (s *Sessions) sessionOf(client *auth.Client, found auth.Session) Session {
	answer := Session{Principal: client.Principal.String(), AnonymousAllowed: true, Methods: []string{}}
	if s.o.Authority == nil {
		return answer
	}
	answer.Groups, answer.GroupsExpire = client.Groups.Names(), client.Groups.Expires()
	answer.AnonymousAllowed = s.o.Authority.AdmitsAnonymous(client)
	answer.LoginNeeded = client.Principal == auth.Anonymous && !answer.AnonymousAllowed
	if s.o.Authority.HasPasswords() {
		answer.Methods = append(answer.Methods, "password")
	}
	if s.provider != nil {
		answer.Methods = append(answer.Methods, "openid")
		if u, err := url.Parse(s.provider.Issuer); err == nil {
			answer.Provider = u.Host
		}
	}
	if !found.Expires.IsZero() {
		answer.Expires = &found.Expires
	}
	return answer
}

// maxBodyBytes is the limit of a request's body.
const maxBodyBytes = 16 << 10

func decode(w http.ResponseWriter, q *http.Request, v any) bool {
	body, err := io.ReadAll(http.MaxBytesReader(w, q.Body, maxBodyBytes))
	if err == nil {
		err = input.Decode(w.Header(), body, v)
	}
	if err != nil {
		reply(w, http.StatusBadRequest, failure{Message: "the request can't be read as JSON of at most 16 KiB: " + err.Error()})
		return false
	}
	return true
}

func (s *Sessions) login(w http.ResponseWriter, q *http.Request) {
	var given struct{ User, Password string }
	if !decode(w, q, &given) {
		return
	}
	if s.o.Authority == nil || s.o.Admin == nil || !s.o.Authority.HasPasswords() {
		reply(w, http.StatusConflict, failure{Message: "nobody can log in with a password here: the cluster has no users"})
		return
	}
	client := s.o.Client(q)
	verified, err := s.o.Authority.LoginWithPassword(q.Context(), client.Address, given.User, given.Password)
	if err == nil && verified.TokenID != "" {
		err = auth.Refuse("a delegation token is for programs: log in with the password of a user")
	}
	if err != nil {
		s.refused.Warn("authentication failed", loglimit.Host(q.RemoteAddr), err.Error()).
			Err(err).Str("client", q.RemoteAddr).Str("listener", "http").Send()
		clock.Sleep(context.Background(), s.o.Clock, failedLoginDelay)
		refuse(w, err)
		return
	}
	s.begin(w, q, verified)
}

// report logs what a user has done. Only somebody who knows a password can cause it.
func (s *Sessions) report(c *auth.Client, what string) {
	s.o.Log.Info().Stringer("principal", c.Principal).Stringer("client", c.Address).Msg(what)
}

// begin starts the session of a browser whose user was verified, and answers with it.
func (s *Sessions) begin(w http.ResponseWriter, q *http.Request, verified auth.Session) {
	begun, err := s.start(w, isSecure(q), verified)
	if err != nil {
		refuse(w, err)
		return
	}
	client := *s.o.Client(q)
	client.Principal, client.Groups = begun.Principal, begun.Groups
	s.report(&client, "a user has logged in with a browser")
	reply(w, http.StatusOK, s.sessionOf(&client, begun))
}

func (s *Sessions) logout(w http.ResponseWriter, q *http.Request) {
	found, ok := s.Find(q)
	s.clearCookie(w, q)
	hint := s.takeHint(w, q)
	if ok {
		s.report(s.o.Client(q), "a user logs out")
		if err := s.end(found); err != nil {
			reply(w, http.StatusServiceUnavailable, failure{Message: "this browser has forgotten the session, but the cluster can't " +
				"end it now: " + err.Error() + "; it ends after an hour without requests"})
			return
		}
	}
	reply(w, http.StatusOK, struct {
		// URL is where to log out of the provider of identities, too.
		URL string `json:"url,omitempty"`
	}{s.logoutURL(found, hint)})
}

// refuse answers a login that failed.
func refuse(w http.ResponseWriter, err error) {
	if wrong := new(auth.LoginError); errors.As(err, &wrong) {
		reply(w, http.StatusUnauthorized, failure{err.Error(), kerr.SaslAuthenticationFailed.Message})
		return
	}
	reply(w, http.StatusServiceUnavailable, failure{Message: "logging in is not possible now: " + err.Error()})
}

func reply(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // fails only if the client is gone
}
