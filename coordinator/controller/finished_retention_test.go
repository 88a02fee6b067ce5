package controller

import (
	"testing"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func TestAQueueNamesItsTopicFromItsFeatureLevelOn(t *testing.T) {
	for level, isRejected := range map[int]bool{metadata.QueueTopicsLevel - 1: true, metadata.QueueTopicsLevel: false} {
		if err := roundAt(metadatatest.AtLevel(t, level)).checkQueueTopicLevel(configs.QueueTopic); (err != nil) != isRejected {
			t.Errorf("level %d: got %v, want a rejection: %t", level, err, isRejected)
		}
	}
}
