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
	clock   Clock
	timeout time.Duration
	dial    Dialer      // nil: net.Dialer
	tls     *tls.Config // nil: no TLS
	login   login
	// responseTimeout is how long to wait for the response to a batch, over NATS, before it counts as lost.
	responseTimeout time.Duration
	hasLogger       bool
	strict          bool
	safe            bool
	logLimit        *logLimit
	observer        franzObserver
}

func configure(opts []Option) config {
	c := config{name: "troupe-go", log: slog.New(slog.DiscardHandler), clock: systemClock{}, timeout: 15 * time.Second,
		responseTimeout: publishResponseTimeout}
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

// WithSafeDefaults selects the settings that a new program should have:
//
//   - Errors are strict, as with WithStrictErrors.
//   - Consumers and groups leave out messages of transactions that were aborted or are still open.
//   - A handler has succeeded only when the messages that it has published with its context are stored, also without a Flush.
//     Each call that publishes thus takes a round trip, even with PublishAsync. For throughput, use RunBatches or Concurrency.
//   - Handlers have 5 minutes for a call, and 10 s to finish when their member or worker stops. HandlerTimeout and GracePeriod
//     change that for a group, JobTimeout and WorkerGracePeriod for a worker. Within a call, each attempt of Retry has
//     30 s: see AttemptTimeout.
func WithSafeDefaults() Option { return func(c *config) { c.safe, c.strict = true, true } }

// WithStrictErrors turns three events into errors, which are otherwise only logged:
//
//   - A message of PublishAsync has failed: the publisher's next Flush or Close returns the error.
//   - Messages were deleted before they were read, or the log lacks the offset of AtOffset: the consumer or group member ends with
//     ErrOffsetOutOfRange.
//   - A topic to read does not exist: the group member or worker ends with ErrUnknownTopic, as a consumer always does.
func WithStrictErrors() Option { return func(c *config) { c.strict = true } }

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

// WithClock replaces the machine's clock, for simulations. Over Kafka's protocol, delivery timeouts and retries still
// use the machine's clock.
func WithClock(clock Clock) Option { return func(c *config) { c.clock = clock } }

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

// Clock provides the time and timers. It must be safe for concurrent use.
type Clock interface {
	Now() time.Time
	// AfterFunc runs f once after d, on any goroutine. stop cancels that, unless f has already started.
	AfterFunc(d time.Duration, f func()) (stop func() bool)
}

type systemClock struct{}

func (systemClock) Now() time.Time { return time.Now() }

func (systemClock) AfterFunc(d time.Duration, f func()) func() bool { return time.AfterFunc(d, f).Stop }
