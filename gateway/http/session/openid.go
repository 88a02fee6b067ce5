package session

import (
	"crypto/hmac"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/redact"
)

const (
	// attemptTime is how long somebody may take to log in at the provider.
	attemptTime = 10 * time.Minute
	// callback is where the provider sends the browser back to, and loginPage where people learn that it failed.
	console   = "/console"
	callback  = console + "/api/openid/callback"
	loginPage = console + "/login"
	// maxReturnBytes limits the address of the page to return to.
	maxReturnBytes = 1024
)

// attempt is a login in progress. The browser keeps it in a cookie, so that it may return to another node. What the provider and the
// node check is derived from it and the cluster's secret: so nobody else can end it, and none of its parts can be exchanged.
type attempt struct {
	// Random makes it unique. Origin is the node as the browser knows it, and To the page to return to.
	Random, Origin, To string
	Began              int64
	// Without is the scope that a second attempt leaves out.
	Without string `json:",omitempty"`
}

func (a attempt) encode() string {
	text, _ := json.Marshal(a) // strings and a number can't fail
	return base64.RawURLEncoding.EncodeToString(text)
}

func (a attempt) isSecure() bool { return strings.HasPrefix(a.Origin, "https://") }

func decodeAttempt(text string) (a attempt, ok bool) {
	raw, err := base64.RawURLEncoding.DecodeString(text)
	return a, err == nil && json.Unmarshal(raw, &a) == nil
}

// derive returns a text for a purpose that only nodes of the cluster can compute.
func (s *Sessions) derive(a attempt, purpose string) string {
	const bytes = 32
	return base64.RawURLEncoding.EncodeToString(s.o.Admin().Image().Derive("OIDC, " + purpose + " " + a.encode())[:bytes])
}

func equal(a, b string) bool { return hmac.Equal([]byte(a), []byte(b)) }

// attemptCookie is the name of the cookie with the attempt.
func (s *Sessions) attemptCookie() string { return "troupe-login-" + s.clusterID() }

func (s *Sessions) config(found *oidc.Provider, a attempt) (*oauth2.Config, error) {
	secret := ""
	if s.provider.Secret != nil {
		var err error
		if secret, err = s.provider.Secret(); err != nil {
			return nil, fmt.Errorf("reading the client secret for the provider of identities: %w", err)
		}
	}
	return &oauth2.Config{ClientID: s.provider.ClientID, ClientSecret: secret, Endpoint: found.Endpoint(), RedirectURL: a.Origin + callback,
		Scopes: s.scopes(a)}, nil
}

// beginOpenID answers with the address at which to log in.
func (s *Sessions) beginOpenID(w http.ResponseWriter, q *http.Request) {
	var given struct{ To string }
	if !decode(w, q, &given) {
		return
	}
	switch {
	case s.provider == nil || s.o.Authority == nil:
		reply(w, http.StatusConflict, failure{Message: "no identity provider is configured here: log in with a password"})
		return
	case s.clusterID() == "" || s.o.Admin().Image().Derive("") == nil:
		refuse(w, errStarting)
		return
	}
	a := attempt{Random: rand.Text(), Origin: originOf(q), To: pageOf(given.To), Began: s.o.Clock.Now().Unix()}
	at, err := s.beginAttempt(w, isSecure(q), a)
	if err != nil {
		s.refused.Warn("people can't log in with the identity provider", "", redact.URLs(err.Error())).
			Str("error", redact.URLs(err.Error())).Str("issuer", redact.URLs(s.provider.Issuer)).Send()
		reply(w, http.StatusBadGateway, failure{Message: "the identity provider can't be reached now; the node's log has the cause"})
		return
	}
	reply(w, http.StatusOK, struct {
		URL string `json:"url"`
	}{at})
}

// beginAttempt gives the browser the attempt's cookie, and returns the address at which to log in.
func (s *Sessions) beginAttempt(w http.ResponseWriter, secure bool, a attempt) (string, error) {
	found, err := s.provider.discover(s.o.Clock.Now)
	if err != nil {
		return "", err
	}
	config, err := s.config(found, a)
	if err != nil {
		return "", err
	}
	// Lax, as the provider's page leads back here.
	http.SetCookie(w, &http.Cookie{Name: s.attemptCookie(), Value: a.encode(), Path: callback, MaxAge: int(attemptTime.Seconds()),
		HttpOnly: true, Secure: secure, SameSite: http.SameSiteLaxMode})
	challenge := oauth2.S256ChallengeOption(s.derive(a, "verifier"))
	return config.AuthCodeURL(s.derive(a, "state"), oidc.Nonce(s.derive(a, "nonce")), challenge), nil
}

