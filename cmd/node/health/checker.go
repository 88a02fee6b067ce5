package health

import (
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/logqueue"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/leaders"
	"github.com/troupe/troupe/actors/network/relay"
	"github.com/troupe/troupe/actors/nodehealth"
	"github.com/troupe/troupe/cmd/node/certs"
	"github.com/troupe/troupe/cmd/node/objectstore"
	"github.com/troupe/troupe/cmd/node/probes"
	garbage "github.com/troupe/troupe/coordinator/collector"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/partitions/directories"
)

// Checker reads the parts of one node. It is safe for concurrent use once its fields are set.
type Checker struct {
	Node         configs.Node
	Clock        clock.Clock
	Image        func() *metadata.Image
	Host         *partitions.Host
	Monitor      *nodehealth.Monitor
	Announcer    *leaders.Announcer
	Objects      *objectstore.Access
	Certificates *certs.Set
	Watchers     *Watchers
	// Directories and Relay are nil in a simulation, and LogQueue if the log is written directly.
	Directories *directories.Set
	Relay       *relay.Relay
	LogQueue    *logqueue.Queue
	// MaxTransactionMillis is transaction.max.timeout.ms.
	MaxTransactionMillis int64
	// Garbage returns what the object store's garbage collector has last published, or nil.
	Garbage func() *garbage.Stats
	// RouteFaults returns the nodes whose routes take a detour, and those that have none. RoutelessPeers returns those to which there can
	// be no route.
	RouteFaults    func() (bypassed, missing []msg.NodeID)
	RoutelessPeers func() []msg.NodeID
}

// Watchers look for faults in the background, each from its step of the start on.
type Watchers struct {
	Trust     certs.Trust
	Hosts     certs.Hosts // set before the actors start
	Providers probes.Providers
	Seeds     probes.Seeds
}

// Status returns what the monitor knows of this node.
func (c *Checker) Status() nodehealth.Status {
	s, _ := c.Monitor.Status(c.Node.ID)
	return s
}

// StoreFails reports whether the node can't use its object store, or has tiered partitions and no store.
func (c *Checker) StoreFails() bool {
	if c.Objects.Fails() {
		return true
	}
	if c.Image().StorageID() == "" || !c.Objects.IsMissing() {
		return false
	}
	s := c.Host.TierStats()
	return s.LocalBytes+s.RemoteBytes > 0
}
