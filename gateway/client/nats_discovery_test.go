package client

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/broker/model"
)

func TestFailoverNeedsTheSameClusterAndNoLessTLS(t *testing.T) {
	ca := newTestAuthority(t)
	start := func(cluster string, configure ...func(*server.Options)) string {
		n := newFakeNode(t, 1, configure...)
		n.mu.Lock()
		defer n.mu.Unlock()
		n.cluster.ID = cluster
		return strings.TrimPrefix(n.url, "nats://")
	}
	withTLS := func(o *server.Options) {
		o.TLSConfig, o.TLSTimeout = &tls.Config{Certificates: []tls.Certificate{ca.issue(&x509.Certificate{IPAddresses: onLoopback})}}, 60
	}
	plain, secure := start("ours"), start("ours", withTLS)
	optional := start("ours", withTLS, func(o *server.Options) { o.AllowNonTLS = true })
	trust := []nats.Option{nats.Secure(ca.trust())}
	for _, c := range []struct {
		name, address string
		d             natsDiscovery
		want          bool
	}{
		{"the same cluster", plain, natsDiscovery{local: true}, true},
		{"another cluster", start("theirs"), natsDiscovery{local: true}, false},
		{"the loopback address of another machine", plain, natsDiscovery{}, false},
		{"a second URL in the address", plain + "," + plain, natsDiscovery{local: true}, false},
		{"TLS", secure, natsDiscovery{local: true, login: trust, tlsRequired: true}, true},
		{"no TLS, with WithTLS", plain, natsDiscovery{local: true, login: trust}, false},
		{"no TLS, which the first node required", plain, natsDiscovery{local: true, tlsRequired: true}, false},
		{"optional TLS, which the first node required", optional, natsDiscovery{local: true, login: trust, tlsRequired: true}, false},
	} {
		d := c.d
		d.backend, d.scheme, d.urls = &natsBackend{cfg: new(configure(nil))}, "nats", []string{"nats://ann:secret@balancer:4222"}
		d.learn(model.Cluster{ID: "ours", Nodes: []model.Node{{ID: 2, Listeners: &model.Listeners{NATS: c.address}}}})
		d.learn(model.Cluster{ID: "ours", Nodes: []model.Node{{ID: 2}}}) // from a node of an earlier release
		var want []string
		if c.want {
			want = []string{"nats://ann:secret@" + c.address}
		}
		got := d.findNode(t.Context())
		for try := 0; c.want && got == nil && try < 10; try++ { // a probe times out on a stalled machine
			got = d.findNode(t.Context())
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", c.name, got, want)
		}
	}
}
