package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// checkNewTopicName checks that a topic may have the name, that the name is free, and that it doesn't collide with another
// one in metric names.
func checkNewTopicName(image *metadata.Image, name string) error {
	if name == msg.MetadataTopic {
		return msg.Errorf(kerr.InvalidRequest, "Creation of internal topic %s is prohibited.", msg.MetadataTopic)
	}
	if err := msg.CheckTopicName(name); err != nil {
		return err
	}
	if _, ok := image.Topic(name); ok {
		return msg.Errorf(kerr.TopicAlreadyExists, "Topic '%s' already exists.", name)
	}
	if _, ok := image.Colliding(name); ok {
		return msg.Errorf(kerr.InvalidTopicException,
			"Topic '%s' collides with an existing topic, as '.' and '_' count as the same character.", name)
	}
	return nil
}

// duplicates returns the names that occur more than once.
func duplicates(names []string) map[string]bool {
	seen := make(map[string]bool, len(names))
	twice := map[string]bool{}
	for _, name := range names {
		if seen[name] {
			twice[name] = true
		}
		seen[name] = true
	}
	return twice
}
