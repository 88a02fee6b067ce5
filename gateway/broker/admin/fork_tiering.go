package admin

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// checkUntieredFork rejects the configs that a fork can't have because its history stays in the objects of its source. The controller
// checks only topics that are tiered themselves. OnlyConfigs is exempt, since a failback that has deleted its topic must get it back.
// hasObjects is what a leader has reported: a source that is not tiered can have objects too, for example if it is a fork.
func checkUntieredFork(image *metadata.Image, q *ForkTopic, hasObjects bool) error {
	_, replaced := q.Configs[configs.RemoteStorage]
	sourceTiered := configs.Tiered(image.Overrides(msg.TopicResource, q.Source))
	forkTiered := configs.Tiered(q.Configs) || sourceTiered && !replaced
	if q.OnlyConfigs || forkTiered || !sourceTiered && !hasObjects {
		return nil
	}
	var effect string
	switch asked := configs.Topic(configs.Layers{Own: q.Configs}); {
	case asked.Tiering.DeleteOnDisable:
		effect = configs.DeleteOnDisable + "=true would drop them from the fork"
	case asked.Compact:
		effect = "cleanup.policy=compact would have no effect"
	case msg.ParseConditionMode(q.Configs[msg.ConditionsConfig]) == msg.KeyConditions:
		effect = msg.ConditionsConfig + "=key would reject all writes"
	default:
		return nil
	}
	return msg.Errorf(kerr.InvalidConfig,
		"its old records stay in the object store, so %s; leave that config out, or restore a backup with it", effect)
}
