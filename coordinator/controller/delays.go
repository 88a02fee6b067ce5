package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

// checkDelays checks a resource's overrides for delayed delivery.
func checkDelays(t msg.ResourceType, name string, overrides map[string]string) error {
	if t != msg.TopicResource || !configs.UsesDelays(overrides) {
		return nil
	}
	if err := configs.CheckDelays(name, overrides); err != nil {
		return msg.Errorf(kerr.InvalidConfig, "%v", err)
	}
	return nil
}
