package wal

import "sync"

// lender has the buffers that tidwall/wal needs for a write (lend.go).
type lender interface {
	get() *loan
	put(*loan)
}

// forWrite returns where a write gets its buffers. Small writes wait for none: with thousands of partitions, each handover of a buffer
// would take a round of Go's scheduler, and their steps would seem to hang.
func (p *loans) forWrite(frames []Frame) lender {
	if framesSize(frames) <= maxJoinedBytes {
		return smallLoans{}
	}
	return p
}

// smallLoans lends the buffers for up to maxJoinedBytes without a limit. Each running step and each flush needs one.
type smallLoans struct{}

var idleSmallLoans = sync.Pool{New: func() any { return new(loan) }}

func (smallLoans) get() *loan  { return idleSmallLoans.Get().(*loan) }
func (smallLoans) put(b *loan) { idleSmallLoans.Put(b) }

// loans limits the buffers that are lent for large writes: there are as many as can be written concurrently, and buffers larger
// than their share of the budget aren't kept.
type loans struct {
	slots chan struct{}
	share int64

	mu   sync.Mutex
	idle []*loan // the most recently used last, so that only as many stay in use as are needed concurrently
}

func newLoans(slots int, budget int64) *loans {
	return &loans{slots: make(chan struct{}, slots), share: budget / int64(slots)}
}

func (p *loans) get() *loan {
	p.slots <- struct{}{}
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.idle); n > 0 {
		b := p.idle[n-1]
		p.idle = p.idle[:n-1]
		return b
	}
	return &loan{}
}

func (p *loans) put(b *loan) {
	if b.size() <= p.share {
		p.mu.Lock()
		p.idle = append(p.idle, b)
		p.mu.Unlock()
	}
	<-p.slots
}
