package doctor

import (
	"math"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// MeasureReceiveBuffers measures the connections that this process has accepted at these addresses.
//
// A node does not shrink the buffers itself. Only SO_RCVBUF can, and it makes the kernel drop packets for which it has already offered a
// window, so the sender's backoff prolongs a stall by up to its own length. Autotuning then does not enlarge the buffer again, even after
// SO_BUF_LOCK, which leaves a distant client slow.
func MeasureReceiveBuffers(listeners []string) (b ReceiveBuffers) {
	sizes := map[int][]int{} // by port
	for _, address := range listeners {
		if parsed, err := netip.ParseAddrPort(address); err == nil {
			sizes[int(parsed.Port())] = nil
		}
	}
	files, _ := os.ReadDir("/proc/self/fd") // what is unknown is zero
	for _, f := range files {
		fd, _ := strconv.Atoi(f.Name())
		port := localPort(fd)
		if _, listens := sizes[port]; !listens {
			continue
		}
		if size, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF); err == nil {
			sizes[port] = append(sizes[port], size)
		}
	}
	for _, ofPort := range sizes {
		slices.Sort(ofPort)
		for _, size := range ofPort {
			if size > ofPort[0] { // the listener keeps the initial size
				b.Connections++
				b.Bytes += int64(size)
			}
		}
	}
	b.Bytes = min(b.Bytes, tcpMemoryLimit())
	return b
}

// localPort returns the port of a socket, or -1.
func localPort(fd int) int {
	switch address, _ := unix.Getsockname(fd); a := address.(type) {
	case *unix.SockaddrInet4:
		return a.Port
	case *unix.SockaddrInet6:
		return a.Port
	}
	return -1
}

// tcpMemoryLimit returns what the kernel allows all TCP sockets of the machine together. A container can't see that.
func tcpMemoryLimit() int64 {
	text, _ := os.ReadFile("/proc/sys/net/ipv4/tcp_mem")
	if fields := strings.Fields(string(text)); len(fields) == 3 {
		if pages, err := strconv.ParseInt(fields[2], 10, 32); err == nil {
			return pages * int64(os.Getpagesize())
		}
	}
	return math.MaxInt64
}
