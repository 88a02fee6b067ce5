package auth

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Options configure an Authority.
type Options struct {
	// Image returns the cluster's metadata as known to this node. It must be safe to call from any goroutine.
	Image func() *metadata.Image
	// Static are the broker configs from flags, environment and config file.
	Static map[string]string
	// Guarded is set if clients of this node have to log in. Then rights are enforced until the cluster's metadata is known, which
	// says whether they are.
	Guarded bool
	// NoSuperGuests keeps super.users from applying to guests (anonymous.go).
	NoSuperGuests bool
	Clock         clock.Clock
	Log           zerolog.Logger
}

// Authority verifies logins and evaluates the cluster's rules. It is safe for concurrent use.
type Authority struct {
	o      Options
	super  map[Principal]bool
	logins *logins
	// policy is what is in force. Apply replaces it.
	policy    atomic.Pointer[policy]
	refused   *refusals
	staleness *staleness
	scrapers  map[Principal]bool
	// applied is the image of the last Apply, which alone uses it.
	applied *metadata.Image

	mu       sync.Mutex
	onChange []func()
	expiry   clock.Timer // fires when the next delegation token expires
}

// policy is what decides about requests: a mode and rules. It never changes.
type policy struct {
	mode      Mode
	rules     *Rules
	security  *metadata.Security // what the rules were made from
	originals originalsIndex
}

// New creates an authority. An error means that the static configs contradict each other.
func New(o Options) (*Authority, error) {
	super, err := parseSuperUsers(o.Static["super.users"])
	if err != nil {
		return nil, fmt.Errorf("super.users: %w", err)
	}
	logins, err := newLogins(o)
	if err != nil {
		return nil, err
	}
	a := &Authority{o: o, super: super, logins: logins, refused: newRefusals(o.Clock, o.Log), staleness: newStaleness(o.Static)}
	if a.scrapers, err = parseScrapers(o.Static); err != nil {
		return nil, err
	}
	a.applied = metadata.Empty()
	a.Apply(a.applied)
	return a, nil
}

// Apply brings a new version of the cluster's metadata into force. It is called by one goroutine at a time.
func (a *Authority) Apply(image *metadata.Image) {
	old, next := a.policy.Load(), &policy{mode: a.modeOf(image), security: image.Security()}
	if old != nil {
		next.originals = updateOriginals(old.originals, image, a.applied)
	}
	a.applied = image
	sameSecurity := old != nil && old.mode == next.mode && old.security == next.security
	if sameSecurity && next.originals.Same(old.originals) {
		return
	}
	switch {
	case old == nil:
		next.rules = NewRules(next.security.ACLs(), a.o.Static["allow.everyone.if.no.acl.found"] == "true")
	case old.security.SameACLs(next.security):
		next.rules = old.rules
	default:
		added, removed := next.security.ChangedACLs(old.security)
		next.rules = old.rules.changed(added, removed, next.security.ACLs)
	}
	a.policy.Store(next)
	if old != nil && old.mode != next.mode {
		a.refused.clear()
		a.modeChanged()
		a.o.Log.Info().Str("from", string(old.mode)).Str("to", string(next.mode)).Msg("authorizer.mode has changed")
	}
	if !sameSecurity || next.rules.denials > 0 { // originals decide nothing without a DENY
		a.reportChange()
	}
}

// reportChange sets the timer first, so that a token that expires while the listeners run is reported, too.
func (a *Authority) reportChange() {
	a.awaitExpiry()
	a.mu.Lock()
	calls := a.onChange
	a.mu.Unlock()
	for _, f := range calls {
		f()
	}
}

// awaitExpiry reports a change when the next delegation token expires, or the ALLOWs of its groups. The metadata does not change then.
func (a *Authority) awaitExpiry() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.expiry != nil {
		a.expiry.Stop()
	}
	now, next := a.o.Clock.Now(), time.Time{}
	for t := range a.policy.Load().security.UnsortedTokens() {
		for _, at := range [...]time.Time{t.Expires, DecodeGroups(t.Groups).Expires()} {
			if at.After(now) && (next.IsZero() || at.Before(next)) {
				next = at
			}
		}
	}
	if !next.IsZero() {
		a.expiry = a.o.Clock.AfterFunc(next.Sub(now), a.reportChange)
	}
}

// OnChange has f called after each change of rules, users or the mode, when a delegation token or its groups have expired, and when the
// node has become Stale, from any goroutine. f must not block.
func (a *Authority) OnChange(f func()) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.onChange = append(a.onChange[:len(a.onChange):len(a.onChange)], f)
}

// Mode returns whether rules are enforced.
func (a *Authority) Mode() Mode {
	if a == nil {
		return Off
	}
	return a.policy.Load().mode
}

