package joining

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/coordinator/bootstrap"
	"github.com/troupe/troupe/coordinator/metadata"
)

func TestMemberLearnsAddressesOnlyFromItsOwnCluster(t *testing.T) {
	known, stated := msg.Endpoint{Host: "known", Port: 1}, msg.Endpoint{Host: "stated", Port: 1}
	for _, c := range []struct {
		asker, responder string
		want             msg.Endpoint
	}{
		{"ours", "ours", stated},
		{"ours", "theirs", known},
		{"ours", "", known},
		{"", "", stated},
		{"", "ours", stated},
	} {
		peers := datadir.NewPeerAddresses(2, zerolog.Nop(), func(msg.NodeID, msg.Endpoint) {})
		peers.Record(1, known)
		e := New(Options{
			Identity: func() *bootstrap.Identity { return &bootstrap.Identity{Node: 2, Cluster: c.asker} },
			Image:    metadata.Empty, Peers: peers, Log: zerolog.Nop(),
			Send: func(context.Context, string, []byte) (peerlink.Identity, []byte, error) {
				reply, err := json.Marshal(bootstrap.Answer{Cluster: c.responder})
				return peerlink.Identity{Node: 1, Cluster: c.responder, Peer: stated}, reply, err
			},
		})
		if _, err := e.Ask(t.Context(), "known:1", bootstrap.AddressReport); err != nil {
			t.Fatal(err)
		}
		if got := peers.All()[1]; got != c.want {
			t.Errorf("a node of cluster %q asks one of %q: got the address %v, want %v", c.asker, c.responder, got, c.want)
		}
	}
}
