package http

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/http/session"
)

// impatient is a clock on which short pauses end at once.
type impatient struct{ *clock.Virtual }

func (c impatient) AfterFunc(d time.Duration, f func()) clock.Timer {
	if d <= failedLoginDelay {
		return time.AfterFunc(0, f)
	}
	return c.Virtual.AfterFunc(d, f)
}

// world is a node with the user ann, whose password is "secret", on a clock of its own.
type world struct {
	*testing.T
	options    Options
	handler    http.Handler
	controller *controller
	now        impatient
	cookies    []*http.Cookie
	origin     string
}

func newWorld(t *testing.T) *world {
	c := newController(t)
	w := &world{T: t, controller: c, now: impatient{clock.NewVirtual(start)}}
	static := map[string]string{
		"sasl.jaas.config": `PlainLoginModule required user_ann="secret";`, "authorizer.mode": "on", "super.users": "User:ann",
		"sasl.oauthbearer.sub.claim.name": "preferred_username",
	}
	a, err := auth.New(auth.Options{Image: func() *metadata.Image { return c.image }, Clock: w.now, Log: zerolog.Nop(), Static: static})
	if err != nil {
		t.Fatal(err)
	}
	a.Apply(c.image)
	w.options = Options{Metrics: prometheus.NewRegistry(), Log: zerolog.Nop(), Authority: a, Clock: w.now,
		Admin: func() *admin.Client { return c.client() }}
	w.handler = newHandler(w.options)
	return w
}

// alterTokens does what the cluster's controller does.
func (c *controller) alterTokens(q *msg.AlterTokens, now time.Time) {
	if q.Issue != nil {
		q.Token = msg.DelegationToken{ID: "AAAAAAAAAAAAAAAAAAAACQ", Owner: q.Issue.Owner, Requester: q.Issue.Requester, Issued: now,
			Groups:  q.Issue.Groups,
			Expires: now.Add(24 * time.Hour), MaxExpires: now.Add(time.Duration(q.Issue.MaxLifetimeMillis) * time.Millisecond)}
		c.apply(metadata.TokenIssued{DelegationToken: q.Token})
		return
	}
	t, _ := c.image.Security().Token(q.Change.ID)
	t.Expires = now.Add(time.Duration(q.Change.PeriodMillis) * time.Millisecond)
	if t.Expires.After(t.MaxExpires) {
		t.Expires = t.MaxExpires
	}
	c.apply(metadata.TokenRenewed{ID: t.ID, Expires: t.Expires})
}

// send sends a request with the cookies of earlier answers. A login is a user and a password for the header Authorization.
func (w *world) send(method, path, body string, login ...string) *httptest.ResponseRecorder {
	w.Helper()
	q, a := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
	for _, c := range w.cookies {
		q.AddCookie(c)
	}
	if len(login) > 0 {
		q.SetBasicAuth(login[0], login[1])
	}
	if w.origin != "" {
		q.Header.Set("Origin", w.origin)
		q.Header.Set("Sec-Fetch-Site", "same-origin")
	}
	w.controller.now = w.now.Now()
	w.handler.ServeHTTP(a, q)
	if set := a.Result().Cookies(); len(set) > 0 {
		w.cookies = set
	}
	return a
}

func (w *world) login(password string) *httptest.ResponseRecorder {
	w.Helper()
	return w.send("POST", "/console/api/login", `{"user":"ann","password":"`+password+`"}`)
}

func (w *world) principal() string {
	w.Helper()
	var s session.Session
	if a := w.send("GET", "/console/api/session", ""); json.Unmarshal(a.Body.Bytes(), &s) != nil {
		w.Fatalf("got %d %s", a.Code, a.Body)
	}
	return s.Principal
}

func TestSessionsEndWithoutRequestsAndAfterTheTotalTime(t *testing.T) {
	w := newWorld(t)
	if a := w.login("secret"); a.Code != http.StatusOK {
		t.Fatalf("got %d %s", a.Code, a.Body)
	}
	began := w.now.Now()
	for w.now.Now().Sub(began) < session.TotalTime {
		if got := w.principal(); got != "User:ann" {
			t.Fatalf("%v after the login, in use: got %s", w.now.Now().Sub(began), got)
		}
		w.now.Advance(session.IdleTime)
	}
	if got := w.principal(); got != "User:ANONYMOUS" {
		t.Errorf("after %v: got %s, want an end", session.TotalTime, got)
	}
	w.login("secret")
	w.now.Advance(session.IdleTime + 5*time.Minute)
	if got := w.principal(); got != "User:ANONYMOUS" {
		t.Errorf("after more than %v without requests: got %s, want an end", session.IdleTime, got)
	}
}

func TestGuessersLockNobodyOut(t *testing.T) {
	w := newWorld(t)
	if a := w.send("GET", "/metrics", "", "ann", "secret"); a.Code != http.StatusOK {
		t.Fatalf("before the guesses: got %d %s, want 200", a.Code, a.Body)
	}
	for _, guess := range strings.Split("abcdefghijkl", "") {
		if a := w.login(guess); a.Code != http.StatusUnauthorized {
			t.Errorf("guess %s: got %d %s, want 401", guess, a.Code, a.Body)
		}
		w.now.Advance(time.Second)
	}
	if a := w.login("secret"); a.Code != http.StatusOK {
		t.Errorf("the right password from the same address: got %d %s, want 200", a.Code, a.Body)
	}
}

func TestCookieIsForThisMachineAndForItsOwnPages(t *testing.T) {
	w := newWorld(t)
	w.login("secret")
	if c := w.cookies[0]; c.Name != "troupe-session-c" || !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || c.Secure ||
		c.Path != "/" {
		t.Errorf("without TLS: got %+v", c)
	}
	w.origin = "https://console.example.com" // a proxy with TLS
	w.login("secret")
	if c := w.cookies[0]; c.Name != "__Host-troupe-session-c" || !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || !c.Secure ||
		c.Path != "/" || c.Domain != "" {
		t.Errorf("with TLS: got %+v", c)
	}
	if got := w.principal(); got != "User:ann" {
		t.Errorf("with the cookie: got %s", got)
	}
}

// Browsers go on sending what somebody typed for another page of the node, or for a proxy before it.
func TestLoggingInDoesNotDependOnOtherLogins(t *testing.T) {
	w := newWorld(t)
	if a := w.send("POST", "/console/api/login", `{"user":"ann","password":"secret"}`, "proxy", "x"); a.Code != http.StatusOK {
		t.Fatalf("got %d %s, want a login", a.Code, a.Body)
	}
	if a := w.send("GET", "/metrics", "", "proxy", "x"); a.Code != http.StatusOK {
		t.Errorf("with the session: got %d %s, want 200", a.Code, a.Body)
	}
}
