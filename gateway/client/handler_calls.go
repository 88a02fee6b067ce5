package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// ErrHandlerTimeout is the cause with which a handler's context ends after HandlerTimeout or JobTimeout. It is also the error of a member
// or worker whose handler has ignored that, or the end of the grace period.
var ErrHandlerTimeout = errors.New("the handler has run out of time")

var (
	errHandlerStuck = fmt.Errorf("%w, and has not returned after its context ended", ErrHandlerTimeout)
	// errInterrupted marks the error of a handler that a shutdown has cut short. It is no failure of the member, nor of the message.
	errInterrupted = errors.New("interrupted by the shutdown")
)

const (
	// safeHandlerTimeout is Kafka's max.poll.interval.ms.
	safeHandlerTimeout = 5 * time.Minute
	// safeGracePeriod and handlerPatience end within the default timeout of Client.Close.
	safeGracePeriod = 10 * time.Second
	// handlerPatience is how long a handler may take to return after a limit has ended its context.
	handlerPatience = 3 * time.Second
	// handlerCheckInterval is how often running handlers are looked at, and the precision of their ages.
	handlerCheckInterval = 5 * time.Second
)

// handlerLimits bound the calls of a handler. One that is not positive does not apply.
type handlerLimits struct{ timeout, grace time.Duration }

func (l handlerLimits) any() bool { return l.timeout > 0 || l.grace > 0 }

func (l handlerLimits) withDefaults(c *config) handlerLimits {
	if !c.safe {
		return l
	}
	return handlerLimits{positiveOr(l.timeout, safeHandlerTimeout), positiveOr(l.grace, safeGracePeriod)}
}

// handlerCalls calls the handlers of a member or worker. It enforces their limits, and reports those that take long.
type handlerCalls struct {
	cfg    *config
	group  string
	limits handlerLimits
	// leased reports whether a member's lease lets an attempt begin. It is nil where there is no lease.
	leased func() bool
	// stopping ends when no further handler begins, and graceOver is closed a grace period later.
	stopping  context.Context
	stop      context.CancelFunc
	graceOver chan struct{}
	closed    chan struct{}
	watching  sync.WaitGroup

	mu       sync.Mutex // guards the fields below
	lastCall int64
	running  map[int64]runningCall
}

type runningCall struct {
	partition TopicPartition
	offset    int64
	// age is counted by the checks, so that a call need not read the clock. reported is the age at the last warning.
	age, reported time.Duration
}

// startHandlerCalls needs a call of close. The grace period begins when ctx ends, or with stop.
func startHandlerCalls(ctx context.Context, cfg *config, group string, limits handlerLimits) *handlerCalls {
	h := &handlerCalls{cfg: cfg, group: group, limits: limits, graceOver: make(chan struct{}), closed: make(chan struct{}),
		running: map[int64]runningCall{}}
	h.stopping, h.stop = context.WithCancel(ctx)
	h.watching.Go(h.watch)
	return h
}

func (h *handlerCalls) close() {
	close(h.closed)
	h.watching.Wait()
	h.stop()
}

type handlerCallsKey struct{}

// attach returns a parent for the contexts of handlers, in which their wrappers find h.
func (h *handlerCalls) attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, handlerCallsKey{}, h)
}

// callsOf returns what attach has put into ctx. A handler that is called directly, as in a unit test, gets one that never stops.
func callsOf(ctx context.Context) *handlerCalls {
	if h, ok := ctx.Value(handlerCallsKey{}).(*handlerCalls); ok {
		return h
	}
	return &handlerCalls{cfg: new(configure(nil)), stopping: context.Background()}
}

// GroupOf returns the name of the group whose handler, or Hooks.Receive, has got ctx. For other contexts it returns "".
func GroupOf(ctx context.Context) string { return callsOf(ctx).group }

// warn writes to the default log, too.
func (h *handlerCalls) warn(text string, args ...any) {
	h.cfg.lossLog().With("group", h.group).Warn(text, args...)
}

