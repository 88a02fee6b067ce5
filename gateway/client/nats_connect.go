package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/redact"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

const (
	// reconnectInterval is how long to wait before the servers of the URL are tried again. Up to reconnectJitter is
	// added to it.
	reconnectInterval = 50 * time.Millisecond
	reconnectJitter   = 50 * time.Millisecond
	// pingInterval keeps a healthy connection from being silent: see watchedConn.
	pingInterval = 2 * time.Second
	// requestBackoff is the delay before a request without a response is repeated. It doubles up to maxRequestBackoff.
	requestBackoff    = 10 * time.Millisecond
	maxRequestBackoff = 500 * time.Millisecond
	// attemptTimeout limits a single attempt, so that a node that dies with a request costs no more time.
	attemptTimeout = 3 * time.Second
)

// natsBackend connects to a cluster over NATS. Everything that is created from a client shares one connection, which
// goes to one node at a time. That node's NATS server reaches the other nodes.
type natsBackend struct {
	cfg *config
	nc  *nats.Conn
	// ctx ends when the backend is closed.
	ctx         context.Context
	cancel      context.CancelFunc
	discovering sync.WaitGroup
	window      fetchWindow

	mu sync.Mutex
	// connectedCtx ends when the connection is lost; endConnectedCtx ends it. A new connection gets a new context.
	connectedCtx    context.Context
	endConnectedCtx context.CancelFunc
	// watchers are called when the connection is lost (false) and when there is a new one (true).
	watchers      map[int]func(up bool)
	lastWatcherID int
	// refused is why the last login failed, nil while connected. noToken is why it had no token, if it needed one.
	refused, noToken error
}

func connectNATS(ctx context.Context, scheme string, hosts []string, cfg *config) (backend, error) {
	b := &natsBackend{cfg: cfg, watchers: map[int]func(bool){}}
	b.connectedCtx, b.endConnectedCtx = context.WithCancel(context.Background())
	b.window.maxBytes = firstFetchWindow
	urls := make([]string, len(hosts))
	for i, host := range hosts {
		urls[i] = scheme + "://" + host
	}
	ctx, cancel := cfg.withTimeout(ctx)
	defer cancel()
	login, err := b.natsLogin()
	if err != nil {
		return nil, err
	}
	b.ctx, b.cancel = context.WithCancel(context.Background())
	if b.nc, err = b.connect(ctx, strings.Join(urls, ","), append(b.options(ctx), login...)); err != nil {
		b.cancel()
		shown := redact.URLs(strings.Join(urls, ","))
		if explained := b.explain(err); explained != nil {
			return nil, fmt.Errorf("connecting to %s: %w", shown, explained)
		}
		return nil, fmt.Errorf("connecting to %s: %w; does a node listen there? (--nats)", shown, err)
	}
	(&natsDiscovery{backend: b, scheme: scheme, urls: urls, login: login}).start(ctx)
	return b, nil
}

// connect tries the servers again after a timeout, while ctx leaves time for that. Each attempt is short, so that a dead server does
// not delay the next one, but a busy server may miss it.
func (b *natsBackend) connect(ctx context.Context, urls string, options []nats.Option) (*nats.Conn, error) {
	deadline, _ := ctx.Deadline()
	for n := 0; ; n++ {
		nc, err := nats.Connect(urls, options...)
		var netErr net.Error
		if !errors.As(err, &netErr) || !netErr.Timeout() || time.Until(deadline) < nats.DefaultTimeout || b.backOff(ctx, n) != nil {
			return nc, err
		}
	}
}

