package wire

import (
	"bytes"
	"encoding/binary"
)

// diversion is the receiver of some subjects in this process.
type diversion struct {
	prefix []byte
	handle func(*Message)
}

// Divert makes Publish pass the messages whose subject begins with prefix to handle, instead of to the server. That saves the server's
// work for a subject that has one subscriber, in this process. The messages stay in order, count in Pending, and are handled before a later
// Flush ends. handle runs on the writing goroutine. It may publish, but must neither block nor keep the message.
func (c *Conn) Divert(prefix string, handle func(*Message)) {
	c.diversion.Store(&diversion{[]byte(prefix), handle})
}

// divert queues a message for the diversion, and reports whether it belongs there.
func (c *Conn) divert(subject, reply, header, payload []byte) bool {
	if d := c.diversion.Load(); d == nil || !bytes.HasPrefix(subject, d.prefix) {
		return false
	}
	c.mu.Lock()
	first := len(c.diverted.pieces) == 0
	c.pending.Add(int64(c.diverted.add(func(out []byte) []byte {
		for _, part := range [...][]byte{subject, reply, header, payload} {
			out = append(binary.AppendUvarint(out, uint64(len(part))), part...)
		}
		return out
	})))
	c.mu.Unlock()
	if first {
		c.wakeWriter()
	}
	return true
}

// handleDiverted passes on the messages in a piece of that queue.
func (c *Conn) handleDiverted(piece []byte) {
	d, rest := c.diversion.Load(), piece
	next := func() (part []byte) {
		size, n := binary.Uvarint(rest)
		rest = rest[n:]
		if size > 0 {
			part, rest = rest[:size:size], rest[size:]
		}
		return part
	}
	var m Message
	for len(rest) > 0 {
		m = Message{Subject: next(), Reply: next(), Header: next(), Payload: next()}
		d.handle(&m)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending.Add(-int64(len(piece)))
	c.diverted.recycle(piece)
}
