package controller

import (
	"testing"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func TestFinishedRetentionBeginsWithItsFeatureLevel(t *testing.T) {
	const set = configs.FinishedRetention + "=1000"
	expectTopicConfigs(t, roundAt(metadatatest.AtLevel(t, metadata.FinishedRetentionLevel-1)), "t", set, "feature level")
	expectTopicConfigs(t, roundAt(metadatatest.AtLevel(t, metadata.FinishedRetentionLevel)), "t", set, "")
}
