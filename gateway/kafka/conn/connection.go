package conn

import (
	"bufio"
	"errors"
	"io"
	"net"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/actors/network/unverified"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/budget"
)

// Connection is one client's connection. Its own goroutine reads requests and runs their handlers. A second goroutine
// exists only while there are answers from actors to write, so that an idle connection costs one small stack and its
// read buffer.
type Connection struct {
	number   uint64 // in the order in which the server has added them
	server   *Server
	socket   net.Conn
	listener Listener
	reader   *bufio.Reader
	// sender sends sections of files; nil if the socket does not support that.
	sender syscall.RawConn
	// release ends its count in Options.Descriptors. It is nil for a connection inside the process.
	release func()

	// done is closed when the connection closes.
	done chan struct{}
	// wake signals the connection's goroutine that a call has started, was answered and written, or has a function to
	// resume.
	wake chan struct{}
	// notify and spawn replace wake and the start of goroutines if a Conversation drives the connection
	// (conversation.go); else nil.
	notify func()
	spawn  func(func())

	state        any // the caller's (Options.NewState)
	client       atomic.Pointer[auth.Client]
	chains       atomic.Pointer[certificates.Chains]
	pausedUntil  atomic.Int64 // until when a throttled client is not read, in nanoseconds of the clock
	lastActivity atomic.Int64 // when a byte was last received or sent, in nanoseconds of the clock
	closing      atomic.Bool  // the current call is the last (Call.CloseAfterReply)
	readStall    stall
	writeStall   stall
	// bufferFill measures how long it takes to fill the current size of a frame's buffer.
	bufferFill stall
	// largeWrite measures how long it takes to send an answer that holds much memory.
	largeWrite stall
	// requests and expansion are those of Options, or nil for a connection that reserves nothing.
	requests, expansion *budget.Budget
	// hasShare is set once the connection counts for its principal (shares.go). Only the connection's goroutine uses it.
	hasShare bool
	// bufferLocked is set while the socket's receive buffer must not grow (meter.go). Only the connection's goroutine uses it.
	bufferLocked bool
	// usage counts for the client, which has named its library and version (activity.go).
	usage            activity.Connection
	library, version string

	// current is the call whose handler runs, or ran last. Only the goroutine of the connection changes it, and holds mu for that.
	current *Call
	// raw handles the next frame, which has no header, if it is not nil. Only the connection's goroutine uses it.
	raw *API

	// waiting is the connection's place among those that have not logged in, nil if its listener needs no login.
	// loginBegan is when it was accepted, in nanoseconds of the clock, and 0 once the client has logged in.
	waiting    *unverified.Connection
	loginBegan atomic.Int64

	mu sync.Mutex
	// stepBegan is when the handler that runs now began its step; zero if none runs, or nothing is metered.
	stepBegan time.Time
	// queue holds the calls whose answers are not yet written, in the order of their requests. Answers are sent from
	// its front.
	queue    []*Call
	resumes  []func()
	handling bool // the connection's goroutine runs a handler, and will write answers afterwards
	writing  bool // a goroutine is writing answers; at most one does
	// awaiting is set while the connection's goroutine waits for a call, and does not read.
	awaiting bool
	draining bool // no new requests are read
	closed   bool
	// unansweredAtClose are the calls that were unanswered when the connection closed.
	unansweredAtClose []*Call
}

// readBufferSize is what each connection needs to get a small request with one system call. The rest of a larger one is read
// directly into its frame.
const readBufferSize = 1 << 10

// Activities that can panic, as named in the log.
const (
	handlingRequest = "handling a request"
	writingAnswer   = "writing a response"
)

func newConnection(s *Server, socket net.Conn, listener Listener) *Connection {
	socket = listener.encrypt(socket)
	c := &Connection{
		server: s, socket: socket, listener: listener,
		reader: bufio.NewReaderSize(socket, readBufferSize),
		done:   make(chan struct{}), wake: make(chan struct{}, 1), sender: fileSender(socket),
	}
	if s.NewState != nil {
		c.state = s.NewState()
	}
	c.SetSession(auth.Session{Principal: auth.Anonymous})
	c.recordActivity()
	return c
}

// State returns what Options.NewState returned for this connection.
func (c *Connection) State() any { return c.state }

// Listener returns how the connection's listener serves clients.
func (c *Connection) Listener() Listener { return c.listener }

// RemoteAddr returns the client's address.
func (c *Connection) RemoteAddr() net.Addr { return c.socket.RemoteAddr() }

// serve handles requests until the client disconnects, sends an invalid request, or the server stops.
func (c *Connection) serve() {
	defer c.abandon()
	defer c.recoverPanic(handlingRequest)
	if err := c.shakeHands(); err != nil {
		c.logClose(err)
		return
	}
	for !c.isEnding() {
		f, err := c.readFrame()
		if err != nil {
			c.logClose(err)
			break
		}
		call, err := c.decodeCall(f)
		if err != nil {
			f.Release()
			c.logClose(err)
			break
		}
		if !c.handle(call) {
			return
		}
	}
	if c.await(nil) && c.isEnding() {
		c.linger()
	}
}

