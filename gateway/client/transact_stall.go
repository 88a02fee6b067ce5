package client

import (
	"sync"
	"time"
)

// stallWatch tells a transaction that has waited for the cluster from one whose handler is slow. That a message is in flight at the timeout
// proves nothing, as a slow handler may publish all the time. So it looks for messages that stay undecided from one check to the next.
type stallWatch struct {
	tx    *Transaction
	every time.Duration

	mu        sync.Mutex
	stopTimer func() bool // nil once the watch has ended
	published int64       // at the last check
	stalled   bool
}

func watchStalls(tx *Transaction, every time.Duration) *stallWatch {
	w := &stallWatch{tx: tx, every: every}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopTimer = tx.client.cfg.clock.AfterFunc(every, w.check)
	return w
}

func (w *stallWatch) check() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stopTimer == nil || w.tx.ctx.Err() != nil {
		return
	}
	w.stalled = w.stalled || w.tx.decided.Load() < w.published
	w.published = w.tx.published.Load()
	w.stopTimer = w.tx.client.cfg.clock.AfterFunc(w.every, w.check)
}

// end reports whether the transaction has stalled.
func (w *stallWatch) end() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopTimer()
	w.stopTimer = nil
	return w.stalled
}
