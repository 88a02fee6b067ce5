//go:build e2e

package streams

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// wire is the network of an instance. It can fail at the request that commits a transaction. From then on it holds back what the instance
// sends, and loses what it should receive.
type wire struct {
	connect client.Dialer

	mu    sync.Mutex
	conns []*wiredConn
	// delivers says whether the request itself gets through.
	armed, delivers, failed bool
}

type wiredConn struct {
	net.Conn
	wire *wire
	held []byte
	// broken is set if the connection was open when the wire failed.
	broken bool
}

func (w *wire) failAtCommit(delivers bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.armed, w.delivers = true, delivers
}

func (w *wire) hasFailed() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.failed {
		return errors.New("the instance has not committed")
	}
	return nil
}

// deliverHeld lets what was held back arrive late.
func (w *wire) deliverHeld() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.conns {
		_, _ = c.Conn.Write(c.held) // some are closed
	}
}

// repair closes the connections, and allows new ones.
func (w *wire) repair() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.conns {
		_ = c.Conn.Close()
	}
	w.conns, w.failed = nil, false
}

func (w *wire) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if w.hasFailed() == nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: errors.New("the network is unreachable")}
	}
	conn, err := w.connect(ctx, network, address)
	if err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	c := &wiredConn{Conn: conn, wire: w, broken: w.failed}
	w.conns = append(w.conns, c)
	return c, nil
}

func endsTransaction(data []byte) bool {
	return bytes.Contains(data, []byte(protocol.AdminSubject(protocol.EndTransaction))) ||
		len(data) > 6 && data[0] == 0 && kmsg.Key(binary.BigEndian.Uint16(data[4:])) == kmsg.EndTxn
}

func (c *wiredConn) Write(data []byte) (int, error) {
	w := c.wire
	w.mu.Lock()
	passes := !c.broken
	if w.armed && endsTransaction(data) {
		w.armed, w.failed, passes = false, true, w.delivers
		for _, other := range w.conns {
			other.broken = true
		}
	}
	if !passes {
		c.held = append(c.held, data...)
	}
	w.mu.Unlock()
	if !passes {
		return len(data), nil
	}
	return c.Conn.Write(data)
}

func (c *wiredConn) isBroken() bool {
	c.wire.mu.Lock()
	defer c.wire.mu.Unlock()
	return c.broken
}

func (c *wiredConn) Read(into []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(into); !c.isBroken() {
			return n, err
		} else if err != nil {
			return 0, err
		}
	}
}

// Close does not reach the node while the connection is broken.
func (c *wiredConn) Close() error {
	if c.isBroken() {
		return c.SetReadDeadline(time.Now())
	}
	return c.Conn.Close()
}
