package quota

import (
	"net/netip"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
)

// Quotas are the client quotas in force on this node. It is safe for concurrent use. A nil one limits nothing.
type Quotas struct {
	clock    clock.Clock
	limits   atomic.Pointer[limits] // nil if there are none
	accounts accounts
	// windows holds how much of each quota can be used at once, and second the length of one sample, which bounds pauses for
	// processing time.
	windows [kinds]time.Duration
	second  time.Duration
}

// New creates quotas. Static are the broker configs with which the node was started.
func New(c clock.Clock, static map[string]string) *Quotas {
	q := &Quotas{clock: c, accounts: accounts{usedUp: map[account]time.Time{}, lines: map[account]*line{}}}
	q.second = time.Duration(number(static, "quota.window.size.seconds", 1)) * time.Second
	window := time.Duration(max(number(static, "quota.window.num", 11)-1, 1)) * q.second
	mutations := time.Duration(number(static, "controller.quota.window.num", 11) * number(static, "controller.quota.window.size.seconds",
		1))
	q.windows = [kinds]time.Duration{Produced: window, Consumed: window, Processing: window, Mutations: mutations * time.Second,
		Connections: window}
	return q
}

func number(static map[string]string, key string, or int) int {
	if n, err := strconv.Atoi(static[key]); err == nil {
		return n
	}
	return or
}

// Apply brings the quotas of a new version of the cluster's metadata into force. It is called by one goroutine at a time.
func (q *Quotas) Apply(image *metadata.Image) {
	if old := q.limits.Load(); old == nil || !old.security.SameQuotas(image.Security()) {
		q.limits.Store(newLimits(image.Security()))
	}
}

// Active reports whether there are quotas at all.
func (q *Quotas) Active() bool { return q != nil && q.limits.Load() != nil }

// Charge charges an amount to a client's account, and returns for how long the client must pause. The node itself, a nil
// client, has no quotas.
func (q *Quotas) Charge(c *auth.Client, kind Kind, amount float64) time.Duration {
	if !q.Active() || c == nil || amount <= 0 {
		return 0
	}
	pause := q.charge(c, kind, amount, false)
	if kind == Processing {
		pause = min(pause, q.second)
	}
	return pause
}

// Pause returns for how long a client must pause, because its account is overdrawn. It charges nothing. Readers take turns, so
// the pause of one can end while the account is still overdrawn.
func (q *Quotas) Pause(c *auth.Client, kind Kind) time.Duration {
	if !q.Active() || c == nil {
		return 0
	}
	l := q.limits.Load()
	if l == nil {
		return 0
	}
	if _, of, ok := l.find(kind, c); ok {
		return q.accounts.overdrawn(of, ifReading(c, kind), q.windows[kind], q.clock.Now())
	}
	return 0
}

// Meter returns a function that charges an amount to a client's account, which may be 0, and returns for how long the client
// must pause.
func (q *Quotas) Meter(c *auth.Client, kind Kind) func(amount int) time.Duration {
	return func(amount int) time.Duration {
		if amount > 0 {
			return q.Charge(c, kind, float64(amount))
		}
		return q.Pause(c, kind)
	}
}

// Reserve is like Charge, but charges nothing while the account is overdrawn. Then it returns when to try again, and the caller
// must refuse the request.
func (q *Quotas) Reserve(c *auth.Client, kind Kind, amount float64) time.Duration {
	if !q.Active() || c == nil {
		return 0
	}
	return q.charge(c, kind, amount, true)
}

// Consume charges records that are about to be sent, which may be none. While the account is overdrawn, it charges nothing and returns a
// *Throttled, and the caller must not send them. A check before a read is not enough, since one record wakes many reads.
func (q *Quotas) Consume(c *auth.Client, bytes int) error {
	if pause := q.Reserve(c, Consumed, float64(bytes)); pause > 0 {
		return &Throttled{Quota: "consumer_byte_rate", Pause: pause}
	}
	return nil
}

// Refund takes back an amount that was charged in advance.
func (q *Quotas) Refund(c *auth.Client, kind Kind, amount float64) {
	if q.Active() && c != nil {
		q.charge(c, kind, -amount, false)
	}
}

func (q *Quotas) charge(c *auth.Client, kind Kind, amount float64, strict bool) time.Duration {
	l := q.limits.Load()
	if l == nil {
		return 0
	}
	rate, of, ok := l.find(kind, c)
	if !ok {
		return 0
	}
	return q.accounts.charge(of, ifReading(c, kind), amount, rate, q.windows[kind], q.clock.Now(), strict)
}

// IsBelow reports whether a client has a quota that is lower than a rate.
func (q *Quotas) IsBelow(c *auth.Client, kind Kind, rate float64) bool {
	if q == nil || c == nil {
		return false
	}
	l := q.limits.Load()
	if l == nil {
		return false
	}
	limit, _, ok := l.find(kind, c)
	return ok && limit < rate
}

// AtOnce returns how much of a quota a client can use at once, or otherwise if it has none. Readers that take turns share that.
func (q *Quotas) AtOnce(c *auth.Client, kind Kind, otherwise int) int {
	if !q.Active() || c == nil {
		return otherwise
	}
	l := q.limits.Load()
	if l == nil {
		return otherwise
	}
	rate, of, ok := l.find(kind, c)
	if !ok {
		return otherwise
	}
	window := q.windows[kind]
	readers := max(q.accounts.countReaders(of, window, q.clock.Now()), 1)
	if amount := rate * window.Seconds() / float64(readers); amount < float64(otherwise) {
		return int(amount)
	}
	return otherwise
}

// AllowConnection charges a new connection to the account of its address. It returns false if that was overdrawn before.
func (q *Quotas) AllowConnection(ip netip.Addr) bool {
	if !q.Active() || !ip.IsValid() {
		return true
	}
	l := q.limits.Load()
	if l == nil {
		return true
	}
	rate, of, ok := l.findAddress(ip)
	return !ok || q.accounts.charge(of, nil, 1, rate, q.windows[Connections], q.clock.Now(), true) == 0
}
