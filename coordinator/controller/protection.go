package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// checkProtectionLevel rejects the configs of deletion protection while the next controller may be one that ignores them.
func (r *round) checkProtectionLevel(t msg.ResourceType, key string) error {
	level := r.image().Level()
	if level < metadata.ProtectionLevel && (key == configs.DeletionProtection || key == configs.DefaultDeletionProtection) {
		return msg.Errorf(configError(t), "%s needs feature level %d, and the cluster has %d: upgrade all nodes", key,
			metadata.ProtectionLevel, level)
	}
	return nil
}

// checkUnprotected rejects the deletion of a protected topic. A static default waits for the level at which topics can override it.
func (r *round) checkUnprotected(t *metadata.Topic) error {
	if r.image().Level() < metadata.ProtectionLevel || !r.node.Protects(r.image(), t.Name) || r.isRebuilt(t) {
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
