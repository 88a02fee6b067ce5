package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func TestConditionalWritesNeedTheirLevelAndATopicOfClients(t *testing.T) {
	for _, c := range []struct {
		level       int
		topic, mode string
		want        int16
	}{
		{metadata.QueuesLevel, "t", "key", 0},
		{metadata.QueuesLevel - 1, "t", "none", 0},
		{metadata.QueuesLevel - 1, "t", " partition", kerr.InvalidConfig.Code},
		{metadata.QueuesLevel, msg.OffsetsTopic, "key", kerr.InvalidConfig.Code},
		{metadata.QueuesLevel, msg.SchemasTopic, "key", kerr.InvalidConfig.Code},
	} {
		r := roundAt(metadatatest.AtLevel(t, c.level))
		configs := map[string]string{msg.ConditionsConfig: c.mode}
		if err := r.checkOverrides(msg.TopicResource, c.topic, configs, configs); msg.Code(err) != c.want {
			t.Errorf("%+v: got %v, want code %d", c, err, c.want)
		}
	}
}
