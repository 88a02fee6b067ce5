package conn

import (
	"crypto/tls"
	"net"
	"testing"
	"time"

	"github.com/troupe/troupe/test/poll"
)

func TestHangupIsSeenWithoutARead(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	socket, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	c := &Connection{socket: Listener{TLS: &tls.Config{}}.encrypt(socket)}
	if _, err := client.Write([]byte("the next request")); err != nil || c.HungUp() {
		t.Fatalf("with unread bytes: got %v, and hung up: %t, want nil and false", err, c.HungUp())
	}
	client.Close()
	poll.Within(t, time.Minute, func() error { return poll.Want(c.HungUp(), "after the close: got hung up: false, want true") })
}
