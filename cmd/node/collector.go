package node

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/msg"
	garbage "github.com/troupe/troupe/coordinator/collector"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/wal/objects"
)

// collectorTimeout is how long the garbage collector waits for the controller.
const collectorTimeout = 5 * time.Second

// garbageCollector is what a node keeps of the object store's garbage collector.
type garbageCollector struct {
	started bool // only accessed on the controller's step
	stats   atomic.Pointer[garbage.Stats]
}

// startCollector starts the garbage collector with the first published image that has a storage id. A node without a store needs
// it too, to report on the partitions that it leads.
func (n *Node) startCollector(i *metadata.Image) {
	gc := &n.actors.collector
	if gc.started || i.StorageID() == "" {
		return
	}
	client := admin.New(admin.Options{At: n.actors.system.At, Directory: n.actors.host, Image: n.image.Load, Clock: n.o.Clock,
		Name: fmt.Sprintf("collector-%d", n.o.ID)})
	_, err := n.actors.system.Spawn(garbage.Spec(garbage.Options{
		Node: n.configs(), Image: n.image.Load, Directory: n.actors.host, At: n.actors.system.At,
		Store: n.objects.Bound, Go: n.o.Go, Context: n.lifetime.running, Random: n.o.Random, Marked: n.deps.marked,
		Access: n.o.recordAccess(), Puts: n.objects.Bound.Counters[objects.Put].Requests.Load,
		Publish: func(s garbage.Stats) { gc.stats.Store(&s) }, TrustsClock: n.monitor.TrustsClock,
		Alter: func(q msg.AlterCollector, done func(error)) {
			admin.Decide(client, collectorTimeout, func() *msg.AlterCollector { return new(q) },
				func(_ *msg.AlterCollector, err error) { done(err) })
		},
	}))
	gc.started = err == nil // it fails only while the node stops
}
