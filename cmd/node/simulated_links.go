package node

import (
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/mirror/link"
)

// RunLinks starts the node's part of cluster links, with Connect, Dial and Schedule of o. Call it after Kafka has returned a server. Links
// have goroutines, so the caller must close them, and the timers of their clock must outlast the process.
func (i *Simulated) RunLinks(o link.Options, c clock.Clock) (*link.Manager, error) {
	options := i.n.adminClient().Options
	at := options.At
	options.Name, options.Clock = options.Name+"-links", c
	options.At = func(node msg.NodeID, name string) msg.Target { return scheduledTarget{at, node, name, o.Schedule} }
	o.Admin = admin.New(options)
	err := i.n.runClusterLinks(o)
	return i.n.gateways.clusterLinks.Load(), err
}

// scheduledTarget posts requests on the goroutine of a simulation.
type scheduledTarget struct {
	at       msg.Locate
	node     msg.NodeID
	name     string
	schedule func(func())
}

// Post implements msg.Target.
func (t scheduledTarget) Post(m msg.Message) error {
	t.schedule(func() {
		if err := t.at(t.node, t.name).Post(m); err != nil {
			m.(admin.Request).Slot().Done(err)
		}
	})
	return nil
}
