package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// checkQueueTopicLevel rejects that config while some leaders would ignore it, and delete the jobs of a queue.
func (r *round) checkQueueTopicLevel(key string) error {
	if level := r.image().Level(); key == configs.QueueTopic && level < metadata.QueueTopicsLevel {
		return msg.Errorf(kerr.InvalidConfig, "%s needs feature level %d, and the cluster has %d: upgrade all nodes", key,
			metadata.QueueTopicsLevel, level)
	}
	return nil
}
