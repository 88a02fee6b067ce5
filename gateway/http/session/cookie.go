package session

import (
	"context"
	"encoding/base64"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/auth"
)

// The cookie of a session is ID.TIME.TICKET: the id of its delegation token, when it began in seconds since 1970, and the ticket in
// base64. Its name has the cluster's id, since browsers send the cookies of a machine to all its ports. With TLS, the prefix
// __Host- keeps other machines of the domain from setting it.
const (
	securePrefix = "__Host-"
	cookieName   = "troupe-session-"
)

const (
	// spreadTime is how long a node may take to learn of a new session, and freshFor how long after its beginning that is awaited. The
	// latter allows for clocks that differ.
	spreadTime     = time.Second
	spreadInterval = 10 * time.Millisecond
	freshFor       = 30 * time.Second
)

// isSecure reports whether the browser uses TLS, to the node or to a proxy before it.
func isSecure(q *http.Request) bool {
	return q.TLS != nil || strings.HasPrefix(q.Header.Get("Origin"), "https://")
}

func (s *Sessions) clusterID() string {
	if s == nil || s.o.Admin == nil || s.o.Authority == nil {
		return ""
	}
	if client := s.o.Admin(); client != nil {
		return client.Image().ClusterID()
	}
	return ""
}

func (s *Sessions) setCookie(w http.ResponseWriter, secure bool, id string, ticket []byte) {
	began := strconv.FormatInt(s.o.Clock.Now().Unix(), 10)
	s.writeCookie(w, secure, id+"."+began+"."+base64.RawURLEncoding.EncodeToString(ticket), 0)
}

// clearCookie has the browser forget its session.
func (s *Sessions) clearCookie(w http.ResponseWriter, q *http.Request) {
	for _, secure := range []bool{true, false} {
		if _, err := q.Cookie(s.nameOfCookie(secure)); err == nil {
			s.writeCookie(w, secure, "", -1)
		}
	}
}

func (s *Sessions) nameOfCookie(secure bool) string {
	if secure {
		return securePrefix + cookieName + s.clusterID()
	}
	return cookieName + s.clusterID()
}

// writeCookie sets a cookie that lasts until the browser is closed, or removes it with a negative age. Strict means that no page of
// another site can have the browser send it, not even with a link. The console's pages themselves need no login, so links to them work.
func (s *Sessions) writeCookie(w http.ResponseWriter, secure bool, value string, age int) {
	http.SetCookie(w, &http.Cookie{Name: s.nameOfCookie(secure), Value: value, Path: "/", MaxAge: age, HttpOnly: true, Secure: secure,
		SameSite: http.SameSiteStrictMode})
}

// cookieOf returns the value of the cookie that a browser sends, or "".
func (s *Sessions) cookieOf(q *http.Request) string {
	if len(q.Header["Cookie"]) == 0 || s.clusterID() == "" {
		return ""
	}
	cookie, err := q.Cookie(s.nameOfCookie(true))
	if err != nil && q.TLS == nil {
		cookie, err = q.Cookie(s.nameOfCookie(false))
	}
	if err != nil {
		return ""
	}
	return cookie.Value
}

// Find returns the session of the browser that sent a request, or false if there is none or it has ended.
func (s *Sessions) Find(q *http.Request) (auth.Session, bool) {
	parts := strings.Split(s.cookieOf(q), ".")
	if len(parts) != 3 {
		return auth.Session{}, false
	}
	ticket, err := base64.RawURLEncoding.DecodeString(parts[2])
	if err != nil {
		return auth.Session{}, false
	}
	s.awaitNews(q, parts[0], parts[1])
	return s.o.Authority.LoginWithTicket(parts[0], ticket)
}

// awaitNews waits until this node knows a session that another one has begun just now.
func (s *Sessions) awaitNews(q *http.Request, id, began string) {
	seconds, err := strconv.ParseInt(began, 10, 64)
	if err != nil || s.o.Clock.Now().Sub(time.Unix(seconds, 0)).Abs() > freshFor {
		return
	}
	for range int(spreadTime / spreadInterval) {
		if _, known := s.o.Admin().Image().Security().Token(id); known || q.Context().Err() != nil {
			return
		}
		clock.Sleep(context.Background(), s.o.Clock, spreadInterval)
	}
}
