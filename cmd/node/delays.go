package node

import (
	"github.com/troupe/troupe/gateway/broker/delay"
	"github.com/troupe/troupe/gateway/validate"
)

// newSchedulers returns the schedulers of the staging partitions that this node may lead.
func (n *Node) newSchedulers() *delay.Schedulers {
	return delay.New(delay.Options{
		Node: n.o.ID, Image: n.image.Load, Directory: n.actors.host, Broker: n.deps.broker, System: n.actors.system,
		Configs: validate.NewConfigs(n.o.ID, n.static()), Log: n.log, Memory: n.expansion, TrustsClock: n.monitor.TrustsClock,
	})
}
