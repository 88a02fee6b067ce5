package objects

import (
	"context"
	"sync"
	"time"
)

const (
	// smallRequest is the size up to which a request waits only for other small ones. Claims, manifests and footers must not queue behind
	// minutes of records.
	smallRequest = 64 << 10
	// limitInterval is how much unused time a Limit makes up for, and how soon a waiting request notices a new rate.
	limitInterval = time.Second
)

// Limit bounds the average rate of requests by their bytes. As in Kafka, a request waits until the earlier ones are paid for, and then
// runs at full speed. So a limit never makes a request time out, and no object is too large for it.
type Limit struct {
	mu        sync.Mutex
	rate      float64
	settledAt time.Time
	// all is charged for every request, and large ones wait there.
	all, small lane
}

// lane is a queue of requests.
type lane struct {
	// head has a value while a request is the first.
	head chan struct{}
	// debt is the number of bytes that were admitted ahead of the rate. Limit.mu guards it.
	debt float64
}

func newLimit() *Limit {
	return &Limit{all: lane{head: make(chan struct{}, 1)}, small: lane{head: make(chan struct{}, 1)}}
}

// Set changes the bytes per second, also for waiting requests. 0 removes the limit.
func (l *Limit) Set(rate int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rate = float64(rate)
}

// Rate returns the bytes per second, or 0 without a limit.
func (l *Limit) Rate() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return int64(l.rate)
}

// wait blocks until a request may begin.
func (l *Limit) wait(ctx context.Context, bytes int) error {
	in := &l.all
	if bytes <= smallRequest {
		in = &l.small
	}
	// A free lane comes first, since a choice between it and a context that has ended would be random.
	select {
	case in.head <- struct{}{}:
	default:
		select {
		case in.head <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	defer func() { <-in.head }()
	for pause := l.admit(in, bytes); pause > 0; pause = l.admit(in, bytes) {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// admit charges a request and returns 0, or returns the pause before it should be called again.
func (l *Limit) admit(in *lane, bytes int) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rate == 0 {
		l.all.debt, l.small.debt = 0, 0
		return 0
	}
	now := time.Now()
	paid, credit := l.rate*now.Sub(l.settledAt).Seconds(), l.rate*limitInterval.Seconds()
	l.all.debt, l.small.debt, l.settledAt = max(l.all.debt-paid, -credit), max(l.small.debt-paid, -credit), now
	if in.debt > 0 {
		return max(time.Duration(min(in.debt/credit, 1)*float64(limitInterval)), time.Millisecond)
	}
	l.all.debt += float64(bytes)
	if in == &l.small {
		l.small.debt += float64(bytes * (1 + len(l.all.head))) // half of the rate is for a large request that waits
	}
	return 0
}
