package node

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/coordinator/bootstrap"
)

// membership is what the node knows about its place in the cluster.
type membership struct {
	identity atomic.Pointer[bootstrap.Identity]
	// adopting serializes adoptRaftID, which runs for the response of each node.
	adopting sync.Mutex
	// incarnation identifies this start of the process. An image with this incarnation includes everything up to this
	// start.
	incarnation string
	// users are the first users of the cluster, and usersErr is why they could not be read.
	users    []User
	usersErr error
	// otherPasswords are the stored credentials that contradicted the node's configuration at its start, nil if none did.
	otherPasswords atomic.Pointer[[]msg.ScramCredential]
	// leaseRenewed is when the controller last renewed this node's lease, nil before the first time.
	leaseRenewed atomic.Pointer[time.Time]
	// metadataReplicaLost means that this node's replica of the metadata log has forgotten what it acknowledged and
	// must be replaced.
	metadataReplicaLost atomic.Bool
	// recovered is set once an operator has forced a recovery of the metadata on this node.
	recovered atomic.Bool
	// removed is set once the node has learned that it was decommissioned.
	removed atomic.Bool
	// foreignCalls has a node of another cluster that has called, and displaced the reason why this node has stood down for one.
	foreignCalls chan peerlink.Identity
	displaced    atomic.Pointer[error]
}
