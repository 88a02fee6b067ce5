package node

import (
	"fmt"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// awaitServingLevel handles an image below metadata.ServingLevel. The node then only takes part in the metadata log: its replicas and
// gateways would send and store what older nodes don't know.
func (n *Node) awaitServingLevel(i *metadata.Image) {
	n.deps.updatePeers(i)
	if self, registered := i.Node(n.o.ID); registered && self.Incarnation == n.member.incarnation {
		n.setWaitReason(levelWaitReason(i))
	}
}

// enablePeerProtocols turns on what the metadata log does without while older nodes may be among its members.
func (n *Node) enablePeerProtocols() {
	n.actors.host.EnableFortification()
	n.network.announcer.EnableVersions(n.member.incarnation)
}

// levelWaitReason is also logged during an upgrade that needs nothing but some seconds.
func levelWaitReason(i *metadata.Image) error {
	var older []msg.NodeID
	for _, node := range i.Nodes() {
		if node.MaxLevel < metadata.ServingLevel {
			older = append(older, node.ID)
		}
	}
	cause := fmt.Sprintf("the nodes %v have an older release, and may still run", older)
	remedy := "stop all nodes, and start them with this release"
	if len(older) == 0 {
		cause = "a controller of an earlier release may hold the level"
		remedy = "run `troupe cluster config --set auto.feature.upgrade.enable=true` at a ready node, and unset it once this one is ready"
	}
	return fmt.Errorf("the cluster has feature level %d, and this release serves from %d on; %s: if this lasts, %s", i.Level(),
		metadata.ServingLevel, cause, remedy)
}
