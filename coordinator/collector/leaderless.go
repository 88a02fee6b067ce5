package collector

import (
	"errors"
	"slices"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// leaderOf returns the leader of a partition, if that lives. Nobody announces that the last replica is gone.
func leaderOf(image *metadata.Image, directory msg.Directory, id msg.TopicPartition) (_ msg.NodeID, lives bool) {
	l, known := directory.Leadership(id)
	return l.Leader, known && image.Alive(l.Leader)
}

// LeaderlessTopics returns the topics that prevent restore points, because one of their partitions has no leader.
func LeaderlessTopics(image *metadata.Image, directory msg.Directory) (names []string) {
	for _, id := range newBarrier(0, image).partitions() {
		if _, lives := leaderOf(image, directory, id); !lives {
			t, _ := image.TopicByID(id.Topic)
			names = append(names, t.Name)
		}
	}
	return slices.Compact(names)
}

func leaderlessError(image *metadata.Image, id msg.TopicPartition) error {
	reason := "it has no leader"
	if t, exists := image.TopicByID(id.Topic); exists {
		reason += ": " + configs.LeaderlessRemedy(t.Name)
	}
	return failureOf(image, id, errors.New(reason))
}
