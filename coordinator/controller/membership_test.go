package controller

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func TestVoterThatHasNeverRegisteredGetsARemedy(t *testing.T) {
	voter := metadata.Quorum{Node: 3, Directory: "d", RaftID: 1, Voter: true}
	image := metadatatest.New(t).Apply(metadata.QuorumChanged{Quorum: []metadata.Quorum{voter}}).Image()
	for node, want := range map[msg.NodeID]bool{3: true, 4: false} {
		if got := unregisteredError(image, node); strings.Contains(got.Error(), "start a node with this id") != want {
			t.Errorf("node %d: got %q, want a remedy: %v", node, got, want)
		}
	}
}
