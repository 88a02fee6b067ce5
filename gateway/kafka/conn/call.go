package conn

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/budget"
)

// Call is one client request and its answer. It must be answered exactly once, by Reply, Drop or Hangup, which may be
// called from any goroutine or actor step: encoding and writing happen elsewhere. Further answers are ignored.
type Call struct {
	Version       int16
	raw           bool // neither the request nor its answer has a header
	correlationID int32
	// Request is the decoded request. Its byte slices alias the frame, and are valid until the call is answered.
	Request  kmsg.Request
	ClientID string
	// Listener is the name of the listener that the client connected to. Answers must contain the addresses that
	// nodes advertise for it.
	Listener string

	api       *API
	conn      *Connection
	amend     func(kmsg.Response)
	startTime time.Time
	frame     *Frame // nil if it was released before the answer
	// memory is the sum of reservedAhead and reservedByHandler (memory.go).
	memory                           budget.Reservation
	reservedAhead, reservedByHandler int
	// pause is for how long the client must pause after this call.
	pause time.Duration
	size  int32 // of the frame

	// Guarded by conn.mu.
	started   bool // the next request may be read
	answered  bool
	answer    Answer
	interrupt func()
	took      time.Duration // by its handlers, if there is an active Meter
}

// Answer is the answer to a call. It is encoded when it is its turn to be written.
type Answer interface {
	// Encode appends what follows the correlation id: the header's tagged fields, if its version has them, and the
	// body.
	Encode(o *Outgoing)
	// Done is called when the answer is written, or never will be.
	Done()
}

// Connection returns the connection that the request arrived on.
func (c *Call) Connection() *Connection { return c.conn }

// Frame returns the frame that holds the bytes of Request, for a caller that needs them for longer than the call
// (Frame.Retain).
func (c *Call) Frame() *Frame { return c.frame }

// Reply answers with a response, which must not be modified afterwards.
func (c *Call) Reply(r kmsg.Response) {
	if c.amend != nil {
		c.amend(r)
	}
	c.Finish(response{r})
}

// Amend has f complete the response before it is sent, after what was set before. It must be called before the answer.
func (c *Call) Amend(f func(kmsg.Response)) {
	previous := c.amend
	c.amend = func(r kmsg.Response) {
		if previous != nil {
			previous(r)
		}
		f(r)
	}
}

// Drop ends a call that gets no reply, such as a Produce with acks=0.
func (c *Call) Drop() { c.Finish(noReply{}) }

// Hangup closes the connection instead of sending a reply, once the earlier calls are answered. The reason is logged.
func (c *Call) Hangup(reason string) { c.Finish(closeConnection{reason}) }

// ReplyAndClose answers with a response, and closes the connection when it is written.
func (c *Call) ReplyAndClose(r kmsg.Response) { c.Finish(lastAnswer{response{r}}) }

// CloseAfterReply makes this the connection's last call, and logs the reason. It must be called before the answer, and not for a pipelined
// API. Requests that the client has sent meanwhile don't begin, so it can repeat them safely.
func (c *Call) CloseAfterReply(reason string) {
	c.conn.logClose(&frameError{reason})
	c.conn.closing.Store(true)
}

// Started allows the connection to handle its next request before this one is answered.
func (c *Call) Started() {
	c.conn.mu.Lock()
	c.started = true
	c.conn.mu.Unlock()
	c.conn.signal()
}

// Resume schedules f on the connection's goroutine. It does not run if the connection closes first. Only calls that
// have not called Started may use it, because afterwards the goroutine may be blocked reading the next request.
func (c *Call) Resume(f func()) { c.conn.resume(f) }

// Interrupt sets a function that ends the call early. It is resumed (see Resume) if the server stops before the call
// is answered, and called directly if the connection closes before that; Abandoned distinguishes the two cases. It
// may run for both.
func (c *Call) Interrupt(f func()) {
	c.conn.mu.Lock()
	defer c.conn.mu.Unlock()
	if c.conn.draining {
		c.conn.resumeLocked(f)
	}
	c.interrupt = f
}

// Abandoned reports whether the connection is closed, so that no client waits for the answer.
func (c *Call) Abandoned() bool {
	select {
	case <-c.conn.done:
		return true
	default:
		return false
	}
}

// Failed counts an error that is reported to a client. Code 0 is not counted.
func (c *Call) Failed(code int16) {
	if code != 0 {
		c.conn.server.metrics.forAPI(c.api).errors.Inc()
		c.Counters().Add(activity.Errors, 1)
	}
}

// Finish answers with an answer that encodes itself.
func (c *Call) Finish(a Answer) {
	c.measure(a)
	conn := c.conn
	conn.mu.Lock()
	if c.answered || conn.closed {
		already := c.answered
		c.answered = true
		conn.mu.Unlock()
		a.Done()
		if !already {
			c.releaseMemory()
		}
		return
	}
	c.answered, c.started, c.answer, c.interrupt = true, true, a, nil
	// The connection's goroutine writes the answers that are ready after a handler returns, and while it waits for a call.
	// Otherwise the caller that answers the oldest call starts the writing.
	write := !conn.handling && !conn.writing && conn.queue[0] == c
	if write && conn.awaiting && conn.spawn == nil {
		write = false
		conn.resumeLocked(func() {})
	}
	conn.writing = conn.writing || write
	conn.mu.Unlock()
	switch {
	case !write:
	case conn.spawn != nil:
		conn.spawn(conn.writeAnswers)
	default:
		go conn.writeAnswers()
	}
}
