package client

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/broker/queue"
)

const (
	// prefetchTime is how much work a worker holds by default beyond what it runs, plus four round trips. That hides a take.
	prefetchTime = 50 * time.Millisecond
	// prefetchPatience is how long such a job waits for a handler, before it is given back for another worker.
	prefetchPatience = time.Second
	// With a share session handlers wait during a take, so it gets more: kafkaPrefetchTime of work, once kafkaSamples jobs are measured.
	// Jobs can't be given back for free there, so kafkaPrefetch limits those for each handler.
	kafkaPrefetchTime           = 150 * time.Millisecond
	kafkaSamples, kafkaPrefetch = 2, 15
	// lockCheckInterval is how often the locks are looked at. The shortest lasts a second.
	lockCheckInterval = 100 * time.Millisecond
	// workerBackoff is the pause after a request has failed. For takes it doubles up to a second.
	workerBackoff = 50 * time.Millisecond
)

// worker is a running call of RunWorker. Handlers and requests have goroutines of their own, each of which ends by sending one function
// to events.
type worker struct {
	// mu guards the fields that change. The goroutine of run holds it, except while it waits.
	mu sync.Mutex

	*workerConfig
	client *config
	handle JobHandler
	calls  *handlerCalls
	outage *outage
	// session takes jobs. aside has earlier ones that still hold some.
	session *membership
	aside   []*membership
	// ctx ends when the worker is to stop. failure is why, if it has ended it itself.
	ctx     context.Context
	stop    context.CancelFunc
	failure error
	events  chan func()
	// advanced is signalled when a handler has gone on to its next job, and a request is due.
	advanced chan struct{}

	// held has the latest delivery of each job that is not acknowledged yet. waiting has those that have not begun, in order.
	held    map[jobID]*heldJob
	waiting []*heldJob
	running int
	// retries and suspects count those of held, and suspected is when the latest suspect came.
	retries, suspects int
	suspected         time.Time
	// idleSince is since when handlers have waited for the end of a round, or zero.
	idleSince time.Time
	// duration is the moving average of the handlers' time. measured counts its samples, so that a single quick job decides little.
	duration time.Duration
	measured int

	taking      bool
	takes       int64
	failedTakes int

	acks ackState
}

func newWorker(ctx, application context.Context, client *config, c *workerConfig, session workerSession, handle JobHandler) *worker {
	w := &worker{workerConfig: c, client: client, session: &membership{workerSession: session}, handle: handle, held: map[jobID]*heldJob{},
		events: make(chan func(), min(c.concurrency, jobsPerRequest)+2), advanced: make(chan struct{}, 1)}
	w.ctx, w.stop = context.WithCancel(ctx)
	w.calls = startHandlerCalls(w.ctx, application, client, c.group, c.limits.withDefaults(client))
	w.outage = client.newOutage(groupOutage, c.group)
	return w
}

func (w *worker) run() error {
	defer w.calls.close()
	defer w.stop()
	stopping, check := w.ctx.Done(), make(chan struct{}, 1)
	var stopTimer func() bool
	w.mu.Lock()
	defer w.mu.Unlock()
	for {
		w.beginJobs()
		w.sendAcks()
		w.takeJobs()
		w.leaveFinished()
		if w.ctx.Err() != nil && !w.taking && w.running == 0 && !w.acks.inFlight && len(w.aside) == 0 {
			break
		}
		if stopTimer == nil && len(w.held) > 0 {
			stopTimer = w.client.clock.AfterFunc(lockCheckInterval, func() { check <- struct{}{} })
		}
		w.mu.Unlock()
		event := func() {}
		select {
		case event = <-w.events:
		case <-w.advanced:
		case <-check:
			stopTimer, event = nil, w.checkLocks
		case <-stopping:
			stopping = nil
		}
		w.mu.Lock()
		for event(); len(w.events) > 0; {
			(<-w.events)()
		}
	}
	if stopTimer != nil {
		stopTimer()
	}
	w.leave(w.session)
	return errors.Join(w.failure, w.unreportedFailures())
}

// ahead returns how many jobs the worker wants beyond those that it can run.
func (w *worker) ahead() int {
	if w.prefetch >= 0 {
		return w.prefetch
	}
	pace := max(w.duration/time.Duration(w.concurrency), 1)
	if w.session.isKafka() {
		if w.measured < kafkaSamples {
			return 0
		}
		return int(min(int64(kafkaPrefetchTime/pace), kafkaPrefetch*int64(min(w.concurrency, jobsPerRequest))))
	}
	work := min(prefetchTime+4*w.acks.roundTrip, prefetchPatience/2)
	return int(min(int64(work/pace), int64(2*w.measured), jobsPerRequest))
}

