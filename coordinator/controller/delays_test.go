package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func TestDelayConfigsNeedTheirLevel(t *testing.T) {
	for level, want := range map[int]int16{metadata.QueuesLevel - 1: kerr.InvalidConfig.Code, metadata.QueuesLevel: 0} {
		r := roundAt(metadatatest.AtLevel(t, level))
		for _, key := range []string{msg.DelayTargetConfig, msg.DelaySourceConfig} {
			overrides := map[string]string{key: "other"}
			if err := r.checkOverrides(msg.TopicResource, "orders", overrides, overrides); msg.Code(err) != want {
				t.Errorf("%s at level %d: got %v, want code %d", key, level, err, want)
			}
		}
	}
}
