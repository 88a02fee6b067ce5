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
	socket := c.socket
	for inner, wraps := socket.(wrapper); wraps; inner, wraps = socket.(wrapper) {
		socket = inner.NetConn()
	}
	file, ok := socket.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := file.SyscallConn()
	if err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { // it fails only for a closed socket, which the next call sees
		events, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
		hungUp = events > 0
	})
	return hungUp
}

// wrapper is a connection around another one, such as one with TLS.
type wrapper interface{ NetConn() net.Conn }
