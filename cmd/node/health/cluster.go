package health

import (
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
)

// Observe returns what the node knows of its cluster.
func (c *Checker) Observe() *clusterhealth.Observer {
	image := c.Image()
	o := &clusterhealth.Observer{
		Node: c.Node.ID, Now: c.Clock.Now(), Image: image, Status: c.Monitor.Status, Path: c.Monitor.Path,
		MinISR: func(topic string) int { return configs.Topic(c.Node.Topic(image, topic)).MinInsyncReplicas },
		Unlinked: func(from, to msg.NodeID) bool { // a simulation has no relay of its own
			return c.Relay != nil && c.Relay.Unlinked(from, to)
		},
		Announced: func(id msg.TopicPartition) msg.Leadership {
			l, _ := c.Announcer.Table.Get(id)
			return l
		},
		Local: func(id msg.TopicPartition) *msg.State {
			if p, runs := c.Host.Partition(id); runs {
				return p.View().State()
			}
			return nil
		},
	}
	for _, other := range image.Nodes() {
		if c.Announcer.Reaches(other.ID) {
			o.Reached = append(o.Reached, other.ID)
		}
	}
	if log, runs := c.Host.Partition(msg.TopicPartition{Topic: msg.MetadataTopicID}); runs {
		o.MetadataMembers = log.View().Members()
	}
	return o
}
