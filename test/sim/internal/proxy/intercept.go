package proxy

import (
	"io"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Intercept wraps a client's connection, which needs no socket and no goroutine. decide may wait. It returns a response of its own, and the
// broker then never gets the request. Or it lets the broker's response be lost, together with the connection. decide sees only requests
// that the client writes with a single call.
func Intercept(conn net.Conn, decide func(kmsg.Request) (own kmsg.Response, lose bool)) net.Conn {
	return &intercepted{Conn: conn, decide: decide}
}

type intercepted struct {
	net.Conn
	decide func(kmsg.Request) (kmsg.Response, bool)
	// replacements has the frame that replaces a response, by correlation id. A nil frame closes the connection.
	replacements sync.Map
	unread       []byte
}

// Write implements net.Conn.
func (c *intercepted) Write(data []byte) (int, error) {
	call := decodeCall(data)
	if call == nil {
		return c.Conn.Write(data)
	}
	own, lose := c.decide(call.request)
	if lose {
		c.replacements.Store(call.correlation, []byte(nil))
	}
	if own == nil {
		return c.Conn.Write(data)
	}
	if !call.wantsResponse() {
		return len(data), nil
	}
	// A request without effect keeps the place of the response among the others.
	call.encode(own)
	c.replacements.Store(call.correlation, call.responseFrame)
	placeholder := kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), call.correlation)
	if _, err := c.Conn.Write(placeholder); err != nil {
		return 0, err
	}
	return len(data), nil
}

// Read implements net.Conn.
func (c *intercepted) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		frame, err := readFrame(c.Conn)
		if err != nil {
			return 0, err
		}
		header := kbin.Reader{Src: frame}
		if replacement, ok := c.replacements.LoadAndDelete(header.Int32()); ok {
			frame = replacement.([]byte)
		}
		if frame == nil {
			c.Close()
			return 0, io.EOF
		}
		c.unread = kbin.AppendBytes(nil, frame)
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}
