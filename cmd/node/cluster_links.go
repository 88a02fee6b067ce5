package node

import (
	"context"
	"net"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/mirror/link"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// startClusterLinks starts this node's part of the links from other clusters.
func (n *Node) startClusterLinks(context.Context) error {
	inside := n.gateways.inside.Load()
	return n.runClusterLinks(link.Options{Admin: n.adminClient(), Dial: n.dialSource, Memory: n.backgroundMemory,
		Connect: func() (*kgo.Client, error) { return inside.Client(auth.NewLinkClient()) }})
}

func (n *Node) dialSource(ctx context.Context, network, address string) (net.Conn, error) {
	if n.o.DialAddress != nil {
		address = n.o.DialAddress(address)
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

func (n *Node) runClusterLinks(o link.Options) error {
	o.Node, o.Log = n.o.ID, n.log
	links := link.Start(o)
	n.gateways.clusterLinks.Store(links)
	n.meter.ClusterLinks.Set(links.Stats)
	links.Changed() // an image may have come in between
	_, err := n.actors.system.Spawn(links.Actor())
	return err
}

// linkManager returns nil while the node is starting.
func (n *Node) linkManager() linkapi.Manager {
	if links := n.gateways.clusterLinks.Load(); links != nil {
		return links
	}
	return nil
}
