package conn

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// HungUp reports whether either end has closed the connection. It asks the kernel, since nothing is read while a call is handled.
func (c *Connection) HungUp() (hungUp bool) {
	if c.isClosed() {
		return true
	}
	c.controlSocket(func(fd int) {
		events, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
		hungUp = events > 0
	})
	return hungUp
}

// controlSocket calls f with the socket's file descriptor, unless it has none or is closed.
func (c *Connection) controlSocket(f func(fd int)) {
	socket := c.socket
	for inner, wraps := socket.(wrapper); wraps; inner, wraps = socket.(wrapper) {
		socket = inner.NetConn()
	}
	file, ok := socket.(syscall.Conn)
	if !ok {
		return
	}
	raw, err := file.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) { f(int(fd)) }) // it fails only for a closed socket
}

// wrapper is a connection around another one, such as one with TLS.
type wrapper interface{ NetConn() net.Conn }
