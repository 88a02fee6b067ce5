package peerlink

import (
	"fmt"
	"net"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// sign makes the kernel sign all segments that the connection sends from now on, and drop received segments without a
// valid signature.
func sign(c net.Conn, key string) error {
	t, ok := c.(syscall.Conn)
	if !ok {
		return fmt.Errorf("signing a connection: a %T has no socket", c)
	}
	raw, err := t.SyscallConn()
	if err != nil {
		return fmt.Errorf("signing a connection: %w", err)
	}
	err = raw.Control(func(fd uintptr) {
		var to unix.Sockaddr
		if to, err = unix.Getpeername(int(fd)); err == nil {
			err = signTo(int(fd), to, key)
		}
	})
	if err != nil {
		return fmt.Errorf("signing a connection: %w", err)
	}
	return nil
}

// signTo sets a socket's key for a peer address. The address must be of the socket's own family: the address of an IPv4
// peer of an IPv6 socket is a mapped one.
func signTo(fd int, to unix.Sockaddr, key string) error {
	var s unix.TCPMD5Sig
	if key == "" || len(key) > len(s.Key) {
		return fmt.Errorf("a key of %d bytes is none, 1 to %d are allowed", len(key), len(s.Key))
	}
	switch to := to.(type) {
	case *unix.SockaddrInet4:
		s.Addr.Family = unix.AF_INET
		copy(s.Addr.Data[2:], to.Addr[:]) // after the port, which is ignored
	case *unix.SockaddrInet6:
		s.Addr.Family = unix.AF_INET6
		copy(s.Addr.Data[6:], to.Addr[:]) // after the port and the flow label
	default:
		return fmt.Errorf("a %T is no address of TCP", to)
	}
	s.Keylen = uint16(copy(s.Key[:], key))
	return unix.SetsockoptTCPMD5Sig(fd, unix.IPPROTO_TCP, unix.TCP_MD5SIG, &s)
}

// canSign reports whether the kernel supports TCP MD5 signatures.
var canSign = sync.OnceValue(func() bool {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer func() { _ = unix.Close(fd) }()
	return signTo(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}, "try") == nil
})