// wantedJobs returns how many jobs to take now: none unless there is room for enough.
func (w *worker) wantedJobs() int {
	ahead := w.ahead()
	if w.taking || len(w.waiting) > ahead/2 || w.awaitsRetries() {
		return 0
	}
	return min(w.concurrency-w.running+ahead-len(w.waiting), jobsPerRequest)
}

// awaitsRetries reports whether further jobs have to wait until the retries are acknowledged. The group delivers a last attempt alone,
// which is of no use if the worker holds several at its crash. Only suspects keep other handlers idle, and as in a round only for a while.
func (w *worker) awaitsRetries() bool {
	if w.retries > 0 && w.running == w.concurrency {
		return true
	}
	return w.suspects > 0 && (w.acks.inFlight || w.client.clock.Now().Sub(w.suspected) < roundPatience)
}

func (w *worker) takeJobs() {
	n := w.wantedJobs()
	if n <= 0 || w.ctx.Err() != nil || w.session.isKafka() && !w.beginRound() {
		return
	}
	w.taking = true
	session, failures := w.session, w.failedTakes
	go func() {
		if failures > 0 {
			_ = w.client.sleep(w.ctx, clock.Backoff(workerBackoff, time.Second, failures-1)) // a stop is noticed below
		}
		var jobs []*heldJob
		var err error
		if w.ctx.Err() == nil {
			jobs, err = session.take(w.ctx, n)
		}
		w.events <- func() { w.took(jobs, err) }
	}()
}

func (w *worker) took(jobs []*heldJob, err error) {
	now := w.client.clock.Now()
	w.taking = false
	w.takes++
	for _, j := range jobs {
		if earlier := w.held[j.id()]; earlier != nil {
			w.lose(earlier)
		}
		if j.expires.IsZero() {
			j.expires = now.Add(j.lock)
		}
		j.take, j.taken, j.renewAt = w.takes, now, j.expires.Add(-2*j.lock/3)
		w.held[j.id()], w.waiting, j.session = j, append(w.waiting, j), w.session
		w.session.held++
		j.retry = j.DeliveryCount > 1 && !w.session.isKafka()
		if j.retry {
			w.retries++
		}
		if j.retry && !j.released {
			w.suspects, w.suspected = w.suspects+1, now
		}
	}
	switch {
	case err == nil || w.ctx.Err() != nil:
		w.failedTakes = 0
		w.outage.note(nil)
	case mayPass(err):
		w.failedTakes++
		w.outage.note(err)
		w.client.log.Warn("a worker could not take jobs, and tries again", "group", w.group, "error", err)
	default:
		w.failure = err
		w.stop()
	}
}

// mayPass reports whether a request is worth repeating. Errors without a code are those of a connection.
func mayPass(err error) bool {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Retriable || e.Code == kerr.UnknownServerError.Code
	}
	return !slices.ContainsFunc([]error{ErrClosed, ErrLogin, ErrTLS, errors.ErrUnsupported}, func(final error) bool {
		return errors.Is(err, final)
	})
}

// beginJobs starts handlers. After a stop it gives the waiting jobs back, once the worker's own take can't get them again.
func (w *worker) beginJobs() {
	for ; len(w.waiting) > 0; w.waiting[0], w.waiting = nil, w.waiting[1:] {
		switch j := w.waiting[0]; {
		case j.lost:
		case w.ctx.Err() == nil && w.running < w.concurrency:
			w.begin(j)
		case w.ctx.Err() != nil && !w.taking:
			w.settle(newJobAck(j, queue.Return))
		default:
			return
		}
	}
}

// runningJob is the job that a handler's goroutine is at.
type runningJob struct {
	*heldJob
	ctx    context.Context
	cancel context.CancelCauseFunc
	began  time.Time
}

func (w *worker) markRunning(j *heldJob, now time.Time) runningJob {
	ctx, cancel := context.WithCancelCause(w.calls.ctx)
	j.cancel, w.idleSince = cancel, time.Time{}
	w.running++
	return runningJob{j, ctx, cancel, now}
}

