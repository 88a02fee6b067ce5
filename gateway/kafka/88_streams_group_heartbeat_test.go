package kafka

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/coordinator/metadata"
)

func TestStreamsGroupsAreAdvertisedFromTheirFeatureLevel(t *testing.T) {
	for level, want := range map[int]bool{metadata.QueuesLevel: false, metadata.StreamsGroupsLevel: true} {
		for _, key := range []kmsg.Key{kmsg.StreamsGroupHeartbeat, kmsg.StreamsGroupDescribe} {
			got := slices.ContainsFunc(advertisedAPIs(level), func(a kmsg.ApiVersionsResponseApiKey) bool { return a.ApiKey == int16(key) })
			if got != want {
				t.Errorf("%s at level %d: got advertised %t, want %t", key.Name(), level, got, want)
			}
		}
	}
}
