package node

import (
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

func TestStopFinishesWhatItHasReadFromNATSClients(t *testing.T) {
	for _, login := range []LoginMode{LoginOff, LoginOptional} {
		for _, scheme := range []string{"nats", "tls", "ws", "wss"} {
			t.Run(fmt.Sprintf("authentication %s, %s", login, scheme), func(t *testing.T) {
				if scheme != "nats" {
					long.Test(t)
				}
				t.Parallel()
				i := newIdentities(t, scheme == "tls" || scheme == "wss", func(o *Options) {
					o.NATSLogin = login
					o.Static["authorizer.mode"], o.Kafka = "off", o.Kafka[:1]
				})
				address := i.node.NATSAddr()
				if strings.HasPrefix(scheme, "ws") {
					address = i.node.WebSocketAddr()
				}
				checkStopFinishesNATSRequests(t, i.node, scheme+"://"+address, i.trust)
			})
		}
	}
}

func checkStopFinishesNATSRequests(t *testing.T, n *Node, url string, trust *tls.Config) {
	createTopic(t, n, "orders", 1)
	createTopic(t, n, "idle", 1)
	closed := make(chan struct{})
	options := []nats.Option{nats.NoReconnect(), nats.Timeout(hangAfter), nats.ClosedHandler(func(*nats.Conn) { close(closed) })}
	if trust != nil {
		options = append(options, nats.Secure(trust))
	}
	c, err := nats.Connect(url, options...)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	acks, statuses := make(chan *nats.Msg, 1<<18), make(chan *nats.Msg, 1)
	for subject, to := range map[string]chan *nats.Msg{"_INBOX.acks": acks, "_INBOX.statuses": statuses} {
		if _, err := c.ChanSubscribe(subject, to); err != nil {
			t.Fatal(err)
		}
	}
	pull := func(waitMillis int) {
		request := fmt.Appendf(nil, `{"member":"a","topics":["idle"],"wait_ms":%d}`, waitMillis)
		if err := c.PublishRequest(protocol.GroupSubject("billing", protocol.VerbPull), "_INBOX.statuses", request); err != nil {
			t.Fatal(err)
		}
	}
	poll.Until(t, "the assignment", func() bool {
		pull(100)
		return strings.Contains(string((<-statuses).Data), "idle")
	})
	pull(30_000)

	confirmed, stopped := 0, make(chan struct{})
	for c.PublishRequest("troupe.orders", "_INBOX.acks", nil) == nil && c.FlushTimeout(hangAfter) == nil {
		confirmed++
		if confirmed == 20 {
			go func() {
				defer close(stopped)
				stop(t, n)
			}()
		}
	}
	if confirmed < 20 {
		t.Fatalf("the connection ended after %d messages: %v", confirmed, c.LastError())
	}
	<-stopped
	<-closed
	if len(acks) < confirmed || len(statuses) != 1 {
		t.Errorf("got %d acknowledgements and %d statuses, want %d and 1", len(acks), len(statuses), confirmed)
	}
	for _, responses := range []chan *nats.Msg{acks, statuses} {
		for len(responses) > 0 {
			if m := <-responses; m.Header.Get(protocol.ErrorName) != "" {
				t.Fatalf("got %s on %s, want no error", m.Data, m.Subject)
			}
		}
	}
}

func TestNATSClientThatNeitherReadsNorClosesDoesNotFailTheStop(t *testing.T) {
	long.Test(t)
	t.Parallel()
	o := options(t, t.TempDir())
	o.NATS = "127.0.0.1:0"
	n := start(t, o)
	silent, err := net.Dial("tcp", n.NATSAddr())
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	createTopic(t, n, "large", 1)
	c, err := nats.Connect(n.NATSAddr(), nats.Timeout(hangAfter), nats.NoReconnect())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for range 8 {
		if _, err := c.Request("troupe.large", make([]byte, 500_000), hangAfter); err != nil {
			t.Fatal(err)
		}
	}
	const fetch = `{"offset":0,"max_bytes":4000000}`
	stall(t, n.NATSAddr(), fmt.Appendf(nil, "CONNECT {}\r\nSUB _INBOX.a 1\r\nPUB troupe.fetch.large.p0 _INBOX.a %d\r\n%s\r\n",
		len(fetch), fetch))
	stop(t, n)
}
