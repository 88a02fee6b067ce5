package conn

import (
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/tlswrite"
	"github.com/troupe/troupe/gateway/broker/activity"
)

// A reply's header, versions 0 and 1:
//
//	0  4  correlation id   the request's
//	4     tagged fields    header version 1 only, which flexible reply versions use. ApiVersions is the exception: a
//	                       client that sends it may not know yet which versions the server supports

const (
	// maxRepliesPerWrite is the maximum number of replies in one write.
	maxRepliesPerWrite = 64
	// maxPortionSize is the maximum number of bytes in one write. A client that does not accept that much within
	// Options.StallTimeout is disconnected.
	maxPortionSize = 1 << 20
)

// Outgoing collects replies for one write: the encoded text of all replies in one buffer, and between its bytes
// pieces of the log, which are sent from where they are, in memory or in a file.
type Outgoing struct {
	// Text is what is encoded so far. Answers append to it.
	Text     []byte
	buffer   *buffer    // the memory of Text
	log      []logPiece // ordered by position
	logBytes int
	pieces   []piece
	portion  net.Buffers
	calls    []*Call
}

// piece is either bytes in memory or, if those are nil, a section of a file.
type piece struct {
	bytes   []byte
	section msg.Section
}

// logPiece is a piece of the log that follows the first at bytes of the text.
type logPiece struct {
	at int
	piece
}

var outgoingPool = sync.Pool{New: func() any { return new(Outgoing) }}

func newOutgoing() *Outgoing {
	o := outgoingPool.Get().(*Outgoing)
	o.buffer = getBuffer(4 << 10)
	o.Text = o.buffer.b[:0]
	return o
}

// appendReply encodes a call's answer, preceded by its length and header.
func (o *Outgoing) appendReply(c *Call) {
	at, before := len(o.Text), o.logBytes
	o.Text = append(o.Text, 0, 0, 0, 0)
	if !c.raw {
		o.Text = binary.BigEndian.AppendUint32(o.Text, uint32(c.correlationID))
	}
	c.setThrottleTime()
	c.answer.Encode(o)
	size := len(o.Text) - at - 4 + o.logBytes - before
	binary.BigEndian.PutUint32(o.Text[at:], uint32(size))
	c.conn.server.metrics.forAPI(c.api).out.Add(float64(size))
	c.Counters().Add(activity.BytesOut, size)
}

// AppendRecords adds records read from the log after the text encoded so far. They must stay valid until the answer's
// Done is called.
func (o *Outgoing) AppendRecords(read *msg.ReadResult) {
	for _, s := range read.Sections {
		o.log = append(o.log, logPiece{len(o.Text), piece{section: s}})
	}
	for _, b := range read.Chunks {
		o.log = append(o.log, logPiece{len(o.Text), piece{bytes: b}})
	}
	o.logBytes += read.Bytes
}

// mergePieces merges text and log into the pieces of one write, in order.
func (o *Outgoing) mergePieces() []piece {
	o.pieces = o.pieces[:0]
	from := 0
	for _, p := range o.log {
		if p.at > from {
			o.pieces = append(o.pieces, piece{bytes: o.Text[from:p.at]})
			from = p.at
		}
		o.pieces = append(o.pieces, p.piece)
	}
	if from < len(o.Text) {
		o.pieces = append(o.pieces, piece{bytes: o.Text[from:]})
	}
	return o.pieces
}

func (o *Outgoing) release() {
	o.buffer.b = o.Text
	o.buffer.release()
	clear(o.log)
	clear(o.pieces[:cap(o.pieces)])
	clear(o.portion[:cap(o.portion)])
	clear(o.calls[:cap(o.calls)])
	*o = Outgoing{log: o.log[:0], pieces: o.pieces[:0], portion: o.portion[:0], calls: o.calls[:0]}
	outgoingPool.Put(o)
}

// writeAnswers writes the answered calls at the front of the queue until there are none. The caller must have set
// c.writing.
func (c *Connection) writeAnswers() {
	defer c.recoverPanic(writingAnswer)
	for c.writeBatch() {
	}
}

func (c *Connection) writeBatch() bool {
	o := newOutgoing()
	defer o.release()
	if !c.collectAnswered(o) {
		return false
	}
	end := o.encode()
	err := c.send(o)
	c.removeWritten(o.calls)
	if err == nil {
		err = end
	}
	if err != nil {
		c.logClose(err)
		c.close()
	}
	return true
}

