package configs

import (
	"fmt"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

// overrides are dynamic configs by resource type and name.
type overrides map[string]string

func (o overrides) Overrides(t msg.ResourceType, name string) map[string]string {
	return map[string]string{"k": o[fmt.Sprint(int(t), "/", name)]}
}

func (o overrides) DefaultReplicas() int { return 3 }

func TestNodeCollectsTheLayersOfEachResource(t *testing.T) {
	node := Node{ID: 7, Static: map[string]string{"k": "static"}}
	dynamic := overrides{}
	for name, of := range map[string]msg.ResourceType{"orders": topic, "readers": group, "7": broker, "8": broker, "": broker} {
		dynamic[fmt.Sprint(int(of), "/", name)] = "of " + name
	}
	for resource, c := range map[string]struct {
		got  Layers
		want string // own, node, cluster, static
	}{
		"topic orders":  {node.Topic(dynamic, "orders"), "of orders|of 7|of |static"},
		"topic readers": {node.Topic(dynamic, "readers"), "|of 7|of |static"},
		"group readers": {node.Group(dynamic, "readers"), "of readers|of 7|of |static"},
		"the node":      {node.Broker(dynamic), "of 7||of |static"},
	} {
		if got := c.got.Own["k"] + "|" + c.got.Node["k"] + "|" + c.got.Cluster["k"] + "|" + c.got.Static["k"]; got != c.want {
			t.Errorf("%s: got layers %q, want %q", resource, got, c.want)
		}
	}
	if got := Resolve(broker, "default.replication.factor", node.Broker(dynamic)); *got.Value != "3" || got.Source != Default {
		t.Errorf("default.replication.factor is %s from %v, want the cluster's default of 3", *got.Value, got.Source)
	}
}
