package node

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/cmd/node/joining"
	"github.com/troupe/troupe/coordinator/bootstrap"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/partitions"
)

// Links deliver messages on their own goroutines, also while the node still builds its actors.
func TestLinksSeeNoHostBeforeTheActorsAreStarted(t *testing.T) {
	n := unstarted(t)
	n.actors.host = new(partitions.Host)
	if n.startedHost() != nil {
		t.Error("got a host while the actors are being started, want none")
	}
	n.startup.reachedStage.Store(int32(actorsStarted))
	if n.startedHost() != n.actors.host {
		t.Error("got no host after the actors were started")
	}
}

func TestHealthyClusterOpensNoConnections(t *testing.T) {
	var dials atomic.Int64
	nodes := startThree(t, func(o *Options) {
		o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			dials.Add(1)
			return new(net.Dialer).DialContext(ctx, network, address)
		}
	})
	for _, n := range nodes {
		n.member.leaseRenewed.Store(nil) // as it is at the controller after controllerTimeout
	}
	for range 20 {
		before := dials.Load()
		time.Sleep(3 * addressReportInterval)
		if dials.Load() == before {
			return
		}
	}
	t.Errorf("got %d connections and no pause, want none once the nodes are linked", dials.Load())
}

func TestAddressOfADecommissionedNodeIsNotRecorded(t *testing.T) {
	image := metadatatest.New(t).Apply(metadata.NodeRemoved{Node: 4, Directory: "removed"}).Image()
	for directory, want := range map[string]int{"removed": 0, "new": 1} {
		peers := datadir.NewPeerAddresses(1, zerolog.Nop(), func(msg.NodeID, msg.Endpoint) {})
		e := joining.New(joining.Options{
			Peers: peers, Image: func() *metadata.Image { return image },
			Identity: func() *bootstrap.Identity { return &bootstrap.Identity{Node: 1, Cluster: "c"} },
		})
		from := peerlink.Identity{Cluster: "c", Node: 4, Directory: directory, Peer: msg.Endpoint{Host: "h", Port: 4}}
		e.Answer(from, []byte(`{"what":"here"}`))
		if got := peers.Candidates(); len(got) != want {
			t.Errorf("after a report from the %s directory: got the addresses %v, want %d", directory, got, want)
		}
	}
}
