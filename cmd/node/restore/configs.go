package restore

import (
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/backup"
	"github.com/troupe/troupe/gateway/mirror/kinds"
)

// defaults returns those of topics at the point, and now.
func (t *topicRestore) defaults() backup.Defaults {
	return backup.Defaults{Original: topicDefaults(t.point.original().Topic(t.point.image, "")),
		Here: topicDefaults(t.o.Admin.Configs.Topic(t.o.Admin.Image(), ""))}
}

func topicDefaults(layers configs.Layers) map[string]string {
	values := map[string]string{}
	for _, k := range configs.Keys(msg.TopicResource) {
		if v := configs.Resolve(msg.TopicResource, k.Name, layers); v.Value != nil && kinds.OfConfig(k.Name) == kinds.TopicConfigs {
			values[k.Name] = *v.Value
		}
	}
	return values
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
