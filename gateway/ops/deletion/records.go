package deletion

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// Before says where the records begin that stay: at an offset, or else at a time, or else at the end of the log.
type Before struct {
	Offset *int64
	Time   *time.Time
}

// Cut is the deletion of a partition's records from Start up to NewStart. Both are -1 if they are not known.
type Cut struct {
	kafkaclient.Partition
	Start, NewStart int64
	Err             error
}

// Records returns how many records are deleted.
func (c Cut) Records() int64 {
	if c.Err != nil {
		return 0
	}
	return c.NewStart - c.Start
}

// Plan returns a cut for each partition, with an error for those that can't be cut.
//
// Timestamps in a log are not ordered, and only a prefix can be deleted. So a cut by time ends at the first record that is not older than
// the time, and older records behind that one stay. It never passes the end that the log had before the search, as a newer record may
// have arrived since.
func Plan(ctx context.Context, cluster kafkaclient.Cluster, m *kafkaclient.Metadata, partitions []kafkaclient.Partition,
	before Before) []Cut {
	rejected := rejections(ctx, cluster, m)
	ends := cluster.OffsetsAt(ctx, m, partitions, kafkaclient.LogEnd)
	online := slices.DeleteFunc(slices.Clone(partitions), func(p kafkaclient.Partition) bool { return ends[p].Err != nil })
	starts := cluster.OffsetsAt(ctx, m, online, kafkaclient.LogStart)
	kept := ends
	if before.Time != nil {
		kept = cluster.OffsetsAt(ctx, m, online, max(0, before.Time.UnixMilli()))
	}
	cuts := make([]Cut, len(partitions))
	for i, p := range partitions {
		cuts[i] = Cut{p, -1, -1, cmp.Or(rejected[p.Topic], ends[p].Err, starts[p].Err, kept[p].Err)}
		offset := firstKept(kept[p].At, ends[p].At)
		if before.Offset != nil {
			offset = *before.Offset
		}
		if cuts[i].Err == nil && offset > ends[p].At {
			cuts[i].Err = fmt.Errorf("invalid offset: got %d, want at most %d, the end of the log", offset, ends[p].At)
		}
		if cuts[i].Err == nil {
			cuts[i].Start, cuts[i].NewStart = starts[p].At, max(starts[p].At, offset)
		}
	}
	return cuts
}

// rejections returns why the nodes would not delete the records of some topics, as far as the client may see their configs.
func rejections(ctx context.Context, cluster kafkaclient.Cluster, m *kafkaclient.Metadata) map[string]error {
	all := map[string]error{}
	for topic, described := range cluster.TopicConfigs(ctx, m.Responder, m.Topics.Names(), topicKeys...) {
		switch config := configs.Topic(layersOf(described)); {
		case m.Topics[topic].IsInternal:
			all[topic] = fmt.Errorf("%s is an internal topic, and needs all of its records", topic)
		case config.Compact && !config.Delete:
			all[topic] = fmt.Errorf("%s has cleanup.policy=compact, so only compaction deletes its records", topic)
		}
	}
	return all
}

// Execute carries out the cuts without an error, and sets the error of those that fail.
func Execute(ctx context.Context, cluster kafkaclient.Cluster, m *kafkaclient.Metadata, cuts []Cut) {
	before := map[kafkaclient.Partition]int64{}
	for _, c := range cuts {
		if c.Records() > 0 {
			before[c.Partition] = c.NewStart
		}
	}
	deleted := cluster.DeleteRecords(ctx, m, before)
	for i, c := range cuts {
		cuts[i].Err = cmp.Or(c.Err, deleted[c.Partition].Err)
	}
}
