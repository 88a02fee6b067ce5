package admin

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func TestForkInheritsOnlyRacksThatHaveANode(t *testing.T) {
	image := metadatatest.New(t).Topic("t", msg.TopicID{2}, 1).
		Apply(metadatatest.Node(1, "here"), metadata.SetConfig(msg.TopicResource, "t", "leader.racks", "gone,here")).Image()
	source, _ := image.Topic("t")
	if got := *describeFork(image, source, &ForkTopic{Source: "t", Name: "new"}).Configs["leader.racks"]; got != "here" {
		t.Errorf("got the racks %q, want %q", got, "here")
	}
}
