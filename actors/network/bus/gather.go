package bus

import (
	"errors"
	"net"
	"os"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/bus/private"
)

// gatherBytes is how much a gatheringConn collects for one write.
const gatherBytes = 128 << 10

// gatheringConn is the server's end of an internal connection. The server queues small messages in buffers of 512 bytes. A socket takes
// them in one system call, but a pipe hands over each by itself, so the gateway would make a batch of every three records.
//
// The server sets a write deadline, writes what it has queued, and removes the deadline, on one goroutine at a time and without a lock.
// So the removal sends the rest, and no message waits for a later one.
type gatheringConn struct {
	net.Conn
	gathered []byte
	// patience is the time that the last deadline has allowed, and progressed means that the reader has taken bytes within it.
	patience   time.Duration
	progressed bool
}

// gatherWrites makes the connection of a client a gatheringConn, unless it is one, or is closed.
func gatherWrites(c server.ClientAuthentication) {
	private.Lock.Of(c).Lock()
	defer private.Lock.Of(c).Unlock()
	conn := private.Conn.Of(c)
	if _, gathers := (*conn).(*gatheringConn); !gathers && *conn != nil {
		*conn = &gatheringConn{Conn: *conn}
	}
}

// Write implements net.Conn.
func (c *gatheringConn) Write(p []byte) (int, error) {
	if len(c.gathered)+len(p) > gatherBytes {
		if err := c.flush(); err != nil {
			return 0, err
		}
	}
	c.gathered = append(c.gathered, p...)
	return len(p), nil
}

// SetWriteDeadline implements net.Conn.
func (c *gatheringConn) SetWriteDeadline(deadline time.Time) error {
	if deadline.IsZero() {
		return errors.Join(c.flush(), c.Conn.SetWriteDeadline(deadline))
	}
	c.patience, c.progressed = deadline.Sub(clock.System().Now()), false
	return c.Conn.SetWriteDeadline(deadline)
}

// flush sends what has gathered. The server takes that for written and won't repeat it, so flush follows its policy: it continues after a
// deadline within which the reader has taken something, and otherwise closes the connection.
func (c *gatheringConn) flush() error {
	rest := c.gathered
	c.gathered = c.gathered[:0]
	for len(rest) > 0 {
		n, err := c.Conn.Write(rest)
		rest, c.progressed = rest[n:], c.progressed || n > 0
		if errors.Is(err, os.ErrDeadlineExceeded) && c.progressed {
			c.progressed, err = false, c.Conn.SetWriteDeadline(clock.System().Now().Add(c.patience))
		}
		if err != nil {
			c.Close()
			return err
		}
	}
	return nil
}