// Allows reports whether a client may do something to a resource that it asks for. A refusal is logged, and at level debug every
// decision. A nil authority allows everything, and so does a nil client, which stands for the node itself.
func (a *Authority) Allows(c *Client, op msg.ACLOperation, t msg.ACLResource, name string) bool {
	if a == nil || c == nil {
		return true
	}
	p := a.policy.Load()
	if p.mode == Off {
		return true
	}
	if a.may(p, c, t, name).has(op) {
		if e := a.o.Log.Debug(); e != nil {
			describe(e, c, op, t, name).Msg("a request is allowed")
		}
		return true
	}
	a.refuse(p, c, op, t, name)
	return p.mode == Record
}

// Shows reports whether a resource that a client did not name belongs in a list for it: whether the client may do op to
// it. Unlike Allows it logs nothing.
func (a *Authority) Shows(c *Client, op msg.ACLOperation, t msg.ACLResource, name string) bool {
	if a == nil || c == nil {
		return true
	}
	p := a.policy.Load()
	return p.mode != On || a.may(p, c, t, name).has(op)
}

// Permits reports whether the rules let a client do something, in mode Record, too. Unlike Allows it logs nothing. It is
// for requests that need one of several rights: the last one is left to Allows.
func (a *Authority) Permits(c *Client, op msg.ACLOperation, t msg.ACLResource, name string) bool {
	if a == nil || c == nil {
		return true
	}
	p := a.policy.Load()
	return p.mode == Off || a.may(p, c, t, name).has(op)
}

// AllowsAny is like Allows for at least one resource of a type, existing or not.
func (a *Authority) AllowsAny(c *Client, op msg.ACLOperation, t msg.ACLResource) bool {
	if a == nil || c == nil {
		return true
	}
	p := a.policy.Load()
	if p.mode == Off || a.isSuper(c) || c.IsLink() || p.rules.allowsAny(a.current(c), op, t) {
		return true
	}
	a.refuse(p, c, op, t, "*")
	return p.mode == Record
}

// AuthorizedOperations returns what a client may do to a resource, as Kafka's answers tell it: a bit for each operation.
func (a *Authority) AuthorizedOperations(c *Client, t msg.ACLResource, name string) int32 {
	if a == nil || c == nil {
		return int32(operationsOf[t])
	}
	p := a.policy.Load()
	if p.mode != On {
		return int32(operationsOf[t])
	}
	return int32(operationsOf[t] & a.may(p, c, t, name))
}

// may returns what a client may do to a resource if rules are enforced.
func (a *Authority) may(p *policy, c *Client, t msg.ACLResource, name string) operations {
	if a.isSuper(c) || c.IsLink() {
		return everyOperation
	}
	c = a.current(c)
	allowed := a.withRestores(p, c, t, name) &^ p.rules.reservedForLinks(c, t, name)
	return allowed &^ p.rules.withheld(c, name, p.originalsOf(t, name), allowed)
}

// refuse remembers and logs that the rules forbid something. Clients can cause that at will, so not every refusal is logged, unless
// the level is debug.
func (a *Authority) refuse(p *policy, c *Client, op msg.ACLOperation, t msg.ACLResource, name string) {
	e := a.o.Log.Debug()
	if a.refused.add(c, op, t, name) && e == nil {
		e = a.o.Log.Info()
	}
	if e == nil {
		return
	}
	c = a.current(c)
	text := "a request is denied: no ACL allows it"
	switch d := p.rules.ExplainWith(p.originalsOf(t, name), c, op, t, name); {
	case p.mode == Record:
		text = "a request would be denied if authorizer.mode were on"
	case d.ACL != nil && !d.Allowed:
		text = "a request is denied: an ACL denies it"
		if c.Groups.includes(d.ACL.Principal) {
			e.Str("acl_principal", d.ACL.Principal)
		}
	case p.rules.needsExpiredGroups(c, op, t, name):
		text = "a request is denied: only the ACLs of groups allow it, and the identity provider's token has expired"
	}
	if claim := c.Groups.missingClaim(); claim != "" {
		e.Str("missing_claim", claim)
	}
	describe(e, c, op, t, name).Msg(text)
}

// describe adds what a client asks for to a line of the log.
func describe(e *zerolog.Event, c *Client, op msg.ACLOperation, t msg.ACLResource, name string) *zerolog.Event {
	return e.Stringer("principal", c.Principal).Stringer("client", c.Address).Str("client_id", c.ID).
		Stringer("operation", kmsg.ACLOperation(op)).Stringer("resource", kmsg.ACLResourceType(t)).
		Str("name", name[:min(len(name), maxNameBytes)])
}

// Refusals lists what the rules have refused on this node since they were last turned on, off or to record, or would
// have refused. It has at most 1000 elements.
func (a *Authority) Refusals() []Refusal {
	if a == nil {
		return nil
	}
	return a.refused.list()
}
