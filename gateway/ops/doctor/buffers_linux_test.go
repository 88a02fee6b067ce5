package doctor

import (
	"net"
	"testing"
)

func TestOnlyEnlargedBuffersOfTheGivenListenersAreMeasured(t *testing.T) {
	var addresses []string
	for range 2 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		addresses = append(addresses, l.Addr().String())
		for _, enlarge := range []bool{true, false, true} {
			client, err := net.Dial("tcp", l.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			accepted, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			defer accepted.Close()
			if enlarge {
				accepted.(*net.TCPConn).SetReadBuffer(200_000) // the kernel doubles it
			}
		}
	}
	if got, want := MeasureReceiveBuffers([]string{addresses[0], ""}), (ReceiveBuffers{Connections: 2, Bytes: 800_000}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