// isEnding reports whether the server reads no more requests, and closes the connection when all are answered.
func (c *Connection) isEnding() bool { return c.closing.Load() || c.Draining() }

// A drained connection waits for its client to read the answers and to disconnect. It waits while bytes still arrive,
// each within lingerReadTimeout of the previous ones, and for at most maxLinger.
const (
	lingerReadTimeout = 50 * time.Millisecond
	maxLinger         = time.Second
)

// linger closes the sending direction only, and discards what the client still sends. If both directions were closed,
// a client that is sending would get a connection reset, and lose the answers that it has not read yet.
func (c *Connection) linger() {
	halfCloser, ok := c.socket.(interface{ CloseWrite() error })
	if !ok || halfCloser.CloseWrite() != nil {
		return
	}
	for until := c.server.Clock.Now().Add(maxLinger); c.server.Clock.Now().Before(until); {
		_ = c.socket.SetReadDeadline(c.server.Clock.Now().Add(lingerReadTimeout))
		if _, err := c.reader.Peek(1); err != nil {
			return
		}
		_, _ = c.reader.Discard(c.reader.Buffered())
	}
}

// decodeCall decodes a frame into a call.
func (c *Connection) decodeCall(f *Frame) (*Call, error) {
	if c.raw != nil {
		return c.rawCall(f), nil
	}
	h, rest, err := parseHeader(f.buf.b, c.client.Load().ID)
	if err != nil {
		return nil, err
	}
	if c.server.Admit != nil {
		if err := c.server.Admit(c, h.key); err != nil {
			return nil, &frameError{err.Error()}
		}
	}
	call := &Call{
		Version: h.version, ClientID: h.clientID, Listener: c.listener.Name,
		conn: c, correlationID: h.correlationID, startTime: c.server.Clock.Now(), frame: f, size: int32(len(f.buf.b)),
	}
	if call.api = c.server.APIs.find(h.key, h.version); call.api == nil {
		return nil, frameErrorf("unsupported API %d, version %d, from client %q", h.key, h.version, h.clientID)
	}
	if err := c.claimShare(); err != nil {
		return nil, err
	}
	call.memory = c.expansion.For(c.client.Load().Principal)
	if err := call.decode(rest); err != nil {
		call.memory.Release()
		return nil, err
	}
	c.server.metrics.forAPI(call.api).in.Add(float64(len(f.buf.b)))
	c.countRequest(call)
	return call, nil
}

// decode reserves the memory for the request, and decodes it.
func (c *Call) decode(body []byte) (err error) {
	if c.api.Measure != nil {
		memory, err := c.api.Measure(c.Version, body)
		if err != nil {
			return &frameError{err.Error()}
		}
		if !c.reserveAhead(memory) {
			return io.EOF
		}
	}
	if c.Request, err = c.api.Decode(c.Version, body); err != nil {
		return &frameError{err.Error()}
	}
	return nil
}

// rawCall makes a call of a frame without a header.
func (c *Connection) rawCall(f *Frame) *Call {
	call := &Call{Listener: c.listener.Name, api: c.raw, raw: true, conn: c, startTime: c.server.Clock.Now(), frame: f}
	c.raw = nil
	return call
}

// handle runs a call's handler, and returns when the next request may be read. It returns false if the connection is
// closed.
func (c *Connection) handle(call *Call) bool {
	if !call.api.Pipelined && !c.await(nil) {
		call.releaseMemory()
		return false
	}
	if call.api.AnswerSize != nil && !call.reserveAhead(call.api.AnswerSize(call.Request)) {
		call.releaseMemory()
		return false
	}
	c.startCall(call)
	return c.await(call)
}

// startCall queues a call and runs its handler.
func (c *Connection) startCall(call *Call) {
	c.mu.Lock()
	if c.queue = append(c.queue, call); c.closed {
		c.unansweredAtClose = append(c.unansweredAtClose, call)
	}
	c.current = call
	c.mu.Unlock()
	c.run(func() { call.api.Serve(call) })
}

// run runs one step of a handler, then writes the answers that have become ready meanwhile, from this handler or
// others.
func (c *Connection) run(step func()) {
	c.beginStep()
	step()
	c.endStep()
}

func (c *Connection) beginStep() {
	c.mu.Lock()
	c.handling = true
	if c.server.metered() {
		c.stepBegan = c.server.Clock.Now()
	}
	c.mu.Unlock()
}

func (c *Connection) endStep() {
	c.mu.Lock()
	c.handling = false
	if !c.stepBegan.IsZero() {
		c.current.took += c.server.Clock.Now().Sub(c.stepBegan)
		c.stepBegan = time.Time{}
	}
	write := !c.writing
	c.writing = true
	c.mu.Unlock()
	if write {
		c.writeAnswers()
	}
}

// await runs resumed functions until call has started or, if call is nil, until every call is answered and written.
// It returns false if the connection is closed.
func (c *Connection) await(call *Call) bool {
	for {
		steps, ready := c.takeSteps(call)
		for _, step := range steps {
			c.run(step)
		}
		if len(steps) > 0 {
			continue
		}
		if ready {
			return true
		}
		select {
		case <-c.wake:
		case <-c.done:
			return false
		}
	}
}

