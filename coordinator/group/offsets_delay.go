package group

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

// cursorMetadata begins the metadata that the scheduler of a staging partition commits (gateway/due).
const cursorMetadata = "delay/"

// hasCursor reports whether an offset is a scheduler's, which would deliver records again without it. Schedulers are no members, so
// their group looks empty. A copy that is being imported or linked has no scheduler.
func (c *core) hasCursor(id string, at namedPartition) bool {
	if topic, ours := strings.CutPrefix(id, msg.DelayGroupPrefix); !ours || topic != at.topic {
		return false
	}
	g, overrides := c.groups[id], c.image.Overrides(msg.TopicResource, at.topic)
	if g == nil || configs.DelayTarget(overrides) == "" || overrides[msg.StoredBatchesConfig] == "true" {
		return false
	}
	v, _ := g.offsets.get(at)
	return strings.HasPrefix(v.metadata, cursorMetadata) || g.isPending(at)
}

// checkNoCursors returns an error if a scheduler needs a group.
func (c *core) checkNoCursors(id string) error {
	t, exists := c.image.Topic(strings.TrimPrefix(id, msg.DelayGroupPrefix))
	for p := int32(0); exists && t.Has(p); p++ {
		if c.hasCursor(id, namedPartition{t.Name, p}) {
			return errCursor(kerr.NonEmptyGroup, t.Name)
		}
	}
	return nil
}

func errCursor(code *kerr.Error, topic string) error {
	return msg.Errorf(code, "the group's offsets say which records of the staging topic %s were delivered: delete that topic first", topic)
}
