package txn

import (
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/statelog"
)

// Options configures the coordinators of a node.
type Options struct {
	Node msg.NodeID
	// Directory finds the replicas of the transactions topic on this node, and the leaders of all partitions.
	Directory msg.Directory
	// Image returns the cluster's image as this node knows it. It must be safe for concurrent use.
	Image func() *metadata.Image
	// Static holds this node's static broker configs.
	Static map[string]string
	// At returns the address of an actor anywhere in the cluster.
	At msg.Locate
	// TakeProducerID calls f once, on any goroutine, with a producer id that was never used before.
	TakeProducerID func(f func(int64, error))
	// TrustsClock reports whether transactional ids may expire. If it is nil, they may.
	TrustsClock func() bool
	// Meter receives the statistics of the coordinators.
	Meter *Meter
}

// NewCoordinators returns the transaction coordinators of a node, one for each replica of the transactions topic. Follow
// starts them.
func NewCoordinators(o Options, system *actors.System, logger zerolog.Logger) *statelog.Coordinators {
	return &statelog.Coordinators{Options: o.statelog(), System: system, Logger: logger}
}

func (o Options) statelog() statelog.Options {
	return statelog.Options{
		Names: statelog.Names{Topic: msg.TransactionsTopic, Actor: msg.TransactionCoordinator,
			Coordinator: "the coordinator of the transactional id", States: "transactions", Change: "the state of a transaction"},
		Node: o.Node, Directory: o.Directory, Image: o.Image, Send: o.send,
		Cores: func(int32, time.Time) statelog.Cores {
			return statelog.CoreFunc(func(epoch int32, _ time.Time) statelog.Core { return &nodeCore{core: newCore(epoch), options: o} })
		},
	}
}

// nodeCore is a core with what it needs to know about its node.
type nodeCore struct {
	*core
	options Options
	stopped bool
}

// TakeEffects implements statelog.Core. It follows every change, so the statistics are published here.
func (c *nodeCore) TakeEffects() statelog.Effects {
	out := c.core.TakeEffects()
	if !c.stopped {
		c.options.Meter.set(c.core, c.stats())
	}
	return out
}

// Stop implements statelog.Core.
func (c *nodeCore) Stop(err error) {
	c.stopped = true
	c.options.Meter.remove(c.core)
	c.core.Stop(err)
}

// Tick implements statelog.Core.
func (c *nodeCore) Tick(now time.Time) {
	c.expirySuspended = c.options.TrustsClock != nil && !c.options.TrustsClock()
	c.core.Tick(now)
}

// Observe implements statelog.Core.
func (c *nodeCore) Observe(image *metadata.Image) {
	c.observe(image, settingsOf(image, c.options.Node, c.options.Static))
}

// send carries out what a core sends.
func (o Options) send(m msg.Message, results msg.Target) {
	switch m := m.(type) {
	case takeProducerID:
		o.TakeProducerID(func(id int64, err error) {
			_ = results.Post(newProducerID{id, err}) // a coordinator that has stopped needs none
		})
	case *delivery:
		m.request.Done = func(err error) {
			_ = results.Post(delivered{m, err}) // the next coordinator sends the markers again
		}
		o.deliver(m)
	}
}

// deliver sends markers to the leader of a partition. Those for committed offsets go to the group coordinator, which
// writes them to its log.
func (o Options) deliver(d *delivery) {
	led, _ := o.Directory.Leadership(d.to.TopicPartition)
	if led.Leader == msg.NoNode {
		d.request.Refuse(msg.Errorf(kerr.LeaderNotAvailable, "partition %d of %s has no leader", d.to.Partition, d.to.topic))
		return
	}
	name := msg.PartitionName(d.to.TopicPartition)
	if d.to.topic == msg.OffsetsTopic {
		name = msg.GroupCoordinator(d.to.Partition)
	}
	if err := o.At(led.Leader, name).Post(d.request); err != nil {
		d.request.Refuse(err)
	}
}
