// Package deaf makes connections that lose their responses.
package deaf

import (
	"net"
	"sync/atomic"
)

// Conn drops what it receives while Lost is set. What it sends still arrives.
type Conn struct {
	net.Conn
	Lost *atomic.Bool
}

// Read returns the next bytes that are not lost.
func (c Conn) Read(into []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(into); err != nil || !c.Lost.Load() {
			return n, err
		}
	}
}
