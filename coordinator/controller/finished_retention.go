package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// checkFinishedRetentionLevel rejects this config while some leaders would ignore it, and let their disks fill up.
func (r *round) checkFinishedRetentionLevel(key string) error {
	if level := r.image().Level(); key == configs.FinishedRetention && level < metadata.FinishedRetentionLevel {
		return msg.Errorf(kerr.InvalidConfig, "%s needs feature level %d, and the cluster has %d: upgrade all nodes", key,
			metadata.FinishedRetentionLevel, level)
	}
	return nil
}
