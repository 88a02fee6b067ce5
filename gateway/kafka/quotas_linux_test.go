package kafka

import (
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// tappedListener passes on the connections that it accepts.
type tappedListener struct {
	net.Listener
	accepted chan net.Conn
}

func (l tappedListener) Accept() (net.Conn, error) {
	socket, err := l.Listener.Accept()
	if err == nil {
		l.accepted <- socket
	}
	return socket, err
}

func TestReceiveBufferIsFixedOnlyWhileTheProducerQuotaIsLow(t *testing.T) {
	env, _, s, _ := startWithQuota(t, msg.ProducerByteRate, 100<<10, false)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	tap := tappedListener{l, make(chan net.Conn, 1)}
	go func() { _ = s.connections.Serve(tap, conn.Listener{Name: "kafka"}) }()
	producer := dial(t, l.Addr().String())
	raw, err := (<-tap.accepted).(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	for _, rate := range []float64{1 << 20, 100 << 10, 1 << 20, 100 << 10} {
		env.apply(metadata.QuotaSet{Entity: msg.QuotaEntity{User: new("")}, Key: msg.ProducerByteRate, Value: rate})
		s.Quotas.Apply(env.Image())
		roundTrip[*kmsg.ProduceResponse](producer, newProduceRequest(9, "t", 0, 1, newBatch("a")))
		var locks int
		_ = raw.Control(func(fd uintptr) { locks, err = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_BUF_LOCK) })
		if err != nil {
			t.Skipf("the kernel has no SO_BUF_LOCK: %v", err)
		}
		if got, want := locks != 0, rate < 1<<20; got != want {
			t.Errorf("at %.0f bytes per second: got a fixed buffer: %t, want %t", rate, got, want)
		}
	}
}
