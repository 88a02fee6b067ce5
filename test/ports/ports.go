// Package ports reserves loopback addresses for the processes that a test starts. An address stays reserved while its
// process is down, so that a restarted process finds its ports free, and clients that dial a stopped one find no other.
//
// Test binaries run concurrently. Each reserves a range of ports with a listening socket, which all users of the
// machine see and the operating system closes however the binary ends. The ranges lie below the ports that the
// system uses for outgoing connections.
//
// Nobody else gets an address until the test that has reserved it is over.
//
// The package serves this repository's tests and is not part of the public API.
package ports

import (
	"fmt"
	"net"
	"strconv"
	"sync"
	"testing"
)

const (
	lowest = 15_000
	// ranges is the number of ranges, size the number of ports in each. They end below 32768, where the ports for
	// outgoing connections begin on Linux.
	ranges, size = 50, 340
)

// own has the ranges of this test binary. It takes another one when tests that run at the same time have reserved all ports.
var own struct {
	sync.Mutex
	locks []net.Listener
	first []int // port of each range
	next  int   // counts through the ports of all ranges, so that each is used again late
}

// Free returns n addresses on which nothing listens, for as long as the test runs.
func Free(t testing.TB, n int) []string {
	t.Helper()
	own.Lock()
	defer own.Unlock()
	var all []string
	for range n {
		reserved, err := reserve(t)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, reserved)
	}
	return all
}

// Claim reserves a certain address for as long as the test runs, and reports whether it was free. It holds the UDP port of
// the same number, which keeps every test binary from that address and leaves the TCP port to the test.
func Claim(t testing.TB, address string) bool {
	mark, err := net.ListenPacket("udp", address)
	if err != nil {
		return false
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		_ = mark.Close()
		return false
	}
	_ = l.Close() // it was only tried
	t.Cleanup(func() { _ = mark.Close() })
	return true
}

func address(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// reserve claims an address in the binary's ranges. The caller holds the lock.
func reserve(t testing.TB) (string, error) {
	for range len(own.first) * size {
		next := address(own.first[own.next/size] + own.next%size)
		own.next = (own.next + 1) % (len(own.first) * size)
		if Claim(t, next) {
			return next, nil
		}
	}
	if err := takeRange(); err != nil {
		return "", err
	}
	own.next = (len(own.first) - 1) * size
	return reserve(t)
}

// takeRange locks the first range that no other binary has locked, by listening on the port before it.
func takeRange() error {
	for i := range ranges {
		lock := lowest + i*(size+1)
		l, err := net.Listen("tcp", address(lock))
		if err != nil {
			continue
		}
		own.locks, own.first = append(own.locks, l), append(own.first, lock+1)
		return nil
	}
	return fmt.Errorf("all %d ranges of ports from %d on are taken by other test binaries", ranges, lowest)
}
