package guard

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/http/session"
)

// Guard watches the requests of an API. It is safe for concurrent use.
type Guard struct {
	authority *auth.Authority
	memory    *budget.Budget
	clock     clock.Clock

	mu sync.Mutex
	// required has the calls that need lasting access, with what checks it.
	required map[*Call]func() error
}

// New returns a Guard. A nil authority allows everything, and nil memory has no limit.
func New(authority *auth.Authority, memory *budget.Budget, c clock.Clock) *Guard {
	g := &Guard{authority: authority, memory: memory, clock: c, required: map[*Call]func() error{}}
	authority.OnChange(func() { c.AfterFunc(0, g.endDenied) })
	return g
}

// endDenied ends the calls whose clients have lost access.
func (g *Guard) endDenied() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for c, check := range g.required {
		if err := check(); err != nil {
			c.cancel(withdrawal{err})
		}
	}
}

// withdrawal is the cause of a context that Require has ended.
type withdrawal struct{ error }

// Access is who sent a request. It stays usable after the request.
type Access struct {
	authority *auth.Authority
	client    *auth.Client
	session   auth.Session
}

// CheckRead returns an error if the client's credentials have been withdrawn, or if it lacks Read on one of the topics. Call it
// after records were fetched and before they are sent: then none is delivered that was published after a withdrawal.
func (a Access) CheckRead(topics ...string) error {
	if a.authority != nil && a.session != (auth.Session{}) && !a.authority.Valid(a.session) {
		return msg.Errorf(kerr.SaslAuthenticationFailed, "the credentials of %s are no longer valid: authenticate again",
			a.client.Principal)
	}
	for _, topic := range topics {
		if err := a.Recheck(rights.Consume, topic); err != nil {
			return err
		}
	}
	return nil
}

// Shows reports whether the client passes a filter.
func (a Access) Shows(f rights.Filter, name string) bool { return f.Shows(a.authority, a.client, name) }

// Recheck returns an error if the client no longer passes a rule that its request has passed.
func (a Access) Recheck(r *rights.Rule, name string) error {
	return r.Recheck(a.authority, a.client, name)
}

// Call is a request in progress. It is the http.ResponseWriter of the request.
type Call struct {
	http.ResponseWriter
	Access
	// Request has a context that ends when access is withdrawn.
	Request *http.Request

	guard  *Guard
	cancel context.CancelCauseFunc
	// writeTimeout is the time for each write, 0 if the handler sets deadlines itself.
	writeTimeout time.Duration
	// blocked is the time spent in writes since the call last held no memory.
	blocked time.Duration
}

// Begin returns the call for a request. End must be called before the handler returns.
func (g *Guard) Begin(w http.ResponseWriter, q *http.Request, from *auth.Client) *Call {
	ctx, cancel := context.WithCancelCause(q.Context())
	s := session.FromContext(ctx)
	s.Expires = time.Time{} // the request's context ends then, and a consumer outlasts the tokens of its requests
	return &Call{ResponseWriter: w, Access: Access{g.authority, from, s}, Request: q.WithContext(ctx), guard: g, cancel: cancel}
}

// End ends the call.
func (c *Call) End() {
	c.cancel(nil)
	c.guard.mu.Lock()
	defer c.guard.mu.Unlock()
	delete(c.guard.required, c)
}

// Require returns the result of check, and calls it again, on any goroutine, whenever permissions or users change. An error then ends
// the request's context.
func (c *Call) Require(check func() error) error {
	c.guard.mu.Lock()
	c.guard.required[c] = check
	c.guard.mu.Unlock()
	return check()
}

// RequireRead is Require for CheckRead.
func (c *Call) RequireRead(topics ...string) error {
	return c.Require(func() error { return c.CheckRead(topics...) })
}

// ErrExpired is the Cause of a call that was still waiting when its token expired.
var ErrExpired = msg.Errorf(kerr.SaslAuthenticationFailed, "the token has expired during the request: repeat it with a valid token")

// Cause returns the withdrawal or expiry that has ended the call, or else err.
func (c *Call) Cause(err error) error {
	cause := context.Cause(c.Request.Context())
	if w, ok := cause.(withdrawal); ok {
		return w.error
	}
	if cause != nil {
		if stale := c.authority.Stale(); stale != nil {
			return msg.Errorf(kerr.BrokerNotAvailable, "%v", stale)
		}
		expires := session.FromContext(c.Request.Context()).Expires
		if errors.Is(err, context.Canceled) && !expires.IsZero() && !c.guard.clock.Now().Before(expires) {
			err = ErrExpired
		}
		return cmp.Or(c.CheckRead(), err) // the context also ends with its session
	}
	return err
}

// Reserve reserves n bytes for the request, and waits for them if necessary. It fails if ctx ends first.
func Reserve(ctx context.Context, n int) error {
	if !budget.FromContext(ctx).Grow(ctx.Done(), n) {
		return msg.Errorf(kerr.RequestTimedOut, "the request ended while it waited for %d bytes of memory: try again", n)
	}
	return nil
}

// Mark returns a function that releases all that the request has reserved since.
func Mark(ctx context.Context) (release func()) {
	r := budget.FromContext(ctx)
	held := r.Held()
	return func() { r.Shrink(held) }
}
