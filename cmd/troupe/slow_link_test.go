package main

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// sentRequests counts the requests of one kind that have at least a size.
type sentRequests struct {
	key      kmsg.Key
	minBytes int
	count    atomic.Int32
}

func (s *sentRequests) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, bytes int, _, _ time.Duration, _ error) {
	if key == s.key.Int16() && bytes >= s.minBytes {
		s.count.Add(1)
	}
}

// lateConn delays the requests while late is set, for longer than a node's head start.
type lateConn struct {
	net.Conn
	late *atomic.Bool
}

func (c lateConn) Write(p []byte) (int, error) {
	if c.late.Load() {
		time.Sleep(300 * time.Millisecond)
	}
	return c.Conn.Write(p)
}

func TestOnlyOneNodeSendsTheMetadataOverASlowLink(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	name := strings.Repeat("t", 200)
	sent, late := &sentRequests{key: kmsg.Metadata, minBytes: len(name)}, &atomic.Bool{}
	cl := test.connect(kgo.WithHooks(sent), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return lateConn{conn, late}, err
	}))
	if _, err := kmsg.NewPtrMetadataRequest().RequestWith(test.ctx, cl); err != nil {
		t.Fatal(err)
	}
	late.Store(true)
	if _, err := (kafkaclient.Cluster{Client: cl, Timeout: hangAfter}).Metadata(test.ctx, name); err != nil {
		t.Fatal(err)
	}
	late.Store(false)
	for _, node := range append(cl.SeedBrokers(), cl.DiscoveredBrokers()...) { // these follow the requests that are still under way
		if _, err := node.Request(test.ctx, kmsg.NewPtrMetadataRequest()); err != nil {
			t.Fatal(err)
		}
	}
	if got := sent.count.Load(); got != 1 {
		t.Errorf("got %d requests for the topic, want 1", got)
	}
}
