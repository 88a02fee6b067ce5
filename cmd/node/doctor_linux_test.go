package node

import (
	"net"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/poll"
)

// enlargingListener gives its connections the buffers of busy ones.
type enlargingListener struct{ net.Listener }

func (l enlargingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return c, c.(*net.TCPConn).SetReadBuffer(200_000) // the kernel doubles it
}

func TestReportHasTheReceiveBuffersOfClients(t *testing.T) {
	t.Parallel()
	o := options(t, t.TempDir())
	o.Listen = func(network, address string) (net.Listener, error) {
		l, err := net.Listen(network, address)
		return enlargingListener{l}, err
	}
	n := start(t, o)
	for _, address := range []string{n.KafkaAddr(), n.HTTPAddr()} {
		c, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	const want = `"receive_buffers":{"connections":2,"bytes":800000}`
	poll.NoError(t, func() error {
		got := string(n.doctorReport(false, func(string) bool { return true }))
		return poll.Want(strings.Contains(got, want), "got the report %s, want %s in it", got, want)
	})
}