// takeSteps takes the resumed functions, and reports whether call has started or, if call is nil, whether every call
// is answered and written.
func (c *Connection) takeSteps(call *Call) (steps []func(), ready bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	steps, c.resumes = c.resumes, nil
	if ready = len(c.queue) == 0; call != nil {
		ready = call.started
	}
	c.awaiting = len(steps) == 0 && !ready
	return steps, ready
}

func (c *Connection) signal() {
	if c.notify != nil {
		c.notify()
		return
	}
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *Connection) resume(f func()) {
	c.mu.Lock()
	c.resumeLocked(f)
	c.mu.Unlock()
}

func (c *Connection) resumeLocked(f func()) {
	if !c.closed {
		c.resumes = append(c.resumes, f)
		c.signal()
	}
}

// drain stops reading requests and interrupts the calls that wait. The connection closes when all calls are answered.
func (c *Connection) drain() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.draining = true
	for _, call := range c.queue {
		if call.interrupt != nil {
			c.resumeLocked(call.interrupt)
		}
	}
	c.signal() // ends the pause of a throttled client
	// This ends a read that waits for the next request, and makes any later read fail.
	_ = c.socket.SetReadDeadline(time.Unix(1, 0))
}

// Close closes the connection, and logs the reason.
func (c *Connection) Close(reason string) {
	c.logClose(&frameError{reason})
	c.close()
}

// Silence returns for how long the connection has had no request, and whether it is open.
func (c *Connection) Silence() (d time.Duration, open bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.queue) == 0 {
		d = time.Duration(c.server.Clock.Now().UnixNano() - c.lastActivity.Load())
	}
	return d, !c.closed
}

func (c *Connection) isClosed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closed
}

// Draining reports whether the node is ending the connection because it stops.
func (c *Connection) Draining() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.draining
}

// close closes the connection; further calls do nothing. It releases the calls that are answered and not yet written.
// The unanswered ones are released when they are answered, which abandon causes for those that can be interrupted.
func (c *Connection) close() {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return
	}
	c.closed = true
	c.resumes = nil
	for _, call := range c.queue {
		if !call.answered {
			c.unansweredAtClose = append(c.unansweredAtClose, call)
		}
	}
	if !c.writing {
		c.discardAnswered()
	}
	c.mu.Unlock()
	close(c.done)
	c.usage.Close()
	c.Verified() // it is not waiting for a login any more
	_ = c.socket.Close()
	if c.server.removeConnection(c); c.server.Closed != nil {
		c.server.Closed(c)
	}
}

// abandon closes the connection when its goroutine ends, and interrupts the unanswered calls, whose Abandoned is true
// by then.
func (c *Connection) abandon() {
	c.close()
	c.mu.Lock()
	var interrupts []func()
	for _, call := range c.unansweredAtClose {
		if !call.answered && call.interrupt != nil {
			interrupts = append(interrupts, call.interrupt)
		}
	}
	c.unansweredAtClose = nil
	c.mu.Unlock()
	for _, f := range interrupts {
		f()
	}
}

// recoverPanic recovers from a panic in a handler or an encoder, logs it, and closes only the connection concerned.
func (c *Connection) recoverPanic(activity string) {
	if p := recover(); p != nil {
		c.server.Log.Error().Interface("panic", p).Bytes("stack", debug.Stack()).Stringer("client", c.socket.RemoteAddr()).
			Msg(activity + " panicked: the connection is closed")
		if activity == writingAnswer { // after a handler's panic, another goroutine may still be writing
			c.mu.Lock()
			c.stopWriting()
			c.mu.Unlock()
		}
		c.close()
		if c.current != nil && activity == handlingRequest {
			c.current.Drop()
		}
	}
}

// logClose logs why a connection ends, unless the client disconnected normally or the server closed it.
func (c *Connection) logClose(err error) {
	if err == io.EOF || errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded) {
		return
	}
	const text = "a connection is closed"
	event := c.server.Log.Debug().Str(zerolog.MessageFieldName, text)
	if _, isFrameError := err.(*frameError); isFrameError {
		event = c.server.limited.Warn(text, remoteIP(c.socket).String(), err.Error())
	}
	event.Err(err).Stringer("client", c.socket.RemoteAddr()).Str("listener", c.listener.Name).Send()
}

func (c *Connection) recordActivity() { c.lastActivity.Store(c.server.Clock.Now().UnixNano()) }

// stall measures an unfinished read or write: since is when it began, in nanoseconds of the clock, and 0 if there is
// none.
type stall struct{ since atomic.Int64 }

func (s *stall) begin(k clock.Clock) { s.since.Store(k.Now().UnixNano()) }
func (s *stall) end()                { s.since.Store(0) }

// exceeds reports whether the read or write has been unfinished for more than limit.
func (s *stall) exceeds(now time.Time, limit time.Duration) bool {
	since := s.since.Load()
	return since != 0 && now.UnixNano()-since > int64(limit)
}
