package restore

import (
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/kinds"
)

// inheritPolicy keeps the cleanup.policy that the topic had as a default, if the cluster has another default by now.
func (t *topicRestore) inheritPolicy() {
	const key = "cleanup.policy"
	then := configs.Resolve(msg.TopicResource, key, t.point.original().Topic(t.point.image, t.source.Name))
	now := configs.Resolve(msg.TopicResource, key, t.o.Admin.Configs.Topic(t.o.Admin.Image(), ""))
	if *then.Value != *now.Value {
		t.configs[key] = *then.Value
	}
}

// noteHistoryStarts guards the topic against forks of a past that it lacks. A point does not say how far its topics were compacted.
func (t *topicRestore) noteHistoryStarts() {
	compacted := t.point.isCompacted(t.source)
	starts := kinds.HistoryStarts(t.source, t.point.image.Overrides(msg.TopicResource, t.source.Name), compacted)
	lacksPast := false
	for p := range starts {
		if end := t.point.partition(t.source.ID, int32(p)).End; compacted || end < starts[p] {
			starts[p] = end
		}
		lacksPast = lacksPast || starts[p] > 0
	}
	if lacksPast {
		kinds.NoteHistoryStarts(t.o.Admin.Image(), t.configs, starts)
	}
}
