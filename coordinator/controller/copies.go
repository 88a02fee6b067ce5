package controller

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// A stopped cluster writes no claims, so only the addresses tell its copy from it. The first node to register in a copy is its controller.
// So a controller that has to register itself looks for one address that has stayed: its own, or that of a node that has linked to it.
// Any other node registers while the controller runs, which is what sets a replacement of one node after another apart from a copy.

const movedAway = "all nodes have new addresses, so this may be a copy of a cluster that still needs the objects"

// linkWait is how long such a controller waits for links before it decides. The only voter leads before any node has linked to it.
const linkWait = 3 * time.Second

// hasMoved reports whether this node has yet to register, and must first suspend the deletion of objects, as no address remains.
func (c *core) hasMoved() bool {
	return c.addresses != nil && !c.hasRegistration() && !strings.Contains(c.image.Collector().Suspended, movedAway) &&
		!anyRemains(registeredAddresses(c.image), c.addresses()) && usesObjects(c.image)
}

// awaitsLinks reports whether a node may still link to this one from its registered address. The controller decides nothing meanwhile.
func (c *core) awaitsLinks() bool {
	return c.now.Sub(c.leases.start) < linkWait && len(c.image.Nodes()) > 1 && c.hasMoved()
}

// usesObjects reports whether the cluster may have records in its store. If an original begins that after it was copied, it runs, and its
// claims protect it.
func usesObjects(image *metadata.Image) bool {
	s := image.Collector()
	return image.StorageID() != "" && (s.Point.ID != "" || s.Declaring.ID != "" || slices.ContainsFunc(image.Topics(),
		func(t *metadata.Topic) bool {
			return slices.ContainsFunc(t.Partitions, func(p metadata.Partition) bool { return mayHaveObjects(image, t, &p) })
		}))
}

func registeredAddresses(image *metadata.Image) (all []msg.Endpoint) {
	for _, n := range image.Nodes() {
		for _, at := range n.Listeners {
			all = append(all, at)
		}
		if n.Peer.Port != 0 {
			all = append(all, n.Peer)
		}
	}
	return all
}

// anyRemains reports whether one of the present addresses is a former one. An empty host and the port 0 match any. Every machine has the
// loopback addresses, such as the default of --peer, so these count only if there are no others.
func anyRemains(former, present []msg.Endpoint) bool {
	onlyLoopback := !slices.ContainsFunc(slices.Concat(former, present), func(at msg.Endpoint) bool { return !isLoopback(at.Host) })
	return slices.ContainsFunc(present, func(at msg.Endpoint) bool {
		return (onlyLoopback || !isLoopback(at.Host)) && slices.ContainsFunc(former, func(was msg.Endpoint) bool {
			return (at.Host == "" || strings.EqualFold(at.Host, was.Host)) && (at.Port == 0 || at.Port == was.Port)
		})
	})
}

func isLoopback(host string) bool {
	ip, _ := netip.ParseAddr(host) // a name has none
	return strings.EqualFold(host, "localhost") || ip.IsLoopback()
}
