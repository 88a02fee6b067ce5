package node

import (
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/node/objectstore"
	"github.com/troupe/troupe/gateway/broker/admin"
)

// tieringMemory returns the memory for uploads, and that for the cache of reads. 0 stands for unknown, and for their defaults.
func tieringMemory(memory int64) int64 { return min(memory/8, 256<<20) }

// newObjectStore returns the node's access to the store of tiered storage. The monitor must exist.
func (n *Node) newObjectStore() *objectstore.Access {
	return objectstore.New(objectstore.Options{
		Store: n.o.ObjectStore, RestoreReadOnly: n.o.RestoreReadOnly, Configs: n.configs(), Image: n.image.Load, Monitor: n.monitor,
		Directory:  func() string { return n.member.identity.Load().Directory },
		Controller: n.clusterController,
		At:         func(node msg.NodeID, name string) msg.Target { return n.actors.system.At(node, name) },
		Leadership: func(id msg.TopicPartition) (msg.Leadership, bool) { return n.actors.host.Leadership(id) },
		AlterCollector: func(q msg.AlterCollector) error {
			_, err := admin.Await(n.adminClient(), collectorTimeout, func() *msg.AlterCollector { return new(q) })
			return err
		},
		Running: n.lifetime.running, Go: n.o.Go, Clock: n.o.Clock, Sleep: n.sleep, Random: n.o.Random, Log: n.log,
	})
}