func (b *natsBackend) options(ctx context.Context) []nats.Option {
	timeout := nats.GetDefaultOptions().Timeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline))
	}
	return append(b.dialOptions(b.ctx, timeout),
		nats.MaxReconnects(-1),
		// Messages that can't be sent now must fail now: this package decides what is sent again, and in which order.
		nats.ReconnectBufSize(-1),
		nats.PingInterval(pingInterval),
		nats.MaxPingsOutstanding(math.MaxInt32),
		nats.DisconnectErrHandler(func(nc *nats.Conn, err error) {
			if err != nil || !nc.IsClosed() {
				b.cfg.log.Warn("the connection is lost", "error", err)
			}
			b.notifyWatchers(false)
		}),
		nats.ReconnectHandler(func(nc *nats.Conn) {
			b.cfg.log.Info("connected again", "server", redact.URLs(nc.ConnectedUrl()))
			b.notifyWatchers(true)
		}),
		nats.ErrorHandler(func(_ *nats.Conn, sub *nats.Subscription, err error) {
			b.cfg.log.Warn("the server reports an error", "error", err, "subscription", sub != nil)
			b.noteError(err)
		}),
	)
}

// dialOptions returns the options for connections that last no longer than ctx.
func (b *natsBackend) dialOptions(ctx context.Context, timeout time.Duration) []nats.Option {
	options, dial := []nats.Option{nats.Name(b.cfg.name), nats.Timeout(timeout)}, new(net.Dialer).DialContext
	if b.cfg.dial != nil {
		options, dial = append(options, nats.SkipHostLookup()), b.cfg.dial
	}
	return append(options, nats.SetCustomDialer(natsDialer{ctx, dial, timeout}))
}

// natsDialer adapts a Dialer to the NATS client.
type natsDialer struct {
	ctx     context.Context
	dial    Dialer
	timeout time.Duration
}

func (d natsDialer) Dial(network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(d.ctx, d.timeout)
	defer cancel()
	conn, err := d.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return watchConn(d.ctx, conn), nil
}

// watchConnection calls f when the connection is lost and when there is a new one, until end is called.
func (b *natsBackend) watchConnection(f func(up bool)) (end func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lastWatcherID++
	id := b.lastWatcherID
	b.watchers[id] = f
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.watchers, id)
	}
}

func (b *natsBackend) notifyWatchers(up bool) {
	b.mu.Lock()
	b.endConnectedCtx()
	if up {
		b.refused = nil
		b.connectedCtx, b.endConnectedCtx = context.WithCancel(context.Background())
	}
	all := make([]func(bool), 0, len(b.watchers))
	for _, f := range b.watchers {
		all = append(all, f)
	}
	b.mu.Unlock()
	for _, f := range all {
		f(up)
	}
}

// whileConnected returns a context that ends with ctx, or when the connection is lost, as responses will not arrive any
// more then. See linkError for errors.
func (b *natsBackend) whileConnected(ctx context.Context) (_ context.Context, end func()) {
	b.mu.Lock()
	connectedCtx := b.connectedCtx
	b.mu.Unlock()
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(connectedCtx, func() { cancel(errConnectionLost) })
	return ctx, func() { stop(); cancel(nil) }
}

// whileDisconnected returns a context that ends when there is a connection, or the backend is closed.
func (b *natsBackend) whileDisconnected() (_ context.Context, end func()) {
	ctx, cancel := context.WithCancel(b.ctx)
	check := func(bool) {
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.connectedCtx.Err() == nil {
			cancel()
		}
	}
	unwatch := b.watchConnection(check)
	check(false)
	return ctx, func() { unwatch(); cancel() }
}

func (b *natsBackend) close() error {
	b.nc.Close()
	b.cancel()
	b.discovering.Wait()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.endConnectedCtx()
	return nil
}

// backOff waits before the n-th retry, counted from 0, or until ctx ends.
func (b *natsBackend) backOff(ctx context.Context, n int) error {
	wait := clock.Backoff(requestBackoff, maxRequestBackoff, n)
	return b.cfg.sleep(ctx, wait/2+rand.N(wait/2+1))
}

// request sends an idempotent request as JSON, and decodes the response into result. It retries until ctx ends if there
// is no response, or an error that may pass.
func (b *natsBackend) request(ctx context.Context, operation, subject string, request, result any) error {
	return b.requestWithin(ctx, attemptTimeout, operation, subject, request, result)
}

