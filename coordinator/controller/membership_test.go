package controller

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

func TestVoterThatHasNeverRegisteredGetsARemedy(t *testing.T) {
	draft := metadata.Empty().Draft()
	founders := []metadata.Quorum{{Node: 3, Directory: "d", RaftID: 1, Voter: true}}
	if err := draft.Apply(metadata.ClusterFounded{ClusterID: "c", Level: metadata.FeatureLevel, Founders: founders}); err != nil {
		t.Fatal(err)
	}
	image := draft.Image()
	for node, want := range map[msg.NodeID]bool{3: true, 4: false} {
		if got := unregisteredError(image, node); strings.Contains(got.Error(), "start a node with this id") != want {
			t.Errorf("node %d: got %q, want a remedy: %v", node, got, want)
		}
	}
}
