package conn

import (
	"crypto/tls"
	"net"
	"testing"
	"time"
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
	for late := time.Now().Add(time.Minute); !c.HungUp(); time.Sleep(time.Millisecond) {
		if time.Now().After(late) {
			t.Fatal("after the close: got hung up: false, want true")
		}
	}
}
