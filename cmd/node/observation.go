package node

import (
	"github.com/troupe/troupe/cmd/node/health"
	"github.com/troupe/troupe/cmd/node/metrics"
)

func (n *Node) newMeter() *metrics.Meter {
	return metrics.New(metrics.Options{
		Node: n.configs(), Rack: n.o.Rack, Version: n.o.Version, Revision: n.o.Revision, Clock: n.o.Clock, Image: n.image.Load,
		UpToDate: n.startup.isUpToDate, LeaseRenewed: n.member.leaseRenewed.Load, Garbage: n.actors.collector.stats.Load,
		Objects: n.objects, Certificates: n.certificates, Monitor: n.monitor, Authority: n.authority, Expansion: n.expansion,
	})
}

// observeParts gives the node's parts to the checker of its health and to its metrics. The actors must exist.
func (n *Node) observeParts() {
	n.health = &health.Checker{
		Node: n.configs(), Clock: n.o.Clock, Image: n.image.Load, Host: n.actors.host, Monitor: n.monitor, Announcer: n.network.announcer,
		Objects: n.objects, Certificates: n.certificates, Watchers: &n.watchers, Directories: n.directories, Relay: n.network.relay,
		LogQueue: n.o.LogQueue, MaxTransactionMillis: n.intConfig("transaction.max.timeout.ms"), Garbage: n.actors.collector.stats.Load,
		RouteFaults: n.routeFaults, RoutelessPeers: n.routelessPeers,
	}
	n.meter.Attach(metrics.Parts{
		System: n.actors.system, Host: n.actors.host, Directories: n.directories, Coordinators: n.actors.coordinators,
		Transactions: &n.actors.transactionMeter, Schedulers: n.actors.schedulers, Links: n.network.links, Relay: n.network.relay,
		Bus: n.network.bus, Messenger: n.network.messenger, Health: n.health,
	})
}
