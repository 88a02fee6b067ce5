package client

import (
	"crypto/x509"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/poll"
)

func TestClientThatReconnectsToACutOffNodeMovesToOneWithAController(t *testing.T) {
	nodes := []*fakeNode{newFakeNode(t, 1), newFakeNode(t, 1), newFakeNode(t, 1)}
	var all []model.Node
	for i, n := range nodes {
		all = append(all, model.Node{ID: int32(i), Listeners: &model.Listeners{NATS: strings.TrimPrefix(n.url, "nats://")}})
	}
	for i, controller := range []int32{noController, noController, 2} {
		nodes[i].mu.Lock()
		nodes[i].cluster = model.Cluster{ID: "ours", Node: int32(i), Controller: controller, Nodes: all}
		nodes[i].mu.Unlock()
	}
	connected, err := connectNATS(t.Context(), "nats", []string{all[0].Listeners.NATS}, new(configure(nil)))
	if err != nil {
		t.Fatal(err)
	}
	b := connected.(*natsBackend)
	defer b.close()
	if got := b.nc.ConnectedUrl(); got != nodes[0].url {
		t.Fatalf("got a first connection to %s, want one to %s", got, nodes[0].url)
	}
	round := time.After(0)
	poll.Until(t, "the client is at the node with a controller, and would return to its URL", func() bool {
		var c model.Cluster
		err := b.requestOnce(t.Context(), protocol.AdminSubject(protocol.DescribeCluster), nil, &c)
		if err == nil && c.Node == 0 {
			select {
			case <-round: // a node disconnects in rounds, too, and a probe may time out on a stalled machine
				round, err = time.After(2*nats.DefaultTimeout), b.nc.ForceReconnect()
			default:
			}
		}
		return err == nil && c.Node == 2 && slices.Equal(b.nc.Servers(), []string{nodes[0].url})
	})
}

func TestFailoverNeedsTheSameClusterAndNoLessTLS(t *testing.T) {
	ca := newTestAuthority(t)
	start := func(cluster string, s natsServer, opts ...nats.Option) string {
		n := newFakeNodeAt(t, s.start(t), 1, opts...)
		n.mu.Lock()
		defer n.mu.Unlock()
		n.cluster.ID = cluster
		return strings.TrimPrefix(n.url, "nats://")
	}
	trust := []nats.Option{nats.Secure(ca.trust())}
	withTLS := natsServer{}.withCertificate(t, ca.issue(&x509.Certificate{IPAddresses: onLoopback}))
	plain, secure := start("ours", natsServer{}), start("ours", withTLS, trust...)
	withTLS.AllowNonTLS = true
	optional := start("ours", withTLS, trust...)
	for _, c := range []struct {
		name, address string
		d             natsDiscovery
		want          bool
	}{
		{"the same cluster", plain, natsDiscovery{local: true}, true},
		{"another cluster", start("theirs", natsServer{}), natsDiscovery{local: true}, false},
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
		d.learn(model.Cluster{ID: "ours", Nodes: []model.Node{{ID: 2}}}) // from a node that has not heard of the listeners
		var want []string
		if c.want {
			want = []string{"nats://ann:secret@" + c.address}
		}
		got := d.findNode(t.Context(), false)
		for try := 0; c.want && got == nil && try < 10; try++ { // a probe times out on a stalled machine
			got = d.findNode(t.Context(), false)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", c.name, got, want)
		}
	}
}
