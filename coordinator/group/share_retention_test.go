package group

import (
	"maps"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

func TestDeletedOffsetsWithoutAnOwnerAreLostUnlessTheTopicIsACopy(t *testing.T) {
	for isCopy, want := range map[string]int64{"false": 3, "true": 0} {
		s := newShareTest(t, 1)
		start := s.load(0).State.Start
		s.apply(metadata.SetConfig(msg.TopicResource, "t", msg.StoredBatchesConfig, isCopy))
		s.advance(msg.ShareReportLife)
		got := msg.DescribedShare{Topic: "t", TopicID: topicNamed("t")}
		for range 2 {
			s.core.describeRetention("g", &got, start+3)
		}
		if got.Lost != want || s.core.retention.lost != want {
			t.Errorf("copy %s: got %d lost and the metric %d, want %d", isCopy, got.Lost, s.core.retention.lost, want)
		}
	}
}

func TestAddedPartitionGetsAStateWithoutAWorker(t *testing.T) {
	s := newShareTest(t, 2)
	s.load(0)
	s.topic("t", 4)
	s.load(3)
	g, k, err := s.core.shareGroup("g", false)
	if err != nil {
		t.Fatal(err)
	}
	s.core.adoptAddedPartitions(g, k)
	got := map[int32]int64{}
	for at, state := range k.states {
		got[at.partition] = state.Start
	}
	if want := (map[int32]int64{0: 7, 2: 0, 3: 2}); !maps.Equal(got, want) {
		t.Errorf("got the starts %v, want %v", got, want)
	}
}
