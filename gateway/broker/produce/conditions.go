package produce

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// CheckConditional returns why a node can't pass a conditional record on to a leader, which checks the rest. placed means that the
// record names its partition, or has a key that determines it.
func CheckConditional(topic *metadata.Topic, placed bool) error {
	if !placed && len(topic.Partitions) > 1 {
		return msg.Errorf(kerr.InvalidRequest, "publishing to %s: a conditional write needs a key or a partition; nothing was appended",
			topic.Name)
	}
	return nil
}
