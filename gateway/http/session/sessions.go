package session

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
)

const (
	// IdleTime is how long a session lasts without requests, and TotalTime how long at most.
	IdleTime  = time.Hour
	TotalTime = 12 * time.Hour
	// renewInterval is how often the use of a session is recorded. Sessions last as much longer than IdleTime.
	renewInterval = 5 * time.Minute
	// maxPerUser is the maximum number of sessions of a user. The next login ends the oldest one.
	maxPerUser = 50
	// controllerTimeout limits how long a login or logout waits for the controller.
	controllerTimeout = 10 * time.Second
	// recheckAfter is how long after a change of users the requests in progress are checked. Several changes are checked at once.
	recheckAfter = 300 * time.Millisecond
	// failedLoginDelay is how long the answer to a failed login takes at least, as in the other protocols.
	failedLoginDelay = 100 * time.Millisecond
)

// Sessions are those of browsers. They are safe for concurrent use.
type Sessions struct {
	o        Options
	provider *provider // nil if there is none
	// refused is a log that clients can't flood.
	refused    *loglimit.Limiter
	rechecking atomic.Bool

	mu sync.Mutex
	// renewing has the ids of sessions whose use is being recorded.
	renewing map[string]bool
	running  map[*running]struct{}
}

// running is a request in progress that ends with its session.
type running struct {
	session auth.Session
	end     context.CancelFunc
	timer   clock.Timer // renews or ends the session; nil if nothing does
}

// New returns Sessions.
func New(o Options) *Sessions {
	s := &Sessions{
		o: o, provider: newProvider(o.OpenID),
		refused:  loglimit.New(o.Log, o.Clock),
		renewing: map[string]bool{}, running: map[*running]struct{}{},
	}
	o.Authority.OnChange(s.endInvalidSoon)
	return s
}

var errStarting = errors.New("the node is starting: try again in a moment")

// start has the cluster remember a session, and gives the browser its cookie. secure means that the browser uses TLS.
func (s *Sessions) start(w http.ResponseWriter, secure bool, verified auth.Session) (auth.Session, error) {
	client := s.o.Admin()
	if client == nil {
		return verified, errStarting
	}
	s.endOldest(client, verified.Principal)
	issued, err := alter(client, &msg.AlterTokens{Issue: &msg.IssuedToken{
		Owner: verified.Principal.String(), Requester: auth.SessionRequester(verified), MaxLifetimeMillis: TotalTime.Milliseconds(),
		Groups: verified.Groups.Encode(),
	}})
	if err != nil {
		return verified, err
	}
	verified.TokenID, verified.Expires = issued.ID, issued.MaxExpires
	if _, err := alter(client, expiry(verified, IdleTime+renewInterval)); err != nil {
		return verified, err
	}
	ticket := s.o.Authority.Ticket(issued.ID, verified)
	if ticket == nil {
		return verified, errors.New("the cluster has no secret to derive a session from yet: try again")
	}
	s.setCookie(w, secure, issued.ID, ticket)
	return verified, nil
}

// endOldest makes room for another session of a user.
func (s *Sessions) endOldest(client *admin.Client, of auth.Principal) {
	var own []msg.DelegationToken
	for _, t := range client.Image().Security().Tokens() {
		if t.Owner == of.String() && t.OfBrowser() {
			own = append(own, t)
		}
	}
	if len(own) < maxPerUser {
		return
	}
	oldest := slices.MinFunc(own, func(a, b msg.DelegationToken) int { return a.Issued.Compare(b.Issued) })
	_ = s.end(auth.Session{Principal: of, TokenID: oldest.ID}) // if this fails, issuing the next one does, too
}

// end ends a session on all nodes.
func (s *Sessions) end(session auth.Session) error {
	client := s.o.Admin()
	if client == nil {
		return errStarting
	}
	_, err := alter(client, expiry(session, -1))
	return err
}

