package budget

import (
	"math"
	"runtime/debug"
	"slices"
	"sync"
	"unique"

	"github.com/troupe/troupe/gateway/auth"
)

// Budget is an amount, of bytes or slots, that principals share. A nil Budget has no limit.
type Budget struct {
	size int
	// collect frees what is no longer used, or is nil.
	collect func()

	mu sync.Mutex
	// shares divides the budget, and express the addition for light requests.
	shares
	express shares
	// overdraft is the reservation that does not count in shares, or nil.
	overdraft *Reservation
	// peak is the most that the overdraft has held. collecting is set while the next one waits for collect.
	peak       int
	collecting bool
	// lines hold the reservations that wait. The first line has the next turn at the overdraft.
	lines []*line
}

// shares is an amount that principals share.
type shares struct {
	free int
	held map[holder]int
}

// holder is a principal in one word, since each request has several reservations.
type holder = unique.Handle[auth.Principal]

// line holds waiting reservations of one principal, oldest first. Large and small ones have a line each, so that small
// ones pass.
type line struct {
	principal holder
	large     bool
	waiting   []*Reservation
}

const (
	// largeDivisor makes a reservation large if it wants more than this part of the budget.
	largeDivisor = 16
	// lightDivisor makes a reservation light while it is at most this part of the budget. Together they have the expressDivisor-th part
	// in addition.
	lightDivisor   = 2048
	expressDivisor = 16
)

// New returns a budget of that size. One principal can hold half of it.
func New(size int) *Budget {
	return &Budget{size: size, shares: shares{size, map[holder]int{}}, express: shares{size / expressDivisor, map[holder]int{}}}
}

// NewMemory is New for memory that the garbage collector frees. After a large overdraft it returns that memory to the kernel, before
// the next one begins. The collector does not hold up a single large allocation, so their garbage would pile up beyond any limit.
func NewMemory(size int) *Budget {
	b := New(size)
	b.collect = debug.FreeOSMemory
	return b
}

// For returns an empty reservation of a principal. It must not be copied once it is used.
func (b *Budget) For(principal auth.Principal) Reservation {
	if b == nil {
		return Reservation{}
	}
	return Reservation{budget: b, principal: unique.Make(principal)}
}

// Size returns what the budget was created with, or math.MaxInt if it has no limit.
func (b *Budget) Size() int {
	if b == nil {
		return math.MaxInt
	}
	return b.size
}

// InUse returns the sum of all reservations.
func (b *Budget) InUse() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	used := b.size - b.free + b.size/expressDivisor - b.express.free
	if b.overdraft != nil {
		return used + b.overdraft.held
	}
	return used
}

// Waiting returns the number of reservations that wait.
func (b *Budget) Waiting() (n int) {
	if b == nil {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range b.lines {
		n += len(l.waiting)
	}
	return n
}

// room returns how much more a principal may hold.
func (s *shares) room(principal holder) int { return max(0, (s.free-s.held[principal])/2) }

// charge counts n more, or less if it is negative, towards the share of a principal.
func (s *shares) charge(principal holder, n int) {
	s.free -= n
	if held := s.held[principal] + n; held == 0 {
		delete(s.held, principal)
	} else {
		s.held[principal] = held
	}
}

// add changes the size of a reservation.
func (b *Budget) add(r *Reservation, n int) {
	if back := min(-n-r.held, r.express); back > 0 {
		b.express.charge(r.principal, -back)
		r.express, n = r.express-back, n+back
	}
	if r.held += n; r != b.overdraft {
		b.charge(r.principal, n)
	} else {
		b.peak = max(b.peak, r.held)
	}
}

// lineFor returns the line in which a principal waits for n more, or nil.
func (b *Budget) lineFor(principal holder, n int) *line {
	for _, l := range b.lines {
		if l.principal == principal && l.large == b.isLarge(n) {
			return l
		}
	}
	return nil
}

func (b *Budget) isLarge(n int) bool { return n > b.size/largeDivisor }

// tryAdd grows a reservation if its share has room, and no earlier one of its line waits.
func (b *Budget) tryAdd(r *Reservation, n int) bool {
	if r != b.overdraft && (n > b.room(r.principal) || b.lineFor(r.principal, n) != nil) {
		return false
	}
	b.add(r, n)
	return true
}

// tryPass grows a light reservation past those that wait. It takes nothing that they wait for, so they don't starve.
func (b *Budget) tryPass(r *Reservation, n int) bool {
	if r.size()+n > b.size/lightDivisor || n > b.express.room(r.principal) {
		return false
	}
	b.express.charge(r.principal, n)
	r.express += n
	return true
}

// beginOverdraft takes a reservation out of its principal's share.
func (b *Budget) beginOverdraft(r *Reservation) {
	b.charge(r.principal, -r.held)
	b.overdraft, b.peak = r, r.held
}

// endOverdraft returns the overdraft to its principal's share.
func (b *Budget) endOverdraft() {
	b.charge(b.overdraft.principal, b.overdraft.held)
	b.overdraft = nil
	if b.collecting = b.collect != nil && b.peak > b.size/2; b.collecting {
		go func() {
			b.collect()
			b.mu.Lock()
			b.collecting = false
			b.grantAndUnlock()
		}()
	}
}

// mayOverdraw reports whether an overdraft can begin.
func (b *Budget) mayOverdraw() bool { return b.overdraft == nil && !b.collecting }

func (b *Budget) enqueue(r *Reservation, n int, granted func()) {
	l := b.lineFor(r.principal, n)
	if l == nil {
		l = &line{principal: r.principal, large: b.isLarge(n)}
		b.lines = append(b.lines, l)
	}
	r.wait = &wait{n, granted}
	l.waiting = append(l.waiting, r)
}

// dequeue ends the wait of a reservation, and reports whether it waited.
func (b *Budget) dequeue(r *Reservation) bool {
	if r.wait == nil {
		return false
	}
	l := b.lineFor(r.principal, r.wait.wanted)
	if l.waiting[0] == r {
		l.waiting[0], l.waiting = nil, l.waiting[1:]
	} else {
		l.waiting = slices.DeleteFunc(l.waiting, func(other *Reservation) bool { return other == r })
	}
	if len(l.waiting) == 0 {
		b.lines = slices.DeleteFunc(b.lines, func(other *line) bool { return other == l })
	}
	r.wait = nil
	return true
}

// grantAndUnlock grows the waiting reservations that can grow now, and notifies them after it has unlocked the budget.
func (b *Budget) grantAndUnlock() {
	var notify []func()
	for r := b.next(); r != nil; r = b.next() {
		w := r.wait
		notify = append(notify, w.granted)
		b.dequeue(r)
		b.add(r, w.wanted)
	}
	b.mu.Unlock()
	for _, granted := range notify {
		granted()
	}
}

// next returns a waiting reservation that can grow, or nil.
func (b *Budget) next() *Reservation {
	if r := b.overdraft; r != nil && r.held <= b.room(r.principal) {
		b.endOverdraft()
	}
	for _, l := range b.lines {
		if r := l.waiting[0]; r.wait.wanted <= b.room(r.principal) {
			return r
		}
	}
	if !b.mayOverdraw() || len(b.lines) == 0 {
		return nil
	}
	first := b.lines[0]
	b.lines = append(slices.Delete(b.lines, 0, 1), first)
	b.beginOverdraft(first.waiting[0])
	return b.overdraft
}
