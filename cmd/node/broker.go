package node

import (
	"fmt"

	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/share"
	"github.com/troupe/troupe/gateway/validate"
)

// openBroker creates the API on which all protocols build. The node's image must be up to date.
func (n *Node) openBroker() {
	controller := n.adminClient()
	b := broker.New(broker.Options{
		Node: n.o.ID, Image: n.image.Load, Directory: n.actors.host, Leaders: n.network.announcer.Watch, At: n.actors.system.At,
		Calls: n.network.calls, System: n.actors.system, TellMembers: n.publishMembers, Activity: n.activity,
		FallsBehind: n.fallsBehind, Reaches: n.network.announcer.Reaches, Silent: n.network.announcer.Silent,
		Admin: controller, Authority: n.authority, Quotas: n.quotas, Memory: n.expansion, Clock: n.o.Clock, Log: n.log, Random: n.o.Random,
		Configs: validate.NewConfigs(n.o.ID, n.static()), Schemas: n.schemas, AppendBytes: int(budgetsFor(n.o.Memory).publishers),
		Audit: n.audit, Incarnation: n.member.incarnation,
	})
	n.gateways.broker.Store(b)
	n.meter.Members.Set(b.Groups().Stats)
	n.meter.Shares.Set(b.Shares().Stats)
	n.meter.Misplaced.Set(b.Queues().Misplaced)
	b.WatchCutOff(n.closeStrandedClients)
	n.gateways.admin.Store(controller) // last: it opens /admin, whose forks use the broker
}

// newJobRetention returns what deletes finished jobs. Like other retention, it waits for a restored cluster to adopt its store.
func (n *Node) newJobRetention() *share.Retention {
	return share.NewRetention(share.RetentionOptions{Node: n.o.ID, Directory: n.actors.host, Router: n.router(),
		Interval: n.durationConfig("log.retention.check.interval.ms"), MayDelete: n.expiresOffsets})
}

// adminClient returns the node's client for requests to the controller. Only the steps of the start call it, once the actors exist.
func (n *Node) adminClient() *admin.Client {
	if n.actors.admin == nil {
		n.actors.admin = admin.New(admin.Options{At: n.actors.system.At, Directory: n.actors.host, Image: n.image.Load, Clock: n.o.Clock,
			Configs: n.configs(), Health: n.monitor.Status, Audit: n.audit, Name: fmt.Sprintf("node-%d", n.o.ID)})
	}
	return n.actors.admin
}
