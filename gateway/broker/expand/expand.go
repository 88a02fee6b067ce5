package expand

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/wal/record"
)

const (
	// StepBytes is what one read may expand to on an actor. It is also the least that a Large reserves, so that only a few of them use
	// the processors at a time.
	StepBytes = 24 << 20
	// stepUnit is the unit in which a Step reserves. The first one is free.
	stepUnit = 1 << 20
	// MaxHeldBytes limits, for one principal, the batches that wait to be decoded, and what members keep of large requests. A fetch
	// beyond it is rejected, and a member is removed from its group. All principals together may have twice as much.
	MaxHeldBytes = 64 << 20
	// largeOverhead is what a Large counts towards MaxHeldBytes beside its batch.
	largeOverhead = 256 << 10
	// maxMemoryWait is how long the reading of a batch waits for the budget. Then the client has to try again.
	maxMemoryWait = time.Minute
)

// Decoder has a node's memory for decoding. It is safe for concurrent use.
type Decoder struct {
	// Held is the budget for MaxHeldBytes.
	Held *budget.Budget

	memory     *budget.Budget
	clock      clock.Clock
	background sync.WaitGroup

	mu     sync.Mutex
	closed bool
	large  map[*Large]struct{}
}

// NewDecoder returns a decoder that reserves from memory. When permissions change, it repeats the checks that were passed to Go.
func NewDecoder(memory *budget.Budget, authority *auth.Authority, c clock.Clock) *Decoder {
	d := &Decoder{Held: budget.New(2 * MaxHeldBytes), memory: memory, clock: c, large: map[*Large]struct{}{}}
	authority.OnChange(d.recheck)
	return d
}

func (d *Decoder) recheck() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for l := range d.large {
		if l.check == nil {
			continue
		}
		if err := l.check(); err != nil {
			l.Cancel(err)
		}
	}
}

// Close cancels all decoding with a cause, and starts no more.
func (d *Decoder) Close(cause error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	for l := range d.large {
		l.Cancel(cause)
	}
}

// Wait returns when nothing runs in the background. Call it after Close.
func (d *Decoder) Wait() { d.background.Wait() }

// Step is the memory with which an actor decodes one read. It never waits.
type Step struct {
	memory budget.Reservation
	held   int
}

// Step returns an empty Step of a principal.
func (d *Decoder) Step(of auth.Principal) Step { return Step{memory: d.memory.For(of)} }

// Reserve implements record.Reserve.
func (s *Step) Reserve(total int) error {
	if total <= s.held+stepUnit {
		return nil
	}
	more := (total - s.held) / stepUnit * stepUnit
	if total > StepBytes || !s.memory.TryGrow(more) {
		return member.ErrLarge
	}
	s.held += more
	return nil
}

// Release returns the memory. The step can be used again.
func (s *Step) Release() {
	if s.held > 0 {
		s.held = 0
		s.memory.Release()
	}
}

// Large is the decoding of one batch on a goroutine of its own.
type Large struct {
	Batch  record.Batch
	Cancel context.CancelCauseFunc

	check  func() error
	ctx    context.Context
	memory *Task
}

// Go calls decode in the background with a copy of a batch, and releases its memory when that returns. An error of check, which may be
// nil, cancels it. Go returns nil if the principal holds too much already.
func (d *Decoder) Go(of auth.Principal, check func() error, b record.Batch, decode func(*Large)) *Large {
	kept := d.Held.For(of)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed || !kept.TryGrow(min(len(b)+largeOverhead, MaxHeldBytes/2)) {
		return nil
	}
	l := &Large{Batch: bytes.Clone(b), check: check}
	l.ctx, l.Cancel = context.WithCancelCause(context.Background())
	l.memory = NewTask(l.ctx, d.memory, of, d.clock)
	d.large[l] = struct{}{}
	d.background.Go(func() {
		decode(l)
		l.Cancel(nil)
		l.memory.Release()
		kept.Release()
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.large, l)
	})
	return l
}

// Reserve implements record.Reserve. It waits for the budget.
func (l *Large) Reserve(total int) error {
	if err := l.memory.Reserve(total); err != nil {
		l.Cancel(err)
	}
	return l.Err()
}

// Err returns why the decoding was canceled, or nil.
func (l *Large) Err() error { return context.Cause(l.ctx) }
