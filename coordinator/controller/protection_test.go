package controller

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/configs"
)

func TestDeletionProtectionBeginsWithItsFeatureLevel(t *testing.T) {
	for _, founded := range []metadata.ClusterFounded{{Level: metadata.ProtectionLevel - 1}, {Level: metadata.ProtectionLevel}} {
		s := newLeadingCore("d")
		s.core.static[configs.DefaultDeletionProtection] = "TRUE"
		r, want := s.core.newRound(), founded.Level == metadata.ProtectionLevel
		r.draft, founded.ClusterID = metadata.Empty().Draft(), "c"
		if err := r.draft.Apply(founded); err != nil {
			t.Fatal(err)
		}
		if err := r.checkUnprotected(&metadata.Topic{Name: "t"}); (err != nil) != want {
			t.Errorf("deleting at level %d: got %v, want an error: %v", founded.Level, err, want)
		}
		for resource, key := range map[msg.ResourceType]string{
			msg.TopicResource: configs.DeletionProtection, msg.BrokerResource: configs.DefaultDeletionProtection,
		} {
			set := map[string]string{key: "true"}
			if err := r.checkOverrides(resource, "", set, set); (err == nil) != want {
				t.Errorf("setting %s at level %d: got %v, want success: %v", key, founded.Level, err, want)
			}
		}
	}
}
