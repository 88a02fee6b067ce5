package turnstile

import (
	"runtime"
	"runtime/metrics"
	"sync/atomic"
)

// sampleEvery is how many calls of IsNeeded share one look at the run queue, which takes the scheduler's lock.
const sampleEvery = 16

// Turnstile lets a fixed number of goroutines through in each round of the scheduler. It is safe for concurrent use.
type Turnstile struct {
	passing, entering chan struct{}
	calls             atomic.Uint32
	// crowded is the result of the last look.
	crowded atomic.Bool
}

// New returns a turnstile for that many goroutines at a time.
func New(width int) *Turnstile {
	return &Turnstile{passing: make(chan struct{}, width), entering: make(chan struct{}, 1)}
}

// IsNeeded reports whether the turnstile is full, or more goroutines are runnable than would pass at a time. Without a crowd, a caller
// that passed would only lose its processor to any long computation.
func (t *Turnstile) IsNeeded() bool {
	if len(t.passing) == cap(t.passing) {
		return true
	}
	if t.calls.Add(1)%sampleEvery == 0 {
		t.crowded.Store(runnable() > cap(t.passing))
	}
	return t.crowded.Load()
}

// Pass returns after the callers before it, and after all goroutines that were runnable at its turn have run.
func (t *Turnstile) Pass() {
	t.passing <- struct{}{}
	runtime.Gosched()
	<-t.passing
}

// Enter is Pass for the beginning of work that takes many turns. One caller at a time is in line, so that work which has begun ends
// first. Otherwise the whole crowd would allocate its buffers at once, and the garbage collector would stall the links instead.
func (t *Turnstile) Enter() {
	t.entering <- struct{}{}
	t.Pass()
	<-t.entering
}

func runnable() int {
	sample := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(sample)
	return int(sample[0].Value.Uint64())
}
