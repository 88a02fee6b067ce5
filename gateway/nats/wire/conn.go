package wire

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
)

const (
	// redialDelay is the delay between attempts to replace a lost connection.
	redialDelay = 10 * time.Millisecond
	// connectTimeout limits how long the server may take to accept a connection.
	connectTimeout = 5 * time.Second
)

// Options of a connection.
type Options struct {
	// Dial connects to the node's own NATS server.
	Dial func() (net.Conn, error)
	// Name is shown by the server. Token authenticates the connection as one of the node itself.
	Name, Token string
	// Idle, if set, is called on the reading goroutine when all messages read so far have been handled. The bytes of
	// those messages are reused after it returns. While it blocks, nothing is read, which slows down publishers; after
	// a second or two the server drops the connection.
	Idle func()
	// Lost, if set, is called when a connection broke and everything in flight on it was lost. It is being replaced.
	Lost func()
	// Failed, if set, is called by PublishError.
	Failed func(subject []byte)
	// Small saves memory at some cost per message, for one of very many connections.
	Small bool
	Clock clock.Clock
	Log   zerolog.Logger
}

// Conn is a connection that is replaced when it breaks. It is safe for concurrent use.
type Conn struct {
	o       Options
	limited *loglimit.Limiter
	pending atomic.Int64
	done    sync.WaitGroup
	subs    sync.Map // sid → *Subscription
	// diversion is nil without Divert.
	diversion atomic.Pointer[diversion]

	mu     sync.Mutex
	closed bool
	ended  bool // reading has ended, so no PONG will come
	conn   net.Conn
	// out is the data to be written, and diverted has the messages for the diversion. wake signals the writer; it has a capacity of one.
	out, diverted queue
	wake          chan struct{}
	sids          int
	// pongs are callbacks for the expected PONGs, in order.
	pongs []func()
}

// Open connects to the server.
func Open(o Options) (*Conn, error) {
	c := &Conn{o: o, wake: make(chan struct{}, 1), out: queue{small: o.Small}}
	c.limited = loglimit.New(o.Log, o.Clock)
	conn, err := c.dial()
	if err != nil {
		return nil, fmt.Errorf("connecting to the node's NATS server: %w", err)
	}
	c.conn = conn
	c.done.Go(func() { c.read(conn) })
	c.done.Go(c.write)
	return c, nil
}

// connectOptions is the JSON of CONNECT.
type connectOptions struct {
	Verbose      bool   `json:"verbose"`
	Pedantic     bool   `json:"pedantic"`
	Lang         string `json:"lang"`
	Version      string `json:"version"`
	Protocol     int    `json:"protocol"`
	Echo         bool   `json:"echo"`
	Headers      bool   `json:"headers"`
	NoResponders bool   `json:"no_responders"`
	Name         string `json:"name"`
	Token        string `json:"auth_token"`
}

// dial connects to the server and sends CONNECT.
func (c *Conn) dial() (net.Conn, error) {
	conn, err := c.o.Dial()
	if err != nil {
		return nil, err
	}
	options, err := json.Marshal(connectOptions{Lang: "go", Version: "1", Protocol: 1, Headers: true, NoResponders: true, Name: c.o.Name,
		Token: c.o.Token})
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	late := c.o.Clock.AfterFunc(connectTimeout, func() { conn.Close() })
	defer late.Stop()
	// The server sends INFO before it reads anything, and a pipe has no buffer, so INFO must be read first.
	var info [4096]byte
	for n := 0; n == 0 || info[n-1] != '\n'; {
		m, err := conn.Read(info[n:])
		if n += m; err != nil || n == len(info) {
			return nil, errors.Join(errors.New("the server did not send INFO"), err, conn.Close())
		}
	}
	if _, err := fmt.Fprintf(conn, "CONNECT %s\r\n", options); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// Close closes the connection. No handler is called after it returns. It must not be called by a handler.
func (c *Conn) Close() {
	c.mu.Lock()
	c.closed = true
	conn := c.conn
	c.mu.Unlock()
	conn.Close()
	c.wakeWriter()
	c.done.Wait()
}

// drop discards the data to be written, and returns the callbacks for PONGs that will not come. The caller holds mu.
func (c *Conn) drop() (pongs []func()) {
	pongs, c.pongs = c.pongs, nil
	for _, p := range c.out.take() {
		c.recycle(p)
	}
	return pongs
}

func callAll(pongs []func()) {
	for _, f := range pongs {
		f()
	}
}

// reconnect replaces a broken connection, and restores the subscriptions. It returns nil if the Conn is closed.
func (c *Conn) reconnect(broken error) net.Conn {
	c.mu.Lock()
	closed := c.closed
	pongs := c.drop()
	c.mu.Unlock()
	callAll(pongs)
	if closed {
		return nil
	}
	c.limited.Warn("a connection to the node's NATS server broke; messages in flight on it are lost, "+
		"and requests are retried by their senders", "", c.o.Name).Err(broken).Str("connection", c.o.Name).Send()
	if c.o.Lost != nil {
		c.o.Lost()
	}
	for {
		conn, err := c.dial()
		c.mu.Lock()
		switch {
		case c.closed:
			c.mu.Unlock()
			if err == nil {
				conn.Close()
			}
			return nil
		case err == nil:
			pongs = c.drop()
			c.conn = conn
			c.resubscribe()
			c.mu.Unlock()
			callAll(pongs)
			c.wakeWriter()
			return conn
		}
		c.mu.Unlock()
		clock.Sleep(context.Background(), c.o.Clock, redialDelay)
	}
}
