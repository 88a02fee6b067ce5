package controller

import (
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

// checkPointConfigs checks the overrides that a resource is to have for restore points.
func (r *round) checkPointConfigs(t msg.ResourceType, name string, overrides map[string]string) error {
	if (name == msg.OffsetsTopic || name == msg.SchemasTopic) && configs.ExcludesPoints(overrides) {
		return msg.Errorf(configError(t), "%s can't be set for topic %s, which the other topics need", configs.PointsExclude, name)
	}
	if configs.EnablesPoints(overrides) && !configs.EnablesPoints(r.image().Overrides(t, name)) {
		return checkStoreIsShared(r.image(), configs.PointsEnable)
	}
	return nil
}
