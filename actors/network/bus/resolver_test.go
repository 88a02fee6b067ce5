package bus

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"time"
)

func TestCloseDoesNotWaitForASilentNameServer(t *testing.T) {
	asked := make(chan struct{})
	ask := sync.OnceFunc(func() { close(asked) })
	o := node(1)
	o.Resolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		ask()
		<-t.Context().Done()
		return nil, errors.New("the test is over")
	}}
	b := start(t, o)
	peer(t, b, "node-2.test:6222")
	closed := make(chan struct{})
	go func() {
		select {
		case <-asked:
			b.Close()
			close(closed)
		case <-t.Context().Done():
		}
	}()
	select {
	case <-closed:
	case <-time.After(patience):
		t.Errorf("got no lookup, or no end of Close, within %v, want both", patience)
	}
}
