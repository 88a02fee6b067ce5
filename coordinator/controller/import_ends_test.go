package controller

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func TestImportEndsAreOffsetsAndBeginWithTheirFeatureLevel(t *testing.T) {
	set := map[string]string{msg.ImportEndsConfig: "7"}
	err := roundAt(metadatatest.AtLevel(t, metadata.ImportEndsLevel-1)).checkOverrides(msg.TopicResource, "t", set, set)
	if !errors.Is(err, kerr.UnsupportedVersion) {
		t.Errorf("at the previous level: got %v, want %v", err, kerr.UnsupportedVersion)
	}
	expectTopicConfigs(t, roundAt(metadatatest.AtLevel(t, metadata.ImportEndsLevel)), "t", "import.ends=7", "")
	expectTopicConfigs(t, roundAt(metadatatest.AtLevel(t, metadata.ImportEndsLevel)), "t", "import.ends=soon", "want an offset")
}
