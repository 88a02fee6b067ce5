package tlswrite

import (
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
)

const (
	// recordBytes is the most plaintext in a TLS record.
	recordBytes = 16 << 10
	// writeBytes is how much a socket collects before it writes.
	writeBytes = 128 << 10
)

var (
	recordPool = sync.Pool{New: func() any { return new([recordBytes]byte) }}
	writePool  = sync.Pool{New: func() any { return new(make([]byte, 0, writeBytes+2*recordBytes)) }}
)

// socket lies below a TLS connection. It writes only within calls of that connection, which serializes them, and whose Close interrupts
// a blocked write only there.
type socket struct {
	net.Conn
	moreFollows atomic.Bool
	held        *[]byte
}

// Socket wraps a connection for tls.Server or tls.Client, so that Buffers needs fewer system calls.
func Socket(c net.Conn) net.Conn { return &socket{Conn: c} }

// NetConn returns the wrapped connection, as tls.Conn does.
func (s *socket) NetConn() net.Conn { return s.Conn }

// Write implements net.Conn.
func (s *socket) Write(p []byte) (int, error) {
	moreFollows := s.moreFollows.Load()
	if s.held == nil {
		if !moreFollows {
			return s.Conn.Write(p)
		}
		s.held = writePool.Get().(*[]byte)
	}
	*s.held = append(*s.held, p...)
	if moreFollows && len(*s.held) < writeBytes {
		return len(p), nil
	}
	_, err := s.Conn.Write(*s.held)
	*s.held = (*s.held)[:0]
	writePool.Put(s.held)
	s.held = nil
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

// Buffers writes pieces to c, which may be any connection. Calls must not overlap with other writes.
func Buffers(c net.Conn, pieces [][]byte) error {
	left := 0
	for _, p := range pieces {
		left += len(p)
	}
	buffer := recordPool.Get().(*[recordBytes]byte)
	defer recordPool.Put(buffer)
	joined := buffer[:0]
	for _, p := range pieces {
		for len(p) > 0 {
			size := min(left, recordBytes)
			record := p[:min(len(p), size-len(joined))]
			p = p[len(record):]
			if len(record) < size {
				joined = append(joined, record...)
				if len(joined) < size {
					continue
				}
				record, joined = joined, joined[:0]
			}
			left -= size
			if err := writeRecord(c, record, left > 0); err != nil {
				return err
			}
		}
	}
	return nil
}

func writeRecord(c net.Conn, record []byte, moreFollows bool) error {
	if secured, ok := c.(*tls.Conn); ok {
		if s, ok := secured.NetConn().(*socket); ok {
			s.moreFollows.Store(moreFollows)
		}
	}
	_, err := c.Write(record)
	return err
}
