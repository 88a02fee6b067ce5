package client

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"time"
)

// Option changes the configuration of a client.
type Option func(*config)

type config struct {
	name    string
	rack    string
	log     *slog.Logger
	hooks   Hooks
	clock   timeSource
	timeout time.Duration
	dial    Dialer      // nil: net.Dialer
	tls     *tls.Config // nil: no TLS
	login   login
	// responseTimeout is how long to wait for the response to a batch, over NATS, before it counts as lost.
	responseTimeout   time.Duration
	hasLogger         bool
	safe, uncommitted bool
	handlers          *runningHandlers
	logLimit          *logLimit
	wrapJob           func(JobHandler) JobHandler     // or nil
	wrapBatch         func(BatchHandler) BatchHandler // or nil
	observer          franzObserver
	silenceLimit      time.Duration // 0: the default of liveNodes, which ConnectKafka does not use then
}

func configure(opts []Option) config {
	c := config{name: "troupe-go", log: slog.New(slog.DiscardHandler), clock: systemClock{}, timeout: 15 * time.Second,
		responseTimeout: publishResponseTimeout, handlers: &runningHandlers{byGoroutine: map[int64]*handlerCaller{}}}
	timeout := c.timeout
	for _, o := range opts {
		o(&c)
	}
	c.timeout = positiveOr(c.timeout, timeout)
	c.logLimit = &logLimit{clock: c.clock}
	return c
}

// positiveOr returns value, or defaultValue if value is not positive.
func positiveOr[T int | time.Duration](value, defaultValue T) T {
	if value > 0 {
		return value
	}
	return defaultValue
}

// WithName sets the client's name, which operators of the cluster see; "troupe-go" by default.
func WithName(name string) Option { return func(c *config) { c.name = name } }

// WithRack lets consumers and group members read from a replica in the client's rack, if the cluster is configured for that
// (docs/deploy/regions.md). Over NATS, all records pass through the node that the client is connected to. So that node's rack counts
// instead, and the URL should list the nodes of this rack.
func WithRack(rack string) Option { return func(c *config) { c.rack = rack } }

// WithLogger sets the client's logger. Lost and new connections are logged at Info and Warn, retries at Debug.
//
// Without a logger, slog.Default() gets only long waits, and whatever is lost, skipped, read again or repeated without end. Of similar
// lines it gets ten in a minute, and then the number of the others.
func WithLogger(log *slog.Logger) Option { return func(c *config) { c.log, c.hasLogger = log, true } }

// WithSafeDefaults makes a service stop where it would otherwise wait or continue. No message is lost without it.
//
//   - Handlers have 5 minutes for a call, and 10 s to finish when their member or worker stops. HandlerTimeout and GracePeriod
//     change that for a group, JobTimeout and WorkerGracePeriod for a worker.
//   - Each call of a handler waits for the messages that it has published with its context, so that no later result of a key precedes a
//     repeated one. That takes a round trip, even with PublishAsync. For throughput, use RunBatches or Concurrency.
//   - A member or worker ends with ErrUnknownTopic if a topic does not exist, instead of waiting for it.
//   - A member whose messages were deleted before it read them ends with ErrOffsetOutOfRange each time, until the group's offsets are set
//     or the program seeks.
func WithSafeDefaults() Option { return func(c *config) { c.safe = true } }

// WithUncommittedReads lets consumers and groups also read the messages of transactions that were aborted or are still open (Kafka's
// isolation level read_uncommitted). ReadCommitted and GroupReadCommitted leave them out again for one reader.
func WithUncommittedReads() Option { return func(c *config) { c.uncommitted = true } }

// WithHooks sets functions that the client calls as it works, for metrics and traces.
func WithHooks(h Hooks) Option { return func(c *config) { c.hooks = h } }

// WithTimeout is the longest that a request to the cluster may take, even if its context allows more; 15 s by
// default.
func WithTimeout(d time.Duration) Option { return func(c *config) { c.timeout = d } }

// Dialer opens a connection, like net.Dialer.DialContext. The address is one of the URL, or one that the cluster
// announces.
type Dialer func(ctx context.Context, network, address string) (net.Conn, error)

// WithDialer makes the client open all its connections with dial: through a proxy, a tunnel, or in a simulated
// network (test/sim). dial also has to resolve host names.
func WithDialer(dial Dialer) Option { return func(c *config) { c.dial = dial } }

// withTimeout returns ctx with the client's timeout.
func (c *config) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, c.timeout)
}

// sleep waits for the given time. If ctx ends first, it returns ctx's error.
func (c *config) sleep(ctx context.Context, wait time.Duration) error {
	elapsed := make(chan struct{})
	stop := c.clock.AfterFunc(wait, func() { close(elapsed) })
	defer stop()
	select {
	case <-elapsed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

type systemClock struct{}

func (systemClock) Now() time.Time { return time.Now() }

func (systemClock) AfterFunc(d time.Duration, f func()) func() bool { return time.AfterFunc(d, f).Stop }
