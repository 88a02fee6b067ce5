package produce

import (
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"strings"

	"github.com/troupe/troupe/cmd/troupe/clientconfig"
	"github.com/troupe/troupe/gateway/client"
)

// partitionerOf returns how the application of a properties file chooses partitions, or nil if it does so as client.ByKey.
func partitionerOf(r clientconfig.Records) (client.Partitioner, error) {
	if r.PartitionerClass != "" && r.PartitionerClass != "org.apache.kafka.clients.producer.internals.DefaultPartitioner" {
		return nil, fmt.Errorf("partitioner.class %s is not supported", r.PartitionerClass)
	}
	name := r.Partitioner
	if strings.EqualFold(r.IgnoresKeys, "true") {
		name = "random"
	}
	if p, known := partitioners[name]; known {
		return p, nil
	}
	return nil, fmt.Errorf("invalid partitioner: got %q, want consistent, fnv1a or murmur2, each with or without _random, or random", name)
}

// partitioners are those of librdkafka. Without _random, they hash a null key like an empty one.
var partitioners = map[string]client.Partitioner{
	"":               nil,
	"murmur2_random": nil,
	"murmur2": func(m *client.Message, n int) int32 {
		return client.ByKey(&client.Message{Key: append([]byte{}, m.Key...)}, n)
	},
	"random":            func(*client.Message, int) int32 { return -1 },
	"consistent":        byCRC32,
	"consistent_random": unless(func(key []byte) bool { return len(key) == 0 }, byCRC32),
	"fnv1a":             byFNV1a,
	"fnv1a_random":      unless(func(key []byte) bool { return key == nil }, byFNV1a),
}

func unless(isRandom func(key []byte) bool, hash client.Partitioner) client.Partitioner {
	return func(m *client.Message, n int) int32 {
		if isRandom(m.Key) {
			return -1
		}
		return hash(m, n)
	}
}

func byCRC32(m *client.Message, n int) int32 { return int32(crc32.ChecksumIEEE(m.Key) % uint32(n)) }

// byFNV1a takes the absolute value of the signed hash, as Sarama does.
func byFNV1a(m *client.Message, n int) int32 {
	h := fnv.New32a()
	h.Write(m.Key)
	signed := int64(int32(h.Sum32()))
	return int32(max(signed, -signed) % int64(n))
}