// expiry is the request that ends a session after a while or, if that is negative, at once.
func expiry(session auth.Session, after time.Duration) *msg.AlterTokens {
	return &msg.AlterTokens{Change: &msg.ChangedToken{
		ID: session.TokenID, By: session.Principal.String(), Expire: true, PeriodMillis: after.Milliseconds(),
	}}
}

// alter changes a delegation token. It returns when this node knows the change.
func alter(client *admin.Client, q *msg.AlterTokens) (token msg.DelegationToken, err error) {
	answered := make(chan struct{})
	alterSoon(client, q, func(done *msg.AlterTokens, failed error) {
		if err = failed; err == nil {
			token = done.Token
		}
		close(answered)
	})
	<-answered
	return token, err
}

// alterSoon is alter for those who don't wait.
func alterSoon(client *admin.Client, q *msg.AlterTokens, answer func(*msg.AlterTokens, error)) {
	admin.Decide(client, controllerTimeout, func() *msg.AlterTokens { return &msg.AlterTokens{Issue: q.Issue, Change: q.Change} }, answer)
}

// Follow returns a context for a request of a session. It ends with the session. done must be called after the request.
func (s *Sessions) Follow(ctx context.Context, session auth.Session) (_ context.Context, done func()) {
	return s.follow(ctx, session, s.use)
}

// FollowLogin is Follow for a request that carries a login of its own. The request ends when the login is not valid any more, such as
// that of a user who was deleted.
func (s *Sessions) FollowLogin(ctx context.Context, login auth.Session) (_ context.Context, done func()) {
	return s.follow(ctx, login, func(r *running) {
		if login.Expires.IsZero() {
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		r.timer = s.o.Clock.AfterFunc(login.Expires.Sub(s.o.Clock.Now()), r.end)
	})
}

func (s *Sessions) follow(ctx context.Context, session auth.Session, begin func(*running)) (_ context.Context, done func()) {
	ctx, end := context.WithCancel(context.WithValue(ctx, contextKey{}, session))
	r := &running{session: session, end: end}
	s.mu.Lock()
	s.running[r] = struct{}{}
	s.mu.Unlock()
	if !s.o.Authority.Valid(session) { // endInvalid did not see it if the change came during the login
		end()
	}
	begin(r)
	return ctx, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.running, r)
		if r.timer != nil {
			r.timer.Stop()
		}
		end()
	}
}

// use records that a session is used, now and for as long as the request takes.
func (s *Sessions) use(r *running) {
	client := s.o.Admin()
	if !s.isDue(client, r) {
		return
	}
	alterSoon(client, expiry(r.session, IdleTime+renewInterval), func(_ *msg.AlterTokens, err error) {
		if err != nil {
			s.refused.Warn("the use of a browser's session can't be recorded; it may end early", "", err.Error()).Err(err).Send()
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.renewing, r.session.TokenID)
	})
}

// isDue reports whether the use of a request's session is to be recorded now. It has use called again if the request takes long.
func (s *Sessions) isDue(client *admin.Client, r *running) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, goesOn := s.running[r]; !goesOn {
		return false
	}
	r.timer = s.o.Clock.AfterFunc(renewInterval, func() { s.use(r) })
	id := r.session.TokenID
	if client == nil || s.renewing[id] {
		return false
	}
	token, exists := client.Image().Security().Token(id)
	if !exists || !token.Expires.Before(token.MaxExpires) || token.Expires.Sub(s.o.Clock.Now()) > IdleTime {
		return false
	}
	s.renewing[id] = true
	return true
}

// endInvalidSoon ends the requests in progress whose sessions have ended. It is called after each change of users. The request
// that made the change gets its answer before.
func (s *Sessions) endInvalidSoon() {
	if s.rechecking.CompareAndSwap(false, true) {
		s.o.Clock.AfterFunc(recheckAfter, func() {
			s.rechecking.Store(false)
			s.endInvalid()
		})
	}
}

func (s *Sessions) endInvalid() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for r := range s.running {
		if !s.o.Authority.Valid(r.session) {
			r.end()
		}
	}
}
