package client

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// lazyDeadline behaves like the context of context.WithDeadlineCause. It creates that context, with its timer and its registration at the
// parent, only when somebody waits for its end, or finds that it has ended.
type lazyDeadline struct {
	parent context.Context
	at     time.Time // zero for no deadline
	cause  error

	released atomic.Bool
	once     sync.Once
	started  atomic.Pointer[startedDeadline]
}

type startedDeadline struct {
	context.Context
	cancel context.CancelFunc
}

func (d *lazyDeadline) Deadline() (time.Time, bool) {
	if at, ok := d.parent.Deadline(); d.at.IsZero() || ok && at.Before(d.at) {
		return at, ok
	}
	return d.at, true
}

func (d *lazyDeadline) Done() <-chan struct{} { return d.start().Done() }

func (d *lazyDeadline) Err() error {
	if d.started.Load() == nil && !d.released.Load() && d.parent.Err() == nil && (d.at.IsZero() || time.Until(d.at) > 0) {
		return nil
	}
	return d.start().Err()
}

// Value is also how the package context finds the started context, for its cause and for children. It calls Err or Done before that.
func (d *lazyDeadline) Value(key any) any {
	if s := d.started.Load(); s != nil {
		return s.Value(key)
	}
	return d.parent.Value(key)
}

func (d *lazyDeadline) start() context.Context {
	d.once.Do(func() {
		s := &startedDeadline{}
		if d.at.IsZero() || d.released.Load() {
			s.Context, s.cancel = context.WithCancel(d.parent)
		} else {
			s.Context, s.cancel = context.WithDeadlineCause(d.parent, d.at, d.cause)
		}
		d.started.Store(s)
		if d.released.Load() { // release may not have seen s
			s.cancel()
		}
	})
	return d.started.Load()
}

// release cancels the context.
func (d *lazyDeadline) release() {
	d.released.Store(true)
	if s := d.started.Load(); s != nil {
		s.cancel()
	}
}
