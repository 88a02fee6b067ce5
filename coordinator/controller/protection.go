package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// checkUnprotected rejects the deletion of a protected topic.
func (r *round) checkUnprotected(t *metadata.Topic) error {
	if !r.node.Protects(r.image(), t.Name) || r.isRebuilt(t) {
		return nil
	}
	return msg.Errorf(kerr.PolicyViolation, "topic %s is protected from deletion: set its config %s to false first", t.Name,
		configs.DeletionProtection)
}

// isRebuilt reports whether a failback has forked a topic in order to delete it, and to create it again with its configs.
func (r *round) isRebuilt(t *metadata.Topic) bool {
	return slices.ContainsFunc(r.image().Links(), func(link *msg.ClusterLink) bool {
		entry := link.Topics[t.Name]
		_, forked := r.image().Topic(entry.Fork)
		return entry.State == msg.TopicRewinding && entry.ID == t.ID && forked
	})
}
