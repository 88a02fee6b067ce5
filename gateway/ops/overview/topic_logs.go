package overview

import "github.com/twmb/franz-go/pkg/kadm"

// TopicLogs measures the lags of many groups in one topic, each at the cost of its committed offsets.
type TopicLogs struct {
	// Starts and Ends are by partition, and -1 if they are not known.
	Starts, Ends []int64
	// records is what the logs hold in all, or -1.
	records int64
}

// NewTopicLogs takes the offsets of a topic from the responses to ListOffsets.
func NewTopicLogs(topic string, partitions int, starts, ends kadm.ListedOffsets) (t TopicLogs) {
	for n := range int32(partitions) {
		t.Starts, t.Ends = append(t.Starts, OffsetIn(starts, topic, n)), append(t.Ends, OffsetIn(ends, topic, n))
		if held := t.PartitionLag(n, -1); held < 0 || t.records < 0 {
			t.records = -1
		} else {
			t.records += held
		}
	}
	return t
}

// PartitionLag returns the lag in a partition of the topic, or -1. committed is -1 if there is no offset.
func (t TopicLogs) PartitionLag(n int32, committed int64) int64 {
	if t.Starts[n] < 0 || t.Ends[n] < 0 {
		return -1
	}
	return t.Ends[n] - Range{Start: t.Starts[n], End: t.Ends[n]}.Nearest(committed)
}

// Lag returns the sum over all partitions, or -1. Those without a committed offset count from the start of their log.
func (t TopicLogs) Lag(committed map[int32]kadm.OffsetResponse) int64 {
	if t.records < 0 {
		return -1
	}
	lag := t.records
	for n, o := range committed {
		if o.Err != nil {
			return -1
		}
		if n >= 0 && int(n) < len(t.Ends) {
			lag += t.PartitionLag(n, o.At) - t.PartitionLag(n, -1)
		}
	}
	return lag
}

// OffsetIn returns the offset of a partition, or -1 if its request has failed.
func OffsetIn(listed kadm.ListedOffsets, topic string, partition int32) int64 {
	if o, found := listed.Lookup(topic, partition); found && o.Err == nil {
		return o.Offset
	}
	return -1
}
