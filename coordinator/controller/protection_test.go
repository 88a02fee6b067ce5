package controller

import (
	"testing"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func TestDeletionProtectionBeginsWithItsFeatureLevel(t *testing.T) {
	for level, want := range map[int]bool{metadata.ProtectionLevel - 1: false, metadata.ProtectionLevel: true} {
		s := newLeadingCore("d")
		s.core.static[configs.DefaultDeletionProtection] = "TRUE"
		r := s.core.newRound()
		r.draft = metadatatest.AtLevel(t, level).Image().Draft()
		if err := r.checkUnprotected(&metadata.Topic{Name: "t"}); (err != nil) != want {
			t.Errorf("deleting at level %d: got %v, want an error: %v", level, err, want)
		}
		for resource, key := range map[msg.ResourceType]string{
			msg.TopicResource: configs.DeletionProtection, msg.BrokerResource: configs.DefaultDeletionProtection,
		} {
			set := map[string]string{key: "true"}
			if err := r.checkOverrides(resource, "", set, set); (err == nil) != want {
				t.Errorf("setting %s at level %d: got %v, want success: %v", key, level, err, want)
			}
		}
	}
}