// call calls a handler whose first or only message is m.
func (h *handlerCalls) call(ctx context.Context, m *Message, handle func(context.Context) error) error {
	c := runningCall{partition: TopicPartition{m.Topic, m.Partition}, offset: m.Offset, age: -handlerCheckInterval}
	defer h.remove(h.add(c))
	if !h.limits.any() {
		return h.cfg.inPublishScope(ctx, false, handle) // with WithSafeDefaults this is a loop, whose body does not get ctx
	}
	err := h.callWithinLimits(ctx, handle)
	if errors.Is(err, ErrHandlerTimeout) {
		return fmt.Errorf("handling offset %d of %v for group %s: %w", c.offset, c.partition, h.group, err)
	}
	return err
}

func (h *handlerCalls) add(c runningCall) (id int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lastCall++
	h.running[h.lastCall] = c
	return h.lastCall
}

func (h *handlerCalls) remove(id int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.running, id)
}

// callWithinLimits gives the handler a goroutine of its own, so that one that hangs can be left behind.
func (h *handlerCalls) callWithinLimits(ctx context.Context, handle func(context.Context) error) error {
	ctx, interrupt := context.WithCancelCause(ctx)
	defer interrupt(nil)
	var stuck <-chan time.Time
	if h.limits.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, h.limits.timeout, ErrHandlerTimeout)
		defer cancel()
		stuck = time.After(max(h.limits.timeout, h.limits.timeout+handlerPatience)) // the sum may overflow
	}
	result := make(chan error, 1)
	go func() {
		err := errHandlerExited
		defer func() { result <- err }()
		err = h.cfg.inPublishScope(ctx, h.cfg.safe, handle)
	}()
	for graceOver := h.graceOver; ; {
		select {
		case err := <-result:
			cause := context.Cause(ctx)
			if err != nil && !errors.Is(err, cause) && (errors.Is(cause, ErrHandlerTimeout) || errors.Is(cause, errInterrupted)) {
				return fmt.Errorf("%w: %w", cause, err)
			}
			return err
		case <-graceOver:
			interrupt(errInterrupted)
			graceOver, stuck = nil, time.After(handlerPatience)
		case <-stuck:
			return errHandlerStuck
		}
	}
}

// watch times the grace period and the running handlers, by the machine's clock as the deadlines of contexts are.
func (h *handlerCalls) watch() {
	check := time.NewTicker(handlerCheckInterval)
	defer check.Stop()
	var grace <-chan time.Time
	text, after := "a handler has not returned; its message is not committed until then", longWait
	for stopping := h.stopping.Done(); ; {
		select {
		case <-check.C:
			if c, running := h.ageCalls(after); running > 0 {
				h.warn(text, "topic", c.partition.Topic, "partition", c.partition.Partition, "offset", c.offset, "for", c.age,
					"running", running)
			}
		case <-stopping:
			stopping, text, after = nil, "the shutdown waits for a handler", 0
			check.Reset(handlerCheckInterval)
			h.forgetReports()
			if h.limits.grace > 0 {
				grace = time.After(h.limits.grace)
			}
		case <-grace:
			close(h.graceOver)
		case <-h.closed:
			return
		}
	}
}

// ageCalls returns the oldest call that is due for a warning, with the number of running calls, or 0 if none is due.
func (h *handlerCalls) ageCalls(after time.Duration) (oldest runningCall, running int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, c := range h.running {
		c.age += handlerCheckInterval
		if c.age >= max(after, 2*c.reported) {
			c.reported = c.age
			if c.age >= oldest.age {
				oldest, running = c, len(h.running)
			}
		}
		h.running[id] = c
	}
	return oldest, running
}

// forgetReports has the next check, a whole interval from now, report any call that is running.
func (h *handlerCalls) forgetReports() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, c := range h.running {
		c.age, c.reported = max(c.age, 0), 0
		h.running[id] = c
	}
}
