package previous

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// Options configure a Client.
type Options struct {
	Node msg.NodeID
	// Dial connects to the node's own NATS server. Token authenticates the connection, which may use every subject.
	Dial  func() (net.Conn, error)
	Token string
	// At finds an actor on any node.
	At    msg.Locate
	Clock clock.Clock
	Log   zerolog.Logger
	// Random is the source for a unique inbox subject.
	Random io.Reader
}

// Client sends requests. It is safe for concurrent use.
type Client struct {
	o     Options
	conn  *wire.Conn
	inbox string // prefix of the subjects on which responses arrive

	lastCall atomic.Int64
	calls    sync.Map // number → *call
	closed   atomic.Bool
}

// Open connects to the node's NATS server.
func Open(o Options) (*Client, error) {
	var random [8]byte
	if _, err := io.ReadFull(o.Random, random[:]); err != nil {
		return nil, fmt.Errorf("creating an inbox for the responses of other nodes: %w", err)
	}
	c := &Client{o: o, inbox: fmt.Sprintf("%shttp-%d-%s.", protocol.RelayInbox, o.Node, hex.EncodeToString(random[:]))}
	var err error
	c.conn, err = wire.Open(wire.Options{Dial: o.Dial, Token: o.Token, Name: fmt.Sprintf("node-%d-previous", o.Node),
		Lost: c.connectionLost, Clock: o.Clock, Log: o.Log})
	if err != nil {
		return nil, fmt.Errorf("connecting for requests to nodes of the previous release: %w", err)
	}
	c.conn.Subscribe(c.inbox+">", "", c.receive)
	c.conn.Sync()
	return c, nil
}

var (
	errTimeout  = msg.Errorf(kerr.RequestTimedOut, "there was no response in time; whether the request took effect is unknown")
	errLost     = msg.Errorf(kerr.NetworkException, "the node lost its internal connection; whether the request took effect is unknown")
	errStopping = msg.Errorf(kerr.BrokerNotAvailable, "the node is stopping; whether the request took effect is unknown")
)

// Close ends all requests with an error.
func (c *Client) Close() {
	if !c.closed.Swap(true) {
		c.conn.Close()
		c.endAll(errStopping)
	}
}

// call is a request that waits for responses.
type call struct {
	mu sync.Mutex
	// receive handles a response, whose bytes are reused later, and reports whether it was the last one. index is the number
	// with which the reply subject ended. It is nil once the call has ended.
	receive func(index int, m *wire.Message) (last bool)
	timer   clock.Timer
	done    func(error)
}

// exchange calls send with the beginning of the request's reply subjects, each of which ends with a number. done is called once: after
// the last response, or with the error of a timeout, a lost connection, cancel or Close. receive is not called after that. Neither
// may block.
func (c *Client) exchange(timeout time.Duration, receive func(index int, m *wire.Message) bool, send func(reply string), done func(error),
) (cancel func()) {
	x, number := &call{receive: receive, done: done}, c.lastCall.Add(1)
	x.mu.Lock()
	c.calls.Store(number, x)
	x.timer = c.o.Clock.AfterFunc(timeout, func() { c.end(number, errTimeout) })
	x.mu.Unlock()
	if c.closed.Load() {
		c.end(number, errStopping)
	} else {
		send(c.inbox + strconv.FormatInt(number, 10) + ".")
	}
	return func() { c.end(number, errTimeout) }
}

// end ends a call, unless that has happened.
func (c *Client) end(number int64, err error) {
	found, waits := c.calls.LoadAndDelete(number)
	if !waits {
		return
	}
	x := found.(*call)
	x.mu.Lock()
	x.receive = nil
	x.timer.Stop()
	x.mu.Unlock()
	x.done(err)
}

func (c *Client) endAll(err error) {
	c.calls.Range(func(number, _ any) bool {
		c.end(number.(int64), err)
		return true
	})
}

// connectionLost ends all requests, as their responses may be lost.
func (c *Client) connectionLost() { c.endAll(errLost) }

// receive passes a response to the request that waits for it. It runs on the reading goroutine of the connection.
func (c *Client) receive(m *wire.Message) {
	text, end, _ := bytes.Cut(m.Subject[len(c.inbox):], []byte("."))
	number, _ := strconv.ParseInt(string(text), 10, 64)
	index, _ := strconv.Atoi(string(end))
	found, waits := c.calls.Load(number)
	if !waits {
		return
	}
	x := found.(*call)
	x.mu.Lock()
	last := x.receive != nil && x.receive(index, m)
	x.mu.Unlock()
	if last {
		c.end(number, nil)
	}
}

var errNoResponders = msg.Errorf(kerr.LeaderNotAvailable, "the partition has no leader at the moment; nothing was done, try again")

// failure returns the error in an answer, or nil if there is none.
func failure(m *wire.Message) error {
	if bytes.HasPrefix(m.Header, wire.NoResponders[:len(wire.NoResponders)-len("\r\n\r\n")]) {
		return errNoResponders
	}
	if name := field(m, protocol.ErrorName); name != "" {
		return protocol.ParseError(name, m.Payload)
	}
	return nil
}

// field returns the value of a header field, "" if there is none.
func field(m *wire.Message, name string) string {
	for f := range wire.Fields(m.Header) {
		if string(f.Name) == name {
			return string(f.Value)
		}
	}
	return ""
}
