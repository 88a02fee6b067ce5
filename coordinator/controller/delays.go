package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// checkDelays checks a resource's overrides for delayed delivery. They are accepted only once every node knows them, so a client that
// sees them can rely on that.
func (r *round) checkDelays(t msg.ResourceType, name string, overrides map[string]string) error {
	if _, set := overrides[configs.DelayedDelivery]; set {
		return r.image().CheckLevel(metadata.RestoreLevel, configs.DelayedDelivery)
	}
	if t != msg.TopicResource || !configs.UsesDelays(overrides) {
		return nil
	}
	if level := r.image().Level(); level < metadata.QueuesLevel {
		return msg.Errorf(kerr.InvalidConfig, "delayed delivery needs feature level %d, and the cluster has %d: upgrade all nodes",
			metadata.QueuesLevel, level)
	}
	if err := configs.CheckDelays(name, overrides); err != nil {
		return msg.Errorf(kerr.InvalidConfig, "%v", err)
	}
	return nil
}
