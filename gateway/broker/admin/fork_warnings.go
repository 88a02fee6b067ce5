package admin

import (
	"fmt"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/mirror/kinds"
)

// warnOfDelays names the delayed delivery that a fork does not take part in.
func warnOfDelays(image *metadata.Image, q *ForkTopic) []string {
	if !configs.UsesDelays(image.Overrides(msg.TopicResource, q.Source)) || configs.UsesDelays(q.Configs) {
		return nil
	}
	return []string{fmt.Sprintf("the fork is without the %s of %s: %s", kinds.Delays.Name, q.Source, kinds.Delays.In(kinds.Fork).Note)}
}
