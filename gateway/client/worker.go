package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/ops/propagation"
)

// Job is a message that is locked for one worker of a share group.
type Job struct {
	Message
	// DeliveryCount is 1 for the first delivery. The group gives a message up after share.delivery.count.limit deliveries.
	DeliveryCount int
}

// JobHandler handles a job. Its result is the job's acknowledgement:
//
//	nil                  accepts it
//	Reject(err)          gives it up, with err's text in its dead letter
//	RetryAfter(d, err)   has it delivered again after d
//	any other error      has it delivered again after the group's backoff, and so does a panic
//
// A job that is out of attempts is given up, with the text of its last error. The context ends with the cause ErrLockLost when the
// worker finds that the job's lock has ended. It does not end when the worker is stopped, except after WorkerGracePeriod.
//
// An error during a stop may come from the stop, so its job is given back like one that has not begun. Reject, RetryAfter, a panic and
// JobTimeout count as usual until the end of the grace period, unless the error wraps context.Canceled or ErrClosed.
type JobHandler func(ctx context.Context, job Job) error

// ErrLockLost means that a worker no longer holds a job: its lock has expired, or was lost with a failover. Unless the job is finished,
// the group delivers it again.
var ErrLockLost = newError(kerr.InvalidRecordState)

// RunWorker handles the messages of topics as a worker of a share group, until ctx ends or the cluster rejects the worker. Workers of all
// protocols can share a group. Delivery is at least once. Call CreateQueue first: for a group that neither exists nor has configs, the
// error is ErrUnknownGroup. With a share session, as at Apache Kafka, that check needs the permission DescribeConfigs on the group.
//
// The worker renews the locks of its jobs, acknowledges them in batches, and retries while the cluster is unavailable. When ctx ends,
// it waits for the running handlers, acknowledges their jobs, gives the others back, and leaves the group.
//
// It returns nil after such a stop, unless acknowledgements have failed and there is no OnAckFailure. The topics must exist. The error
// from a cluster without share groups is errors.ErrUnsupported.
//
// Troupe extends Kafka's protocol for workers. With other brokers, or before all nodes have been upgraded, that protocol has limits:
//
//   - It can't carry a delay or a reason. The job is released with the group's backoff, or rejected with a standard text, and what
//     RetryAfter or Reject has lost is reported like a failed acknowledgement, as errors.ErrUnsupported.
//   - A job that is given back has used up an attempt. So has, now and then, one that franz-go fetches ahead during a long job.
//   - A member takes further jobs only when all that it has are finished, as franz-go would accept them otherwise. If slow jobs keep
//     handlers idle for a second, the worker continues as another member, so it can count as four in the group.
func RunWorker(ctx context.Context, c Client, group string, topics []string, handle JobHandler, opts ...WorkerOption) error {
	inner := c.inner()
	cfg := workerConfig{group: group, topics: slices.Compact(slices.Sorted(slices.Values(topics))), prefetch: -1}
	for _, o := range opts {
		o(&cfg)
	}
	cfg.concurrency = positiveOr(cfg.concurrency, 1)
	if group == "" || len(topics) == 0 || handle == nil {
		return fmt.Errorf("%w: a worker needs a group, a topic and a handler", ErrOption)
	}
	application := ctx
	ctx, done, err := inner.startLoop(ctx)
	if err != nil {
		return err
	}
	defer done()
	session, err := joinQueue(ctx, inner, &cfg)
	if err != nil {
		if ctx.Err() != nil {
			return loopError(ctx)
		}
		return err
	}
	if wrap := inner.cfg.wrapJob; wrap != nil {
		handle = wrap(handle)
	}
	w, missing := newWorker(ctx, application, &inner.cfg, &cfg, session, handle), make(chan error, 1)
	go func() {
		defer w.stop()
		missing <- topicWatch{client: inner, group: group, topics: cfg.topics}.run(w.ctx)
	}()
	err = w.run()
	return errors.Join(err, <-missing, loopError(ctx))
}

