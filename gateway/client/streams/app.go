package streams

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// App is one instance of an application. It runs the steps of all its tasks on one goroutine: to use more cores, run several.
type App struct {
	client   client.Client
	topology *Topology
	config   config
	running  atomic.Bool
	// unowned has the stores of tasks that run elsewhere, with the time since when. A store that was cleared has the zero time.
	unowned map[string]time.Time
	// patience belongs to the watchdog of the current session.
	patience patience

	mu     sync.RWMutex // guards the fields below, and is held while a query reads
	stores map[*storeSpec]servedStores
	status Status
	// misplaced has the steps that are known to have keys in other partitions than murmur2 chooses.
	misplaced map[string]bool
}

// New creates an instance. c must come from client.Connect or from a client.Memory.
func New(c client.Client, t *Topology, opts ...Option) *App {
	return &App{client: c, topology: t, config: configure(opts), unowned: map[string]time.Time{}, stores: map[*storeSpec]servedStores{},
		status: Status{Counts: map[Event]int64{}}, misplaced: map[string]bool{}}
}

const (
	firstBackoff = 100 * time.Millisecond
	lastBackoff  = 5 * time.Second
)

// Run creates the internal topics, joins the other instances, and processes records until ctx ends. Then it commits, leaves, and returns
// nil. It outlasts failures of the cluster, and returns an error only for what needs a person: an invalid topology, a missing topic or
// permission, a failed record, state that can't be used, or results that it knows to be wrong. While the group has instances of another
// topology, it waits for them to leave.
//
// If input was deleted before it was processed, the error is client.ErrOffsetOutOfRange, and the next Run continues after the gap.
func (a *App) Run(ctx context.Context) error {
	parts, err := a.topology.parts()
	log, hooks := clientinternal.Observers(a.client)
	config := a.config.adaptTo(a.topology)
	if err := errors.Join(err, config.check(), config.checkDeadLetters(a.topology), config.checkWatermarks(parts)); err != nil {
		return err
	}
	if !a.running.CompareAndSwap(false, true) {
		return fmt.Errorf("this instance of %s runs already: create another one with New", a.topology.name)
	}
	defer a.running.Store(false)
	defer a.setReady(false)
	log = log.With("application", a.topology.name)
	id := a.topology.name + "-" + cmp.Or(a.config.instance, fmt.Sprintf("%016x", rand.Uint64()))
	lossLog := clientinternal.LossLogger(a.client).With("application", a.topology.name)
	warned, slow, doubts := map[Event]bool{}, &overrun{}, &suspicion{suspects: map[string]suspect{}}
	base, interrupt := interruptible(ctx)
	for backoff := firstBackoff; ; backoff = min(2*backoff, lastBackoff) {
		s := newSession(a, parts, &environment{config: config, topology: a.topology, log: log, lossLog: lossLog, hooks: hooks, base: base,
			globals: map[int]Store{}, counts: map[Event]int64{}, warned: warned, overrun: slow, suspicion: doubts})
		err := s.run(id, interrupt)
		clear(doubts.suspects)
		if s.isHung() {
			err = sendError{context.Cause(base)}
			base, interrupt = interruptible(ctx)
		}
		var transient sendError
		switch retries := errors.As(err, &transient) && clientinternal.IsTransient(transient.error); {
		case err == nil, ctx.Err() != nil && (retries || errors.Is(err, ctx.Err())):
			return nil
		case errors.Is(err, errWaited):
			backoff = firstBackoff / 2
			continue
		case !retries:
			return fmt.Errorf("application %s: %w", a.topology.name, withRemedy(err))
		case s.commits > 0:
			backoff = firstBackoff
		}
		if errors.Is(err, client.ErrFenced) && a.config.instance != "" {
			err = fmt.Errorf("%w; check that no other instance has the InstanceName %q", err, a.config.instance)
		}
		lossLog.Warn("the instance goes back to its last commit, and joins again", "error", err)
		a.report(hooks, map[Event]int64{{Name: EventRejoined}: 1})
		if !clock.Sleep(ctx, clock.System(), backoff) {
			return nil
		}
	}
}

// interruptible returns the context for the application's functions. It ends only with ctx or a hang, since they may have kept it.
func interruptible(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	return context.WithCancelCause(ctx)
}

// withRemedy adds the next step to the error for output that was rejected, which no option skips.
func withRemedy(err error) error {
	switch {
	case !errors.As(err, &sendError{}):
	case errors.Is(err, client.ErrTooLarge):
		return fmt.Errorf("%w; filter the record out, or raise the topic's max.message.bytes, and client.BatchBytes with PublishWith "+
			"(over NATS, 1 MiB is the limit)", err)
	case errors.Is(err, kerr.InvalidTimestamp):
		return fmt.Errorf("%w; filter out records with such event times, or raise the topic's %s or message.timestamp.before.max.ms",
			err, futureLimit)
	}
	return err
}
