package produce

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// CheckConditional returns why a node can't pass a conditional record on to a leader, which checks the rest. placed means that the
// record names its partition, or has a key that determines it.
func CheckConditional(image *metadata.Image, topic *metadata.Topic, placed bool) error {
	switch {
	case image.Level() < metadata.QueuesLevel: // the leader may be a node that ignores conditions
		return msg.Errorf(kerr.InvalidRequest, "publishing to %s: conditions need feature level %d, and the cluster has %d; nothing was "+
			"appended, upgrade all nodes", topic.Name, metadata.QueuesLevel, image.Level())
	case !placed && len(topic.Partitions) > 1:
		return msg.Errorf(kerr.InvalidRequest, "publishing to %s: a conditional write needs a key or a partition; nothing was appended",
			topic.Name)
	}
	return nil
}