// joinQueue fails for a missing topic, for which Kafka's protocol would wait without a word. Other errors show when the worker takes jobs.
func joinQueue(ctx context.Context, c *client, cfg *workerConfig) (workerSession, error) {
	for _, topic := range cfg.topics {
		_, err := c.Admin().Topic(ctx, topic)
		if kafka, ok := c.backend.admin().(*kafkaAdmin); ok && errors.Is(err, ErrUnknownTopic) {
			propagation.AwaitTopics(ctx, kafka.franz, topic) // CreateQueue may have found another instance's new topic on a faster node
			_, err = c.Admin().Topic(ctx, topic)
		}
		if errors.Is(err, ErrUnknownTopic) {
			return nil, err
		}
	}
	return c.backend.joinQueue(ctx, cfg)
}

// WorkerOption changes the configuration of a worker.
type WorkerOption func(*workerConfig)

type workerConfig struct {
	group       string
	topics      []string
	concurrency int
	// prefetch is negative for the default.
	prefetch     int
	onAckFailure func(Job, error)
	limits       handlerLimits
}

func (c *workerConfig) operation() string { return "working for share group " + c.group }

func (c *workerConfig) missingQueue() error {
	return errorf(kerr.GroupIDNotFound, "%s: %s", c.operation(), model.MissingQueue(c.group, c.topics[0]))
}

// WorkerConcurrency lets a worker run up to n handlers at the same time; 1 by default. Jobs with the same key may run together, unless
// the group has share.ordering=key.
func WorkerConcurrency(n int) WorkerOption { return func(c *workerConfig) { c.concurrency = n } }

// JobTimeout is HandlerTimeout for a worker.
func JobTimeout(d time.Duration) WorkerOption { return func(c *workerConfig) { c.limits.timeout = d } }

// WorkerGracePeriod is GracePeriod for a worker. A job that fails at its end is given back.
func WorkerGracePeriod(d time.Duration) WorkerOption {
	return func(c *workerConfig) { c.limits.grace = d }
}

// Prefetch is how many jobs a worker may hold beyond those that it runs. It may be 0. By default the worker holds as many as its handlers
// finish in 50 ms and four round trips, and gives back those that have waited for a second. Where Kafka's protocol has the limits
// that RunWorker lists, it holds those of 150 ms, at most 15 for each handler, and keeps them.
func Prefetch(n int) WorkerOption { return func(c *workerConfig) { c.prefetch = n } }

// OnAckFailure sets the function that is called for each job whose handler has returned, but whose acknowledgement was not confirmed:
// the job may be delivered again. The worker waits for the function. Without one, RunWorker reports such failures when it returns.
func OnAckFailure(f func(Job, error)) WorkerOption {
	return func(c *workerConfig) { c.onAckFailure = f }
}

// verdict is the error of Reject and RetryAfter.
type verdict struct {
	outcome queue.Outcome
	delay   *time.Duration
	cause   error
}

func (v *verdict) Error() string {
	switch {
	case v.cause != nil:
		return v.cause.Error()
	case v.delay != nil:
		return fmt.Sprint("retry after ", *v.delay)
	}
	return "rejected"
}

func (v *verdict) Unwrap() error { return v.cause }

// Reject returns the result of a JobHandler that gives its job up. cause may be nil; the first 1,024 bytes of its text are kept.
// As the result of a Handler, it ends the attempts of Retry.
func Reject(cause error) error { return &verdict{outcome: queue.Reject, cause: cause} }

// RetryAfter returns the result of a JobHandler that has its job delivered again after a delay, instead of the group's backoff. A delay
// above 24 hours is reduced to that, and reported like a failed acknowledgement. cause is as for Reject. As the result of a
// Handler, it replaces the next backoff of Retry.
func RetryAfter(delay time.Duration, cause error) error {
	return &verdict{outcome: queue.Release, delay: new(max(delay, 0)), cause: cause}
}

// errNoQueues is the error from a cluster that has no share groups.
func errNoQueues(operation string) error {
	return fmt.Errorf("%s: %w: the cluster has no share groups: they need Troupe, or Kafka 4.1", operation, errors.ErrUnsupported)
}
