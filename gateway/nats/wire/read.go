package wire

import (
	"fmt"
	"net"
)

// initialBufferSize is the initial size of the read buffer, which grows to fit the largest message.
const initialBufferSize = 256 << 10

// A connection with Options.Small begins with smallBuffer bytes. Its buffer doubles when a read fills it, and it returns to
// smallBuffer when that would have been enough for smallReads reads in a row.
const (
	smallBuffer = 2 << 10
	smallReads  = 100
)

// read handles incoming messages, across reconnects, until the Conn is closed.
func (c *Conn) read(conn net.Conn) {
	buf := make([]byte, initialBufferSize)
	if c.o.Small {
		buf = make([]byte, smallBuffer)
	}
	for conn != nil {
		conn = c.reconnect(c.readOne(conn, &buf))
	}
	c.mu.Lock()
	c.ended = true
	pongs := c.drop()
	c.mu.Unlock()
	callAll(pongs)
}

// readOne handles incoming messages on one connection until it breaks.
func (c *Conn) readOne(conn net.Conn, buf *[]byte) error {
	have, small := 0, 0
	for {
		if have == len(*buf) {
			*buf = append(*buf, make([]byte, len(*buf))...)
		}
		n, err := conn.Read((*buf)[have:])
		have += n
		used, bad := c.dispatch((*buf)[:have])
		if bad != nil {
			conn.Close()
			return bad
		}
		if used > 0 {
			have = copy(*buf, (*buf)[used:have])
		}
		if c.o.Small {
			small = resize(buf, have, n, small)
		}
		if err != nil {
			conn.Close()
			return err
		}
	}
}

// resize adapts the buffer of a connection with Options.Small after a read of n bytes, of which have remain. small is the number
// of small reads in a row.
func resize(buf *[]byte, have, n, small int) int {
	switch {
	case n > len(*buf)/2 && len(*buf) < initialBufferSize:
		larger := make([]byte, 2*len(*buf))
		copy(larger, (*buf)[:have])
		*buf = larger
		return 0
	case n > smallBuffer/2 || have > 0 || small < smallReads:
		if n > smallBuffer/2 {
			return 0
		}
		return small + 1
	case len(*buf) > smallBuffer:
		*buf = make([]byte, smallBuffer)
	}
	return small
}

// dispatch handles the complete messages in p, and returns the number of bytes consumed.
func (c *Conn) dispatch(p []byte) (used int, err error) {
	var m Message
	for used < len(p) {
		what, text, n, bad := parse(p[used:], &m)
		if bad != nil {
			err = fmt.Errorf("the server sent something that is not the NATS protocol: %w", bad)
			break // handlers may keep the bytes of earlier messages until Idle
		}
		if n == 0 {
			break
		}
		used += n
		switch what {
		case opMessage:
			if s, ok := c.subs.Load(m.sid); ok {
				s.(*Subscription).handle(&m)
			}
		case opPing:
			c.Send(func(out []byte) []byte { return append(out, "PONG\r\n"...) })
		case opPong:
			c.pong()
		case opErr:
			c.limited.Warn("the node's NATS server reported an error", "", string(text)).
				Str("connection", c.o.Name).Bytes("error", text).Send()
		}
	}
	if used > 0 && c.o.Idle != nil {
		c.o.Idle()
	}
	return used, err
}

// pong runs the callback of the oldest expected PONG.
func (c *Conn) pong() {
	c.mu.Lock()
	var f func()
	if len(c.pongs) > 0 {
		f, c.pongs = c.pongs[0], c.pongs[1:]
	}
	c.mu.Unlock()
	if f != nil {
		f()
	}
}