// originOf returns the node's address as the browser knows it, also behind a proxy.
func originOf(q *http.Request) string {
	if origin := q.Header.Get("Origin"); strings.HasPrefix(origin, "https://") || strings.HasPrefix(origin, "http://") {
		return origin
	}
	if q.TLS != nil {
		return "https://" + q.Host
	}
	return "http://" + q.Host
}

// pageOf returns the address of a page of the console, given its path below /console. Anything else leads to the first page.
func pageOf(to string) string {
	u, err := url.Parse(to)
	if err != nil || u.IsAbs() || u.Host != "" || !strings.HasPrefix(u.Path, "/") || len(to) > maxReturnBytes ||
		slices.Contains(strings.Split(u.Path, "/"), "..") {
		return console + "/"
	}
	return console + u.RequestURI()
}

// Why a login with a provider failed, for the login page.
const (
	problemLate     = "late"     // it took too long, or began in another browser
	problemDenied   = "denied"   // the provider has refused it
	problemProvider = "provider" // the provider can't be reached, or its answer is not valid
	problemUser     = "user"     // the provider does not say who the user is here, or in which groups
	problemScopes   = "scopes"   // the provider rejects a scope
	problemCluster  = "cluster"  // the cluster can't begin a session now
)

// problem is an error with what people are told of it.
type problem struct {
	code string
	err  error
}

func (p *problem) Error() string { return p.err.Error() }

// endOpenID begins the session of a browser that returns from the provider.
func (s *Sessions) endOpenID(w http.ResponseWriter, q *http.Request) {
	to, err := s.returned(w, q)
	if failed := new(problem); errors.As(err, &failed) {
		s.refused.Warn("a login with the identity provider has failed", loglimit.Host(q.RemoteAddr), err.Error()).
			Err(err).Str("client", q.RemoteAddr).Str("listener", "http").Send()
		to = loginPage + "?" + url.Values{"problem": {failed.code}, "to": {strings.TrimPrefix(to, console)}}.Encode()
	}
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Referrer-Policy", "no-referrer") // this address has the provider's code
	http.Redirect(w, q, to, http.StatusSeeOther)
}

// returned handles the provider's answer. It returns the page to show then, also with an error, which is a *problem.
func (s *Sessions) returned(w http.ResponseWriter, q *http.Request) (to string, err error) {
	to = console + "/"
	cookie, err := q.Cookie(s.attemptCookie())
	if err != nil || s.provider == nil || s.clusterID() == "" || s.o.Admin().Image().Derive("") == nil {
		return to, &problem{problemLate, errors.New("this browser has begun no login, or it was too long ago")}
	}
	http.SetCookie(w, &http.Cookie{Name: s.attemptCookie(), Path: callback, MaxAge: -1, HttpOnly: true, SameSite: http.SameSiteLaxMode})
	a, ok := decodeAttempt(cookie.Value)
	given := q.URL.Query()
	if !ok || s.o.Clock.Now().Sub(time.Unix(a.Began, 0)) > attemptTime || !equal(given.Get("state"), s.derive(a, "state")) {
		return to, &problem{problemLate, errors.New("the response does not belong to a login that this browser has begun lately")}
	}
	to = a.To
	if given.Get("error") == "invalid_scope" {
		return s.retryWithFewerScopes(w, a)
	}
	if given.Has("error") {
		return to, &problem{problemDenied, fmt.Errorf("the provider has rejected it: %.100q, %.300q", given.Get("error"),
			given.Get("error_description"))}
	}
	who, err := s.exchange(q.Context(), a, given.Get("code"))
	if err != nil {
		return to, &problem{problemProvider, err}
	}
	verified, err := s.o.Authority.LoginWithIdentity(who.claims, who.access, who.expires)
	if err != nil {
		return to, &problem{problemUser, err}
	}
	if _, err := s.start(w, a.isSecure(), verified); err != nil {
		return to, &problem{problemCluster, err}
	}
	s.keepHint(w, a.isSecure(), who.idToken)
	client := *s.o.Client(q)
	client.Principal = verified.Principal
	s.report(&client, "a user has logged in with the identity provider")
	return to, nil
}
