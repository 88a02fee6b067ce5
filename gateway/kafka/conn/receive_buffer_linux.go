package conn

import "golang.org/x/sys/unix"

// smallReceiveBuffer is Kafka's default of socket.receive.buffer.bytes. The kernel doubles what it is given.
const smallReceiveBuffer = 100 << 10

// lockReceiveBuffer stops or resumes the autotuning of the receive buffer. It does not shrink the buffer, because the kernel would drop
// packets for which it has already offered a window. Errors are ignored, since the connection works with any buffer. Before Linux 5.14,
// which added SO_BUF_LOCK, a large buffer is not locked, and a small one is only doubled when it is unlocked.
func (c *Connection) lockReceiveBuffer(locked bool) {
	least, locks := smallReceiveBuffer, unix.SOCK_RCVBUF_LOCK
	if !locked {
		// Autotuning resumes only when a round trip carries more than any before it, which takes a larger buffer and window.
		least, locks = 2*smallReceiveBuffer, 0
	}
	c.controlSocket(func(fd int) {
		size, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF)
		if err == nil && size < 2*least {
			_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, least)
			_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_WINDOW_CLAMP, 2*least)
		}
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_BUF_LOCK, locks)
	})
}
