package controller

import (
	"testing"

	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/configs"
)

func TestFinishedRetentionBeginsWithItsFeatureLevel(t *testing.T) {
	const set = configs.FinishedRetention + "=1000"
	expectTopicConfigs(t, roundAtLevel(metadata.FinishedRetentionLevel-1), "t", set, "feature level")
	expectTopicConfigs(t, roundAtLevel(metadata.FinishedRetentionLevel), "t", set, "")
}
