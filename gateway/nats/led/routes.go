package led

import (
	"fmt"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// MissingRoute explains why a node can't reach the subjects of a partition's leader, if that is since one of them has no route
// listener. Otherwise it returns "".
func MissingRoute(image *metadata.Image, from, leader msg.NodeID) string {
	if leader == msg.NoNode || leader == from {
		return ""
	}
	for _, id := range []msg.NodeID{leader, from} {
		if node, known := image.Node(id); known && node.Routes.Port == 0 {
			return fmt.Sprintf("NATS clients of node %d can't reach its leader, node %d: restart node %d with --nats-routes HOST:PORT "+
				"instead of off", from, leader, id)
		}
	}
	return ""
}
