package topic

import (
	"cmp"
	"context"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// vouchForKeys returns the configs to set, with misplaced.keys if they give a key index to an empty topic. The cluster rejects the
// change without that, since it does not look at the records. own are the topic's overrides.
func vouchForKeys(ctx context.Context, admin *kadm.Client, topic kadm.TopicDetail, own, set map[string]string) map[string]string {
	_, named := set[msg.MisplacedKeysConfig]
	if configs.CheckNewKeyIndex(topic.Topic, len(topic.Partitions), own, set, named) == nil {
		return set
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // the change must not wait for a partition that is offline
	defer cancel()
	if !isKnownEmpty(ctx, admin, topic.Topic) {
		return set
	}
	set = maps.Clone(set)
	set[msg.MisplacedKeysConfig] = cmp.Or(own[msg.MisplacedKeysConfig], "reject")
	return set
}

// isKnownEmpty reports whether all partitions of a topic have responded, and have no records.
func isKnownEmpty(ctx context.Context, admin *kadm.Client, topic string) bool {
	starts, errStarts := kafkaclient.CompleteOffsets(admin.ListStartOffsets(ctx, topic))
	ends, errEnds := kafkaclient.CompleteOffsets(admin.ListEndOffsets(ctx, topic))
	empty := errStarts == nil && errEnds == nil
	for partition, end := range ends[topic] {
		empty = empty && end.Offset == starts[topic][partition].Offset
	}
	return empty
}
