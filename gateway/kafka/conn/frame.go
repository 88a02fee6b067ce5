package conn

import (
	"encoding/binary"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/troupe/troupe/actors/reuse"
	"github.com/troupe/troupe/gateway/budget"
)

// A frame, request or reply:
//
//	0  4  length    of everything after this field, big-endian, signed
//	4     header    header.go for requests, reply.go for replies
//	      body      as defined by the API and its version

// maxInitialBuffer bounds the buffer that a frame gets before any of its bytes have arrived. The buffer then grows
// as they arrive, so that a client can't make the server allocate much memory by sending just a length.
const maxInitialBuffer = 1 << 20

// Frame is one request as received, without its length field. It is reference-counted: the call holds it until its
// reply is written, and each append for as long as the partition may read the batches. After that its memory and its
// share of the budget are returned.
type Frame struct {
	// Skipped is the size of the SaslAuthenticate request that this empty one replaces, or 0 (skipOversizedLogin).
	Skipped int

	buf        *buffer
	memory     budget.Reservation
	references atomic.Int32
}

// Bytes returns the frame.
func (f *Frame) Bytes() []byte { return f.buf.b }

func (f *Frame) Retain() { f.references.Add(1) }

func (f *Frame) Release() {
	if f.references.Add(-1) == 0 {
		f.buf.release()
		f.memory.Release()
	}
}

// frameError reports bytes that are not Kafka's protocol, or a truncated stream. The connection can't continue.
type frameError struct{ reason string }

func (e *frameError) Error() string { return e.reason }

func frameErrorf(format string, args ...any) error { return &frameError{fmt.Sprintf(format, args...)} }

// readFrame reads the next frame. io.EOF means that the stream ended between two frames, or that the connection was
// closed.
func (c *Connection) readFrame() (*Frame, error) {
	size, err := c.readLength()
	if err != nil {
		return c.skipOversizedLogin(size, err)
	}
	if err := c.awaitPause(); err != nil {
		return nil, err
	}
	if !c.isVerified() || c.raw != nil {
		return c.readLoginFrame(size)
	}
	// The limit depends on the API. A frame of which only the length has arrived holds no budget.
	head, err := c.reader.Peek(minHeader)
	if err != nil {
		return nil, truncationError(err, len(head), size)
	}
	if err := c.server.checkSize(size, head); err != nil {
		return nil, err
	}
	c.fitReceiveBuffer(head)
	// The frame is charged as its bytes arrive: one that was only announced holds at most maxInitialBuffer.
	f := &Frame{memory: c.requests.For(c.client.Load().Principal)}
	if !f.memory.Grow(c.done, min(max(size, reuse.MinSize), maxInitialBuffer)) {
		return nil, io.EOF
	}
	f.buf = getBuffer(min(size, maxInitialBuffer))
	f.references.Store(1)
	if err := c.readBody(f, size); err != nil {
		f.Release()
		return nil, err
	}
	return f, nil
}

// readLoginFrame reads a frame of a login. It holds nothing of the budgets, as these frames are small and few.
func (c *Connection) readLoginFrame(size int) (*Frame, error) {
	f := &Frame{buf: getBuffer(min(size, initialLoginBuffer))}
	f.references.Store(1)
	if err := c.readBody(f, size); err != nil {
		f.Release()
		return nil, err
	}
	return f, nil
}

func (c *Connection) readLength() (int, error) {
	var head [4]byte
	if n, err := io.ReadFull(c.reader, head[:]); err != nil {
		if err == io.ErrUnexpectedEOF {
			err = frameErrorf("the stream ended after %d bytes of a frame's length", n)
		}
		return 0, err
	}
	c.recordActivity()
	size, least := int(int32(binary.BigEndian.Uint32(head[:]))), minHeader
	if c.raw != nil {
		least = 0
	}
	if limit, config := c.maxFrameSize(); size < least || size > limit {
		return size, frameErrorf("a frame of %d bytes: want %d to %d (%s); is this a Kafka client, and %s?", size, least, limit, config,
			c.listener.expectation())
	}
	return size, nil
}

// checkSize fails if a frame is too large for the API that its first bytes name.
func (s *Server) checkSize(size int, head []byte) error {
	key, version := int16(binary.BigEndian.Uint16(head)), int16(binary.BigEndian.Uint16(head[2:]))
	limit := maxInitialBuffer // for an API that is not supported, which decodeCall reports with the client's id
	if a := s.APIs.find(key, version); a != nil {
		limit = a.MaxBytes
	}
	if size > limit {
		return frameErrorf("a request of %d bytes to API %d, version %d: at most %d make sense without record batches",
			size, key, version, limit)
	}
	return nil
}

// readBody reads size bytes into the frame's buffer, which it enlarges as they arrive.
func (c *Connection) readBody(f *Frame, size int) error {
	defer c.readStall.end()
	defer c.bufferFill.end()
	c.bufferFill.begin(c.server.Clock)
	for filled, goal := 0, len(f.buf.b); ; {
		c.readStall.begin(c.server.Clock)
		n, err := c.reader.Read(f.buf.b[filled:goal])
		if filled += n; filled == size {
			return nil
		}
		if err != nil {
			return truncationError(err, filled, size)
		}
		if filled == goal {
			goal = min(size, 2*filled)
			c.readStall.end()
			c.bufferFill.end()
			if goal > len(f.buf.b) && !c.enlarge(f, goal, size) {
				return io.EOF
			}
			c.bufferFill.begin(c.server.Clock)
		}
	}
}

// enlarge gives a frame a buffer of at least n bytes, unless the connection is closed first. If the budget has room, a frame of a size
// that is reused gets all its memory, which saves the copies of further doublings.
func (c *Connection) enlarge(f *Frame, n, size int) bool {
	filled := len(f.buf.b)
	isWhole := filled >= maxInitialBuffer && size <= reuse.MaxSize && f.memory.TryGrow(size-filled)
	if isWhole {
		n = size
	} else if !f.memory.Grow(c.done, n-filled) {
		return false
	}
	larger := getBuffer(n)
	copy(larger.b, f.buf.b)
	f.buf.release()
	f.buf = larger
	return true
}

func truncationError(err error, n, size int) error {
	if err == io.EOF {
		return frameErrorf("the stream ended after %d of a frame's %d bytes", n, size)
	}
	return err
}