func (w *worker) begin(j *heldJob) {
	r := w.markRunning(j, w.client.clock.Now())
	w.calls.start(func(caller *handlerCaller) error {
		for {
			job := r.Job
			err := caller.callOnce(r.ctx, &job.Message, func(ctx context.Context) error { return w.callHandler(ctx, job) })
			if err != nil && !errors.Is(context.Cause(r.ctx), ErrLockLost) && w.calls.blamesShutdown(err) {
				return withReason(errShutdown, err)
			}
			if err != nil || !w.advance(&r) {
				return err
			}
		}
	}, func(err error) {
		r.cancel(nil)
		took := w.client.clock.Now().Sub(r.began)
		w.events <- func() { w.finish(r.heldJob, err, took) }
	})
}

// advance accepts a job and replaces it with the next one, since a new goroutine would cost more than a quick job. It reports whether it
// could do so at once: the goroutine of run may be waiting for OnAckFailure.
func (w *worker) advance(r *runningJob) bool {
	if !w.mu.TryLock() {
		return false
	}
	defer w.mu.Unlock()
	if len(w.waiting) == 0 || w.waiting[0].lost || w.ctx.Err() != nil {
		return false
	}
	now, next := w.client.clock.Now(), w.waiting[0]
	r.cancel(nil)
	w.finish(r.heldJob, nil, now.Sub(r.began))
	w.waiting[0], w.waiting = nil, w.waiting[1:]
	*r = w.markRunning(next, now)
	if !w.acks.inFlight || w.wantedJobs() > 0 {
		signal(w.advanced)
	}
	return true
}

func (w *worker) callHandler(ctx context.Context, job Job) (err error) {
	var report func(error)
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: %v", errPanic, r)
			w.client.lossLog().Error("a job's handler has panicked", "group", w.group, "panic", r, "stack", string(debug.Stack()))
		}
		if report != nil {
			report(err)
		}
	}()
	if receive := w.client.hooks.Receive; receive != nil {
		ctx, report = receive(ctx, &job.Message)
	}
	return w.handle(ctx, job)
}

// finish acknowledges a job whose handler has returned.
func (w *worker) finish(j *heldJob, result error, took time.Duration) {
	w.running, j.cancel = w.running-1, nil
	w.measured = min(w.measured+1, jobsPerRequest)
	w.duration += (took - w.duration) / time.Duration(min(w.measured, 8))
	if result != nil {
		log := w.client.log
		if !errors.Is(result, errShutdown) { // it uses up an attempt, and the last one may drop the job
			log = w.client.lossLog()
		}
		log.Warn("a job has failed", "group", w.group, "topic", j.Topic, "partition", j.Partition, "offset", j.Offset,
			"delivery", j.DeliveryCount, "error", result)
	}
	if errors.Is(result, errHandlerStuck) { // further ones would exceed the concurrency
		w.failure = result
		w.stop()
	}
	if w.ctx.Err() != nil && (errors.Is(result, errShutdown) || errors.Is(result, errStuckInShutdown)) {
		w.waiting = append(w.waiting, j) // for beginJobs to give back
		return
	}
	w.settle(w.ackOf(j, result))
}

// lose takes note that a job's lock has ended. Its acknowledgement must not be sent any more, as it would apply to a later delivery.
func (w *worker) lose(j *heldJob) {
	if j.lost = true; j.cancel != nil {
		j.cancel(ErrLockLost)
	}
	w.forget(j)
}

func (w *worker) forget(j *heldJob) {
	if w.held[j.id()] == j {
		delete(w.held, j.id())
		j.session.held--
		if j.retry {
			w.retries--
		}
		if j.retry && !j.released {
			w.suspects--
		}
	}
}

// checkLocks renews the locks of which a third is over, and gives back prefetched jobs if the handlers have become slow.
func (w *worker) checkLocks() {
	now := w.client.clock.Now()
	w.waiting = slices.DeleteFunc(w.waiting, func(j *heldJob) bool {
		stale := !j.lost && w.prefetch < 0 && !w.session.isKafka() && now.Sub(j.taken) >= prefetchPatience
		if stale {
			w.settle(newJobAck(j, queue.Return))
			w.measured = 0
		}
		return stale || j.lost
	})
	for _, j := range w.held {
		switch {
		case j.settled:
		case !now.Before(j.expires):
			w.lose(j)
		case !j.renewAt.IsZero() && !now.Before(j.renewAt):
			j.renewAt, w.acks.renewals = time.Time{}, append(w.acks.renewals, newJobAck(j, queue.Renew))
		}
	}
}
