package lookup

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
)

const (
	// promptLookup is how long after the start of a lookup dials wait for it, if they have remembered addresses.
	promptLookup = 100 * time.Millisecond
	// lookupTimeout ends a lookup that hangs, so that another can begin. A dead server costs seconds for each search domain.
	lookupTimeout = 2 * time.Minute
	// nextAddressDelay is how long an address may be silent before the name's next one is dialed, too (RFC 8305).
	nextAddressDelay = 250 * time.Millisecond
	// maxNames bounds the remembered names, which other nodes choose.
	maxNames = 4096
)

// Options configure a Dialer. All are required.
type Options struct {
	// Lookup has the contract of net.Resolver.LookupHost, and Dial that of net.Dialer.DialContext.
	Lookup func(ctx context.Context, host string) ([]string, error)
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)
	// Remembers reports whether a name keeps its addresses when a lookup fails.
	Remembers func() bool
	// Running ends all lookups when it is cancelled.
	Running context.Context
	Clock   clock.Clock
	Log     zerolog.Logger
}

// Dialer opens connections, and remembers the addresses of names. It is safe for concurrent use.
type Dialer struct {
	o       Options
	limited *loglimit.Limiter

	mu    sync.Mutex
	names map[string]*name
}

// name is what is known about a host name. Dialer.mu guards it.
type name struct {
	// addresses are from the last lookup that succeeded, and err is from the last that ended.
	addresses []string
	err       error
	// usable is closed when dials should wait no longer for the lookup in flight. It is nil without such a lookup.
	usable chan struct{}
}

// NewDialer returns a Dialer that knows no names.
func NewDialer(o Options) *Dialer {
	return &Dialer{o: o, limited: loglimit.New(o.Log, o.Clock), names: map[string]*name{}}
}

// Dial has the contract of net.Dialer.DialContext.
func (d *Dialer) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	addresses, err := d.resolve(ctx, address)
	if err != nil {
		return nil, err
	}
	if len(addresses) == 1 {
		return d.o.Dial(ctx, network, addresses[0])
	}
	return d.dialAny(ctx, network, addresses)
}

// Resolve returns each IP:PORT that Dial would try for HOST:PORT, sorted.
func (d *Dialer) Resolve(ctx context.Context, address string) ([]string, error) {
	addresses, err := d.resolve(ctx, address)
	slices.Sort(addresses)
	return slices.Compact(addresses), err
}

// resolve keeps the resolver's order.
func (d *Dialer) resolve(ctx context.Context, address string) (addresses []string, _ error) {
	host, port, named := splitNamed(address)
	if !named {
		return []string{address}, nil
	}
	n, usable := d.refresh(host)
	select {
	case <-usable:
	case <-ctx.Done():
		return nil, fmt.Errorf("looking up %q: no name server has responded yet: %w", host, ctx.Err())
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, ip := range n.addresses {
		addresses = append(addresses, net.JoinHostPort(ip, port))
	}
	if len(addresses) == 0 {
		return nil, cmp.Or(n.err, fmt.Errorf("looking up %q: the name has no addresses", host))
	}
	return addresses, nil
}

// Confirm returns an error unless a new lookup shows that HOST:PORT leads to a result of Resolve, which may be older. It waits as long as
// the name servers take.
func (d *Dialer) Confirm(ctx context.Context, address, resolved string) error {
	host, port, named := splitNamed(address)
	if !named {
		return nil
	}
	result := make(chan error, 1)
	go func() { // a lookup can outlast its context
		ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
		current, err := d.o.Lookup(ctx, host)
		if err == nil && !slices.ContainsFunc(current, func(ip string) bool { return net.JoinHostPort(ip, port) == resolved }) {
			err = fmt.Errorf("looking up %q: the name no longer leads to %s", host, resolved)
		}
		result <- err
	}()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return fmt.Errorf("looking up %q: %w", host, context.Cause(ctx))
	}
}

// Prefetch looks up the name in HOST:PORT in the background, for a later Dial.
func (d *Dialer) Prefetch(address string) {
	if host, _, named := splitNamed(address); named {
		d.refresh(host)
	}
}

// splitNamed splits HOST:PORT, and reports whether the host needs a lookup.
func splitNamed(address string) (host, port string, named bool) {
	host, port, _ = net.SplitHostPort(address) // the dial reports an invalid address
	_, err := netip.ParseAddr(host)
	return host, port, host != "" && err != nil
}

// refresh begins a lookup, unless one is in flight.
func (d *Dialer) refresh(host string) (n *name, usable <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n = d.names[host]
	if n == nil {
		if len(d.names) == maxNames {
			clear(d.names)
		}
		n = &name{}
		d.names[host] = n
	}
	if n.usable == nil {
		next := make(chan struct{})
		release := sync.OnceFunc(func() { close(next) })
		n.usable = next
		if len(n.addresses) > 0 {
			d.o.Clock.AfterFunc(promptLookup, release)
		}
		go func() {
			defer release()
			d.lookUp(host, n)
		}()
	}
	return n, n.usable
}

func (d *Dialer) lookUp(host string, n *name) {
	ctx, cancel := context.WithTimeout(d.o.Running, lookupTimeout)
	defer cancel()
	addresses, err := d.o.Lookup(ctx, host)
	remembers := d.o.Remembers()
	d.mu.Lock()
	remembered, workedBefore := n.addresses, n.err == nil && len(n.addresses) > 0
	n.err, n.usable = err, nil
	if err == nil || !remembers {
		n.addresses = addresses
	}
	d.mu.Unlock()
	if err != nil && workedBefore && remembers && d.o.Running.Err() == nil {
		d.limited.Warn("can't look up the name of a node, so its last addresses are used; if that node runs, check the name servers",
			host, "").Err(err).Str("name", host).Strs("addresses", remembered).Send()
	}
}

// dialAny returns the first connection to one of the addresses, or the first error if all fail.
func (d *Dialer) dialAny(ctx context.Context, network string, addresses []string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		conn net.Conn
		err  error
	}
	results, returned := make(chan result), make(chan struct{})
	defer close(returned)
	dial := func(address string) {
		conn, err := d.o.Dial(ctx, network, address)
		select {
		case results <- result{conn, err}:
		case <-returned:
			if err == nil {
				_ = conn.Close()
			}
		}
	}
	var firstErr error
	for begun, failed := 0, 0; failed < len(addresses); {
		silent := make(chan struct{})
		if begun < len(addresses) {
			go dial(addresses[begun])
			begun++
			d.o.Clock.AfterFunc(nextAddressDelay, func() { close(silent) })
		}
		select {
		case r := <-results:
			if r.err == nil {
				return r.conn, nil
			}
			firstErr = cmp.Or(firstErr, r.err)
			failed++
		case <-silent:
		}
	}
	return nil, firstErr
}
