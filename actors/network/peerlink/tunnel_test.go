package peerlink

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// echo accepts connections, and sends back everything it receives.
func echo(t *testing.T) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				_, _ = io.Copy(c, c)
			}()
		}
	}()
	return l.Addr().String()
}

func TestTunnelLeadsThroughThirdNode(t *testing.T) {
	noLeaks(t)
	far := echo(t)
	o := options(2)
	o.DialTunnel = func(_ context.Context, to msg.NodeID, _ bool) (net.Conn, error) {
		if to == 3 {
			return net.Dial("tcp", far)
		}
		return nil, errors.New("nothing to pass on to")
	}
	through, near := start(t, o), start(t, options(1))
	near.Connect(2, through.endpoint())
	near.awaitEvents("up 2")

	c, err := near.OpenTunnel(t.Context(), 2, 3)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Write([]byte("hello")); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, 5)
	if _, err := io.ReadFull(c, got); err != nil || string(got) != "hello" {
		t.Fatalf("%q came back, %v", got, err)
	}
	for _, refused := range []struct {
		via, to msg.NodeID
		why     string
	}{
		{2, 4, "nothing to pass on to"},
		{4, 3, "there is no link to that one"},
	} {
		if _, err := near.OpenTunnel(t.Context(), refused.via, refused.to); err == nil || !strings.Contains(err.Error(), refused.why) {
			t.Errorf("to node %d through node %d: %v, want %q", refused.to, refused.via, err, refused.why)
		}
	}
	through.Close() // ends what is passed on
	_ = c.SetReadDeadline(time.Now().Add(hangTimeout))
	if _, err := c.Read(got); err != io.EOF && !isReset(err) {
		t.Errorf("after the third node has closed: %v", err)
	}
}

func isReset(err error) bool { return err != nil && strings.Contains(err.Error(), "reset") }

func TestTunnelForOtherClusterIsRefused(t *testing.T) {
	noLeaks(t)
	far := echo(t)
	o := options(2)
	o.DialTunnel = func(context.Context, msg.NodeID, bool) (net.Conn, error) { return net.Dial("tcp", far) }
	through := start(t, o)
	c, err := net.Dial("tcp", through.listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	stranger := options(1).Self
	stranger.Cluster = "another"
	if _, err := c.Write(appendGreeting(nil, tunnel, greeting{Identity: stranger, To: 3})); err != nil {
		t.Fatal(err)
	}
	if _, _, err := readGreeting(c, welcome); err == nil || !strings.Contains(err.Error(), "belongs to cluster") {
		t.Errorf("a node of another cluster got the error %v", err)
	}
}