// requestWithin is request with another timeout for each attempt.
func (b *natsBackend) requestWithin(ctx context.Context, attempt time.Duration, operation, subject string, request, result any) error {
	payload, err := json.Marshal(request)
	if err != nil {
		return fmt.Errorf("%s: %w", operation, err)
	}
	for n := 0; ; n++ {
		err = b.requestOnceWithin(ctx, attempt, subject, payload, result)
		var protocolErr *model.Error
		if err == nil || errors.As(err, &protocolErr) && !protocolErr.Retriable || errors.Is(err, nats.ErrConnectionClosed) {
			return wrapNATSError(operation, err)
		}
		if b.backOff(ctx, n) != nil {
			if refused := b.refusal(); refused != nil {
				return refused
			}
			return wrapNATSError(operation, errors.Join(ctx.Err(), err))
		}
	}
}

func (b *natsBackend) requestOnce(ctx context.Context, subject string, payload []byte, result any) error {
	return b.requestOnceWithin(ctx, attemptTimeout, subject, payload, result)
}

func (b *natsBackend) requestOnceWithin(ctx context.Context, timeout time.Duration, subject string, payload []byte, result any) error {
	return b.exchange(ctx, timeout-attemptTimeout, attemptTimeout, subject, payload, result)
}

// exchange sends a request once, whose response is one message. wait and grace are as for withResponseTimeout.
func (b *natsBackend) exchange(ctx context.Context, wait, grace time.Duration, subject string, payload []byte, result any) error {
	ctx, end := b.whileConnected(ctx)
	defer end()
	ctx, cancel := b.withResponseTimeout(ctx, wait, grace)
	defer cancel()
	m, err := b.nc.RequestWithContext(ctx, subject, payload)
	if err != nil {
		return linkError(ctx, err)
	}
	return decodeResult(m, result)
}

// decodeResult decodes a response of one message. An error of the node is a *model.Error. That of an offset is left in its entry.
func decodeResult(m *nats.Msg, result any) error {
	if name := m.Header.Get(protocol.ErrorName); name != "" {
		if a, is := result.(*model.OffsetsAnswer); is && decodeFailedOffsets(m.Data, a) {
			return nil
		}
		return protocol.ParseError(name, m.Data)
	}
	return json.Unmarshal(m.Data, result)
}

// decodeFailedOffsets decodes a response if its error only repeats that of an entry, and reports whether it does.
func decodeFailedOffsets(text []byte, to *model.OffsetsAnswer) bool {
	var a model.OffsetsAnswer
	if json.Unmarshal(text, &a) != nil || a.Error == nil ||
		!slices.ContainsFunc(a.Offsets, func(o model.Position) bool { return o.Error != nil && o.Error.Message == a.Error.Message }) {
		return false
	}
	a.Error = nil
	*to = a
	return true
}

// wrapNATSError converts an error into one of this package that says which operation failed.
func wrapNATSError(operation string, err error) error {
	var protocolErr *model.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &protocolErr):
		return fromProtocolError(operation, protocolErr)
	case errors.Is(err, nats.ErrConnectionClosed):
		return ErrClosed
	case errors.Is(err, nats.ErrNoResponders):
		return errorf(kerr.LeaderNotAvailable, "%s: no node responded", operation)
	case errors.Is(err, context.DeadlineExceeded) && (errors.Is(err, errNotConnected) || errors.Is(err, errConnectionLost)):
		return newTimeoutError(operation + ": " + errConnectionLost.Error())
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, nats.ErrTimeout):
		return newTimeoutError(operation)
	}
	return fmt.Errorf("%s: %w", operation, err)
}

// fromProtocolError converts an error response of the node; nil stays nil.
func fromProtocolError(operation string, e *model.Error) error {
	if e == nil {
		return nil
	}
	return &Error{Code: e.Code, Name: e.Name, Message: operation + ": " + e.Message, Retriable: e.Retriable}
}
