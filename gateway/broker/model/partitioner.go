package model

import "encoding/binary"

// PartitionOf returns the partition for a key: the one that Kafka's Java producer picks
// (BuiltInPartitioner.partitionForKey). Records with the same key thus share a partition, whichever client wrote them.
func PartitionOf(key []byte, partitions int) int32 {
	return int32(int(murmur2(key)&0x7fffffff) % partitions)
}

// PartitionFor returns the partition for a record with a key, or else with a message id, as its repetition must reach the same partition
// to be recognized. decided is false for a record with neither.
func PartitionFor(key, id []byte, partitions int) (partition int32, decided bool) {
	switch {
	case key != nil:
		return PartitionOf(key, partitions), true
	case len(id) > 0:
		return PartitionOf(id, partitions), true
	}
	return 0, false
}

// Misplaced reports whether a record with a key is in another partition than PartitionOf chooses.
func Misplaced(key []byte, partition int32, partitions int) bool {
	return key != nil && partitions > 1 && PartitionOf(key, partitions) != partition
}

// SpreadPartition is PartitionOf for a record that is copied from an offset. Without a key, that offset is hashed: offsets may have a
// stride, as between transaction markers.
func SpreadPartition(key []byte, offset int64, partitions int) int32 {
	if key == nil {
		key = binary.LittleEndian.AppendUint64(make([]byte, 0, 8), uint64(offset))
	}
	return PartitionOf(key, partitions)
}

// murmur2 is Austin Appleby's 32-bit MurmurHash2 with Kafka's seed (org.apache.kafka.common.utils.Utils).
func murmur2(data []byte) uint32 {
	const seed, m, r = 0x9747b28c, 0x5bd1e995, 24
	h := seed ^ uint32(len(data))
	for ; len(data) >= 4; data = data[4:] {
		k := binary.LittleEndian.Uint32(data) * m
		k ^= k >> r
		h = h*m ^ k*m
	}
	switch len(data) {
	case 3:
		h ^= uint32(data[2]) << 16
		fallthrough
	case 2:
		h ^= uint32(data[1]) << 8
		fallthrough
	case 1:
		h = (h ^ uint32(data[0])) * m
	}
	h = (h ^ h>>13) * m
	return h ^ h>>15
}
