package peerlink

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// maxDirectWrite is the largest payload, in bytes, that a sender writes itself. Up to this size a write takes less time
// than waking the writer's goroutine; a larger write would delay the sending actor.
const maxDirectWrite = 16 << 10

// nonblockingWriter writes to the connection's socket without blocking, if the connection supports it.
type nonblockingWriter struct {
	socket syscall.RawConn // nil if not supported
	write  func(fd uintptr) bool
	// The pieces and the result of one write.
	pieces [][]byte
	n      int
	err    error
}

func (o *nonblockingWriter) init(conn net.Conn) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	socket, err := tcp.SyscallConn()
	if err != nil {
		return // the connection is closed; the next write will report that
	}
	o.socket = socket
	o.write = func(fd uintptr) bool {
		o.n, o.err = unix.Writev(int(fd), o.pieces)
		return true // don't wait until the socket is writable
	}
}

// tryWrite writes the queued frames without blocking. It returns false if another goroutine is writing, or if the
// kernel did not take everything. The caller must then wake the writer's goroutine, which writes the remaining bytes or
// reports the error.
func (w *writer) tryWrite() bool {
	if w.direct.socket == nil || !w.writeMu.TryLock() {
		return false
	}
	defer w.writeMu.Unlock()
	if len(w.unwritten) > 0 {
		return false
	}
	w.gather()
	if len(w.unwritten) == 0 {
		return true // the previous writer has written the frame, too
	}
	w.direct.pieces, w.direct.n = w.unwritten, 0
	err := w.direct.socket.Write(w.direct.write)
	w.direct.pieces = nil
	if err != nil || w.direct.err != nil {
		return false
	}
	w.unwritten = skipBytes(w.unwritten, w.direct.n)
	if len(w.unwritten) > 0 {
		return false
	}
	w.finishBatch()
	return w.next == len(w.taken)
}

// skipBytes returns the pieces without their first n bytes. It modifies pieces.
func skipBytes(pieces [][]byte, n int) [][]byte {
	for len(pieces) > 0 && n >= len(pieces[0]) {
		n -= len(pieces[0])
		pieces = pieces[1:]
	}
	if len(pieces) > 0 {
		pieces[0] = pieces[0][n:]
	}
	return pieces
}
