package clientconfig

import (
	"errors"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"strings"

	"github.com/troupe/troupe/gateway/client"
)

// Records are the properties that decide which records are read, and where they are stored. Only the commands that they concern validate
// them.
type Records struct {
	isolation, partitioner, partitionerClass, ignoresKeys string
}

func readRecords(get func(names ...string) string) Records {
	return Records{get("isolation.level"), get("partitioner"), get("partitioner.class"), get("partitioner.ignore.keys")}
}

// ReadsCommitted reports whether a consumer leaves out uncommitted records, as it does by default.
func (r Records) ReadsCommitted() (bool, error) {
	switch strings.ToLower(r.isolation) {
	case "", "read_committed":
		return true, nil
	case "read_uncommitted":
		return false, nil
	}
	return false, errors.New("invalid isolation.level: want read_committed or read_uncommitted")
}

// Partitioner returns how the file's application chooses partitions, or nil if it does so as client.ByKey.
func (r Records) Partitioner() (client.Partitioner, error) {
	if r.partitionerClass != "" && r.partitionerClass != "org.apache.kafka.clients.producer.internals.DefaultPartitioner" {
		return nil, fmt.Errorf("partitioner.class %s is not supported", r.partitionerClass)
	}
	name := r.partitioner
	if strings.EqualFold(r.ignoresKeys, "true") {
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