// encode encodes the answers of o.calls, up to one that closes the connection: its reason is returned as the error.
func (o *Outgoing) encode() error {
	for _, call := range o.calls {
		switch a := call.answer.(type) {
		case noReply:
		case closeConnection:
			return &frameError{a.reason}
		case lastAnswer:
			o.appendReply(call)
			return io.EOF
		default:
			if err := o.reserveEncoded(call); err != nil {
				return err
			}
			o.appendReply(call)
		}
	}
	return nil
}

// collectAnswered copies the calls that can be written now to o.calls, and leaves them in the queue. If there are
// none, it clears c.writing and returns false.
func (c *Connection) collectAnswered(o *Outgoing) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		for _, call := range c.queue {
			if !call.answered || len(o.calls) == maxRepliesPerWrite {
				break
			}
			o.calls = append(o.calls, call)
		}
	}
	if len(o.calls) == 0 {
		c.stopWriting()
		return false
	}
	return true
}

// stopWriting clears c.writing, and releases what close has left to the writer. The caller holds mu.
func (c *Connection) stopWriting() {
	c.writing = false
	if c.closed {
		c.discardAnswered()
	}
}

// discardAnswered releases the answered calls of a closed connection. Unanswered calls are released when they are
// answered. Calls that were answered after the close are released already, and have no answer set.
func (c *Connection) discardAnswered() {
	for _, call := range c.queue {
		if call.answer != nil {
			call.answer.Done()
			call.releaseMemory()
		}
	}
	c.queue = nil
}

// removeWritten removes calls from the queue and releases them, whether or not their answers reached the client.
func (c *Connection) removeWritten(calls []*Call) {
	now := c.server.Clock.Now()
	for _, call := range calls {
		call.answer.Done()
		call.releaseMemory()
		m := c.server.metrics.forAPI(call.api)
		m.requests.Inc()
		m.seconds.Observe(now.Sub(call.startTime).Seconds())
	}
	c.mu.Lock()
	n := copy(c.queue, c.queue[len(calls):])
	clear(c.queue[n:])
	c.queue = c.queue[:n]
	c.mu.Unlock()
	c.signal()
}

// send writes all text and log in portions, which distinguishes a slow client from one that has stopped reading.
func (c *Connection) send(o *Outgoing) (err error) {
	pieces := o.mergePieces()
	defer c.writeStall.end()
	if slices.ContainsFunc(o.calls, (*Call).holdsMuchMemory) {
		c.largeWrite.begin(c.server.Clock)
		defer c.largeWrite.end()
	}
	for len(pieces) > 0 && err == nil {
		c.writeStall.begin(c.server.Clock)
		if s := &pieces[0].section; s.Size == 0 {
			pieces, err = c.sendBytes(o, pieces)
		} else if err = c.sendSection(s); s.Size == 0 {
			pieces = pieces[1:]
		}
		c.recordActivity()
	}
	return err
}

// sendBytes writes one portion of the leading pieces that are in memory, and returns the remaining pieces.
func (c *Connection) sendBytes(o *Outgoing, pieces []piece) ([]piece, error) {
	o.portion = o.portion[:0]
	for remaining := maxPortionSize; remaining > 0 && len(pieces) > 0 && pieces[0].section.Size == 0; {
		p := pieces[0].bytes
		if len(p) > remaining {
			pieces[0].bytes = p[remaining:]
			p = p[:remaining]
		} else {
			pieces = pieces[1:]
		}
		o.portion = append(o.portion, p)
		remaining -= len(p)
	}
	if c.listener.TLS != nil {
		return pieces, tlswrite.Buffers(c.socket, o.portion)
	}
	if len(o.portion) == 1 { // most answers are one piece, for which writev costs more than write
		_, err := c.socket.Write(o.portion[0])
		return pieces, err
	}
	portion := o.portion
	_, err := portion.WriteTo(c.socket)
	return pieces, err
}

// response is an answer that kmsg encodes.
type response struct{ kmsg.Response }

func (r response) Encode(o *Outgoing) {
	if r.IsFlexible() && r.Key() != int16(kmsg.ApiVersions) {
		o.Text = append(o.Text, 0)
	}
	o.Text = r.AppendTo(o.Text)
}

func (response) Done() {}

// lastAnswer is an answer after which the connection closes.
type lastAnswer struct{ Answer }

// noReply ends a request that gets no reply.
type noReply struct{}

func (noReply) Encode(*Outgoing) {}
func (noReply) Done()            {}

// closeConnection closes the connection instead of a reply.
type closeConnection struct{ reason string }

func (closeConnection) Encode(*Outgoing) {}
func (closeConnection) Done()            {}
