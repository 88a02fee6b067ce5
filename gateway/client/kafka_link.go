package client

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"
)

const (
	// writePortion is how much is written at a time, so that the progress of a large write shows.
	writePortion = 64 << 10
	// renewalInterval is the least time between renewals of a deadline, which a fast link therefore never pays for.
	renewalInterval = 100 * time.Millisecond
)

// writeInPortions writes p, and calls wrote with the time that each portion has taken.
func writeInPortions(conn net.Conn, p []byte, wrote func(took time.Duration)) (total int, _ error) {
	for total < len(p) {
		began := time.Now()
		n, err := conn.Write(p[total:min(len(p), total+writePortion)])
		total += n
		if err != nil {
			return total, err
		}
		wrote(time.Since(began))
	}
	return total, nil
}

// renewingDeadlines returns a Dialer for connections whose deadlines limit the time without progress. franz-go gives a request ten seconds
// whatever its size, and on a slow link would send a large one again for ever. dial may be nil.
func renewingDeadlines(dial Dialer) Dialer {
	if dial == nil {
		dial = (&net.Dialer{Timeout: handshakeTimeout}).DialContext
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		c := &renewingConn{Conn: conn}
		c.read.apply, c.write.apply = conn.SetReadDeadline, conn.SetWriteDeadline
		return c, nil
	}
}

type renewingConn struct {
	net.Conn
	read, write renewedDeadline
}

func (c *renewingConn) SetReadDeadline(at time.Time) error  { return c.read.set(at) }
func (c *renewingConn) SetWriteDeadline(at time.Time) error { return c.write.set(at) }

func (c *renewingConn) SetDeadline(at time.Time) error {
	return errors.Join(c.read.set(at), c.write.set(at))
}

func (c *renewingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err == nil {
		c.read.renew()
	}
	return n, err
}

func (c *renewingConn) Write(p []byte) (int, error) {
	return writeInPortions(c.Conn, p, func(time.Duration) { c.write.renew() })
}

// renewedDeadline is the deadline of one direction.
type renewedDeadline struct {
	apply func(time.Time) error

	mu      sync.Mutex
	renewed time.Time
	// timeout is not positive if there is no deadline, or one in the past, which cancels a call.
	timeout time.Duration
}

func (d *renewedDeadline) set(at time.Time) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.renewed = time.Now()
	d.timeout = at.Sub(d.renewed)
	return d.apply(at)
}

func (d *renewedDeadline) renew() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.timeout > 0 && time.Since(d.renewed) >= renewalInterval {
		d.renewed = time.Now()
		_ = d.apply(d.renewed.Add(d.timeout)) // the next call reports a closed connection
	}
}
