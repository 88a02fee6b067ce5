//go:build e2e

package silent

import (
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/test/poll"
)

// crowd is a number of connections that never log in. One that the node closes is opened again after a while.
type crowd struct {
	address string
	size    int
	open    atomic.Int64 // how many are open
	dialed  atomic.Int64 // how many have been opened so far
	end     chan struct{}
	running sync.WaitGroup
}

// addresses is the number of loopback addresses from which the connections come. Other clients use 127.0.0.1.
const addresses = 40

// gather opens the connections, and returns once each has been opened.
func gather(t *testing.T, address string, size int) *crowd {
	t.Helper()
	c := &crowd{address: address, size: size, end: make(chan struct{})}
	t.Cleanup(c.leave)
	for i := range size {
		c.running.Go(func() { c.stay(i) })
	}
	poll.NoError(t, func() error {
		return poll.Want(c.dialed.Load() >= int64(size), "only %d of %d connections to %s were accepted", c.dialed.Load(), size, address)
	})
	return c
}

// stay keeps one connection open. Every second one sends the beginning of a TLS handshake.
func (c *crowd) stay(number int) {
	from := &net.TCPAddr{IP: net.ParseIP(fmt.Sprintf("127.0.1.%d", 1+number%addresses))}
	dialer := net.Dialer{LocalAddr: from, Timeout: 10 * time.Second}
	pause := time.Duration(c.size) * 2 * time.Millisecond // at most 500 connections a second are opened again
	for wait := time.Duration(number) * 100 * time.Microsecond; ; wait = pause {
		select {
		case <-c.end:
			return
		case <-time.After(wait):
		}
		conn, err := dialer.Dial("tcp", c.address)
		if err != nil {
			continue
		}
		if number%2 == 0 {
			conn.Write([]byte{0x16})
		}
		c.dialed.Add(1)
		c.open.Add(1)
		closed := make(chan struct{})
		go func() {
			io.Copy(io.Discard, conn)
			close(closed)
		}()
		select {
		case <-closed:
		case <-c.end:
		}
		conn.Close()
		<-closed
		c.open.Add(-1)
	}
}

// leave closes all connections. It may be called again.
func (c *crowd) leave() {
	select {
	case <-c.end:
	default:
		close(c.end)
	}
	c.running.Wait()
}
