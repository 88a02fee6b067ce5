package configs

import (
	"strconv"

	"github.com/troupe/troupe/actors/msg"
)

// Node is a node whose configs are in force: for itself, and for topics and groups on it.
type Node struct {
	ID     msg.NodeID
	Static map[string]string // from its flags, environment and configuration file
}

// Dynamic are the configs that were set at run time. A metadata image implements it.
type Dynamic interface {
	// Overrides returns the overrides of a resource: of a topic or group by its name, of a node by its id, and of all
	// nodes by "".
	Overrides(t msg.ResourceType, name string) map[string]string
	// DefaultReplicas is the replication factor if no config sets one.
	DefaultReplicas() int
}

// Broker returns the layers of the node's own configs.
func (n Node) Broker(d Dynamic) Layers {
	return Layers{
		Own:      n.overrides(d),
		Cluster:  d.Overrides(msg.BrokerResource, ""),
		Static:   n.Static,
		Defaults: BrokerDefaults(d.DefaultReplicas()),
	}
}

// FeatureVersion returns the level of TransactionVersion or ShareVersion. Every ApiVersions request needs it.
func (n Node) FeatureVersion(d Dynamic, feature string) int16 {
	layers := Layers{Cluster: d.Overrides(msg.BrokerResource, ""), Static: n.Static}
	return int16(brokerNumber(feature, layers.brokerLayers(msg.BrokerResource)))
}

// Topic returns the layers of a topic's configs on the node. A topic that does not exist, such as "", has no overrides.
func (n Node) Topic(d Dynamic, name string) Layers { return n.inherited(d, msg.TopicResource, name) }

// Group returns the layers of a group's configs on the node. A group that does not exist, such as "", has no overrides.
func (n Node) Group(d Dynamic, id string) Layers { return n.inherited(d, msg.GroupResource, id) }

func (n Node) inherited(d Dynamic, t msg.ResourceType, name string) Layers {
	return Layers{
		Own:     d.Overrides(t, name),
		Cluster: d.Overrides(msg.BrokerResource, ""),
		Node:    n.overrides(d),
		Static:  n.Static,
	}
}

func (n Node) overrides(d Dynamic) map[string]string {
	return d.Overrides(msg.BrokerResource, strconv.Itoa(int(n.ID)))
}
