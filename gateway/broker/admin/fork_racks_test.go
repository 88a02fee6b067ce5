package admin

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

func TestForkInheritsOnlyRacksThatHaveANode(t *testing.T) {
	draft := metadata.Empty().Draft()
	for _, r := range []metadata.Record{
		metadata.ClusterFounded{ClusterID: "c", Level: 1},
		metadata.NodeRegistered{Registration: msg.Registration{ID: 1, Directory: "d", Rack: "here", MinLevel: 1, MaxLevel: 1}},
		metadata.RaftIDsIssued{Next: 2},
		metadata.TopicCreated{ID: msg.TopicID{2}, Name: "t"},
		metadata.PartitionCreated{Topic: msg.TopicID{2}, Replicas: []metadata.Replica{{Node: 1, Directory: "d", RaftID: 1}}},
		metadata.SetConfig(msg.TopicResource, "t", "leader.racks", "gone,here"),
	} {
		if err := draft.Apply(r); err != nil {
			t.Fatal(err)
		}
	}
	source, _ := draft.Image().Topic("t")
	if got := *describeFork(draft.Image(), source, &ForkTopic{Source: "t", Name: "new"}).Configs["leader.racks"]; got != "here" {
		t.Errorf("got the racks %q, want %q", got, "here")
	}
}
