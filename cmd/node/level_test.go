package node

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func TestOnlyAnOlderNodeIsAReasonToStopTheCluster(t *testing.T) {
	for level, want := range map[int]string{
		metadata.ServingLevel - 1: "the nodes [2] have an older release, and may still run: if this lasts, stop all nodes",
		metadata.ServingLevel:     "may hold the level: if this lasts, run `troupe cluster config --set auto.feature.upgrade.enable=true`",
	} {
		other := metadata.NodeRegistered{Registration: msg.Registration{ID: 2, Directory: "d", MaxLevel: level}}
		image := metadatatest.AtLevel(t, metadata.ServingLevel-1).Apply(other).Image()
		if got := levelWaitReason(image); !strings.Contains(got.Error(), want) {
			t.Errorf("beside a node that knows level %d: got %q, want %q in it", level, got, want)
		}
	}
}
