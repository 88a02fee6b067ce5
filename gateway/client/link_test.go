package client

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats.go"
)

// A peer takes a portion each second for a minute, sends a byte each second for another, and then freezes.
func TestConnectionsEndOnlyWithoutProgress(t *testing.T) {
	for want, wrap := range map[error]func(context.Context, net.Conn) net.Conn{
		nats.ErrStaleConnection: watchConn,
		os.ErrDeadlineExceeded: func(ctx context.Context, conn net.Conn) net.Conn {
			renewing, _ := renewingDeadlines(func(context.Context, string, string) (net.Conn, error) { return conn, nil })(ctx, "", "")
			return renewing
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			conn, began := wrap(t.Context(), near), time.Now()
			defer conn.Close()
			limit := func() {
				if want == os.ErrDeadlineExceeded {
					_ = conn.SetDeadline(time.Now().Add(5 * time.Second))
				}
			}
			go func() {
				for i := range 120 {
					time.Sleep(time.Second)
					if i < 60 {
						_, _ = io.CopyN(io.Discard, far, writePortion)
					} else {
						_, _ = far.Write([]byte{0})
					}
				}
			}()
			limit()
			_, writeErr := conn.Write(make([]byte, 60*writePortion))
			limit()
			read, err := io.ReadAll(conn)
			if took := time.Since(began); writeErr != nil || len(read) != 60 || !errors.Is(err, want) || took > 126*time.Second {
				t.Errorf("got %v, %d bytes and %v after %v, want nil, 60 bytes and %v within 126 s", writeErr, len(read), err, took, want)
			}
		})
	}
}
