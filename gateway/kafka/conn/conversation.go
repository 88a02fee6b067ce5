package conn

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/gateway/auth"
)

// Conversation is a client connection without a socket, for simulations. Requests are passed in as whole frames, and
// replies are passed out. Its other work is done in steps, which run where Schedule decides. It starts no goroutine
// and never blocks.
type Conversation struct {
	options ConversationOptions
	conn    *Connection
	// requests are the frames that are not decoded yet. nextCall is the decoded call that waits until earlier ones
	// are answered.
	requests [][]byte
	nextCall *Call
	// scheduled is set while a step is scheduled and has not begun.
	scheduled atomic.Bool
	// awaited is true if the conversation began before Shutdown, which then waits for its end.
	awaited bool
}

// ConversationOptions describe the client, and how the conversation interacts with its simulation.
type ConversationOptions struct {
	// Listener is the name of the listener that the client connects to, Client its address.
	Listener string
	Client   net.Addr
	// Schedule must run the step soon, and the steps one after the other. Send and Close must be called on the goroutine
	// that runs the steps. If other goroutines use the server, as for Shutdown, they may call Schedule, Reply and Closed.
	Schedule func(step func())
	// Reply receives the stream of replies in pieces, in order, and may keep the bytes. Closed is called once, after
	// the last piece.
	Reply  func(bytes []byte)
	Closed func()
}

// Converse begins a conversation. It counts as a connection, but is never refused because of the limits on their
// number, and a server without listeners does not close it when it is idle. Shutdown ends it like any other connection.
func (s *Server) Converse(o ConversationOptions) *Conversation {
	v := &Conversation{options: o}
	v.conn = newConnection(s, &conversationConn{v}, Listener{Name: o.Listener})
	v.conn.notify, v.conn.spawn = v.wake, o.Schedule
	s.mu.Lock()
	s.addConnectionLocked(v.conn)
	v.awaited = !s.draining
	if v.awaited {
		s.running.Add(1)
	}
	s.mu.Unlock()
	if !v.awaited {
		v.Close()
	}
	return v
}

// SetSession says that the client has authenticated elsewhere, as for Server.Attach.
func (v *Conversation) SetSession(client auth.Session) { v.conn.SetSession(client) }

// Send passes in a request: a frame without its length. The caller must not use the bytes afterwards.
func (v *Conversation) Send(request []byte) {
	v.requests = append(v.requests, request)
	v.wake()
}

// Close disconnects the client.
func (v *Conversation) Close() { v.conn.abandon() }

// wake schedules a step, unless one is scheduled already.
func (v *Conversation) wake() {
	if !v.scheduled.Swap(true) {
		v.options.Schedule(v.step)
	}
}

// step does as much as is possible without waiting for an actor. It corresponds to connection.serve.
func (v *Conversation) step() {
	v.scheduled.Store(false)
	c := v.conn
	defer c.recoverPanic(handlingRequest)
	for v.catchUp(c.current) {
		if v.nextCall == nil && c.isEnding() {
			if v.catchUp(nil) {
				c.abandon()
			}
			return
		}
		if !v.decodeNext() {
			return
		}
		call := v.nextCall
		if !v.catchUp(nil) && !call.api.Pipelined || c.isClosed() {
			return
		}
		v.nextCall = nil
		c.startCall(call)
	}
}

// catchUp is Connection.await without the wait: it returns false where that would block.
func (v *Conversation) catchUp(call *Call) bool {
	for !v.conn.isClosed() {
		steps, ready := v.conn.takeSteps(call)
		if len(steps) == 0 {
			return ready
		}
		for _, step := range steps {
			v.conn.run(step)
		}
	}
	return false
}

// decodeNext decodes the next frame into v.nextCall, unless that is set already. It reports whether v.nextCall is
// set.
func (v *Conversation) decodeNext() bool {
	if v.nextCall != nil || len(v.requests) == 0 {
		return v.nextCall != nil
	}
	if left := v.conn.pauseLeft(); left > 0 {
		v.conn.server.Clock.AfterFunc(left, v.wake)
		return false
	}
	f, err := v.conn.newFrame(v.requests[0])
	v.requests = v.requests[1:]
	if err == nil {
		if v.nextCall, err = v.conn.decodeCall(f); err != nil {
			f.Release()
		}
	}
	if err != nil {
		v.conn.logClose(err)
		v.conn.abandon()
	}
	return err == nil
}

// newFrame makes a frame of bytes that are in memory already. It reserves nothing, as a conversation can't wait.
func (c *Connection) newFrame(request []byte) (*Frame, error) {
	if len(request) < minHeader || len(request) > c.server.MaxRequestBytes {
		return nil, frameErrorf("a frame of %d bytes: want %d to %d (socket.request.max.bytes)", len(request), minHeader,
			c.server.MaxRequestBytes)
	}
	if err := c.server.checkSize(len(request), request); err != nil {
		return nil, err
	}
	c.recordActivity()
	f := &Frame{buf: &buffer{b: request, borrowed: true}}
	f.references.Store(1)
	return f, nil
}

// conversationConn is the net.Conn of a conversation's connection.
type conversationConn struct{ conversation *Conversation }

var _ net.Conn = (*conversationConn)(nil)

// Write implements net.Conn.
func (m *conversationConn) Write(p []byte) (int, error) {
	m.conversation.options.Reply(append([]byte(nil), p...))
	return len(p), nil
}

// Close implements net.Conn.
func (m *conversationConn) Close() error {
	m.conversation.options.Closed()
	if m.conversation.awaited {
		m.conversation.conn.server.running.Done()
	}
	return nil
}

// Read implements net.Conn. It always fails, because requests arrive through Send.
func (m *conversationConn) Read([]byte) (int, error) { return 0, net.ErrClosed }

// RemoteAddr implements net.Conn, as do the following methods.
func (m *conversationConn) RemoteAddr() net.Addr             { return m.conversation.options.Client }
func (m *conversationConn) LocalAddr() net.Addr              { return m.conversation.options.Client }
func (m *conversationConn) SetDeadline(time.Time) error      { return nil }
func (m *conversationConn) SetReadDeadline(time.Time) error  { return nil }
func (m *conversationConn) SetWriteDeadline(time.Time) error { return nil }
