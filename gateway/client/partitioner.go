package client

import "github.com/troupe/troupe/gateway/broker/model"

// Partitioner chooses the partition of a message, from 0 to partitions-1. It is called concurrently. A negative
// result leaves the choice to the publisher, which uses one partition for a while and then another (KIP-480). Whether
// the result is negative must not depend on the number of partitions. It must not call its publisher.
type Partitioner func(m *Message, partitions int) int32

// ByKey sends all messages with the same key to one partition, chosen as in Kafka's Java client (murmur2), and leaves
// messages without a key to the publisher. It is the default. When partitions are added, keys may belong to other
// partitions than before, so a topic that relies on the order by key should keep its number of partitions.
func ByKey(m *Message, partitions int) int32 {
	if m.Key == nil {
		return -1
	}
	return model.PartitionOf(m.Key, partitions)
}

// ByPartition uses Message.Partition.
func ByPartition(m *Message, _ int) int32 { return m.Partition }
