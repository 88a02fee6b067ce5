package bus

import (
	"bytes"
	"errors"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe/troupe/actors/network/bus/private"
)

// scriptedConn takes as many bytes as its script says for each write, and then reports a timeout. After the script it takes all.
type scriptedConn struct {
	net.Conn
	script []int
	writes [][]byte
	closed bool
}

func (c *scriptedConn) SetWriteDeadline(time.Time) error { return nil }

func (c *scriptedConn) Close() error {
	c.closed = true
	return nil
}

func (c *scriptedConn) Write(p []byte) (n int, err error) {
	n = len(p)
	if len(c.script) > 0 {
		n, err, c.script = c.script[0], os.ErrDeadlineExceeded, c.script[1:]
	}
	c.writes = append(c.writes, bytes.Clone(p[:n]))
	return n, err
}

// flushLikeTheServer writes data in small buffers.
func flushLikeTheServer(to net.Conn, data []byte) error {
	c, buffers := &gatheringConn{Conn: to}, net.Buffers(slices.Collect(slices.Chunk(data, 512)))
	before := c.SetWriteDeadline(time.Now().Add(time.Hour))
	_, err := buffers.WriteTo(c)
	return errors.Join(before, err, c.SetWriteDeadline(time.Time{}))
}

func TestSmallBuffersReachThePipeTogether(t *testing.T) {
	for size, want := range map[int]int{7: 1, gatherBytes: 1, 2*gatherBytes + 7: 3} {
		pipe, data := new(scriptedConn), bytes.Repeat([]byte("abcdefg"), size)[:size]
		err := flushLikeTheServer(pipe, data)
		if err != nil || len(pipe.writes) != want || !bytes.Equal(bytes.Join(pipe.writes, nil), data) {
			t.Errorf("%d bytes: got %d writes, error %v; want %d with the same bytes", size, len(pipe.writes), err, want)
		}
	}
}

func TestGatheringConnIsClosedOnlyIfItsReaderTakesNothing(t *testing.T) {
	data := []byte("abcdefg")
	slow := &scriptedConn{script: []int{2, 1}}
	if err := flushLikeTheServer(slow, data); err != nil || slow.closed || !bytes.Equal(bytes.Join(slow.writes, nil), data) {
		t.Errorf("a slow reader: got %q, closed %v, error %v; want all of %q", slow.writes, slow.closed, err, data)
	}
	stuck := &scriptedConn{script: []int{2, 0}}
	if err := flushLikeTheServer(stuck, data); err == nil || !stuck.closed {
		t.Errorf("a stuck reader: got closed %v, error %v; want a closed connection and an error", stuck.closed, err)
	}
}

// The server checks all connections again when routes change.
func TestConnectionsOfTheGatewayAreWrappedOnce(t *testing.T) {
	d := &authenticator{accounts: func(string) (*server.Account, error) { return nil, errors.New("the client has no server") }}
	for _, token := range []string{GatewayToken, RelayToken} {
		c := newcomer()
		pipe := *private.Conn.Of(c)
		c.GetOpts().Token = token
		d.Check(c)
		d.Check(c)
		if got, _ := (*private.Conn.Of(c)).(*gatheringConn); got == nil || got.Conn != pipe {
			t.Errorf("%s: got the connection %v, want a gatheringConn around the pipe", token, got)
		}
	}
}
