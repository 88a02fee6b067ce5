package node

import (
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
)

// observe returns what the node knows of its cluster. The actors must have started.
func (n *Node) observe() *clusterhealth.Observer {
	image := n.image.Load()
	o := &clusterhealth.Observer{
		Node: n.o.ID, Now: n.o.Clock.Now(), Image: image, Status: n.monitor.Status, Path: n.monitor.Path,
		MinISR: func(topic string) int { return configs.Topic(n.configs().Topic(image, topic)).MinInsyncReplicas },
		Unlinked: func(from, to msg.NodeID) bool { // a simulation has no relay of its own
			return n.network.relay != nil && n.network.relay.Unlinked(from, to)
		},
		Announced: func(id msg.TopicPartition) msg.Leadership {
			l, _ := n.network.announcer.Table.Get(id)
			return l
		},
		Local: func(id msg.TopicPartition) *msg.State {
			if p, runs := n.actors.host.Partition(id); runs {
				return p.View().State()
			}
			return nil
		},
	}
	for _, other := range image.Nodes() {
		if n.network.announcer.Reaches(other.ID) {
			o.Reached = append(o.Reached, other.ID)
		}
	}
	if log, runs := n.actors.host.Partition(metadataPartition); runs {
		o.MetadataMembers = log.View().Members()
	}
	return o
}

// faults returns those of the whole cluster, or nil while the node does not know what should exist.
func (n *Node) faults(sees func(topic string) bool) []clusterhealth.Fault {
	if n.stage() < actorsStarted || !n.startup.isUpToDate() {
		return nil
	}
	return n.observe().Compare().Faults(sees)
}
