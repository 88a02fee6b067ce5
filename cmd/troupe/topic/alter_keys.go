package topic

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// keyIndexWarning returns the warning for configs that give a key index to a topic whose keys may be misplaced, or "". It must be called
// before the change. The metadata does not record whether a topic has grown, but one with a single partition has not.
func keyIndexWarning(ctx context.Context, admin *kadm.Client, topic kadm.TopicDetail, set map[string]string) string {
	if msg.ParseConditionMode(set[msg.ConditionsConfig]) != msg.KeyConditions || len(topic.Partitions) == 1 {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // the change must not wait for a partition that is offline
	defer cancel()
	before, _ := kafkaclient.ConfigsOfTopic(ctx, admin, topic.Topic) // if they are unknown, the index may be new
	if mode := before[msg.ConditionsConfig]; msg.ParseConditionMode(mode.MaybeValue()) == msg.KeyConditions {
		return ""
	}
	if isKnownEmpty(ctx, admin, topic.Topic) {
		return ""
	}
	return fmt.Sprintf("warning: a key index looks for each key in one partition. If %s got more partitions after its first records, or "+
		"a producer used another partitioner, existing keys can pass as absent in lookups and conditions; in that case, produce its "+
		"records to a new topic with %s=key\n", topic.Topic, msg.ConditionsConfig)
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
