package client

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/validate/rules"
	"github.com/troupe/troupe/wal/record"
)

// A Memory rejects what nodes reject, by their own rules where these are pure. A table in test/clients/sdk/inputs_test.go compares the two.
// The callers of the methods in this file hold mu.

// maxNewPartitions is how many partitions a node creates for one request.
const maxNewPartitions = 10_000

func checkNewPartitions(operation string, n int) error {
	if n > maxNewPartitions {
		return errorf(kerr.PolicyViolation, "%s: got %d new partitions, want at most %d at a time", operation, n, maxNewPartitions)
	}
	return nil
}

func (m *Memory) checkNewTopicName(operation, name string) error {
	switch {
	case name == msg.MetadataTopic:
		return errorf(kerr.InvalidRequest, "%s: the name is reserved for the cluster's metadata", operation)
	case !msg.ValidTopicName(name):
		return errorf(kerr.InvalidTopicException, "%s: invalid topic name", operation)
	case m.topics[name] != nil:
		return errorf(kerr.TopicAlreadyExists, "%s: there is one", operation)
	}
	inMetrics := strings.ReplaceAll(name, ".", "_")
	for other := range m.topics {
		if strings.ReplaceAll(other, ".", "_") == inMetrics {
			return errorf(kerr.InvalidTopicException, "%s: the name collides with topic %s, as '.' and '_' count as the same character",
				operation, other)
		}
	}
	return nil
}

// configInForce returns a topic's parsed configs with those that depend on partition counts, and on the target of a staging topic.
func (m *Memory) configInForce(topic string) msg.TopicConfig {
	t := m.topics[topic]
	config, keysOf := t.parsed, t
	if config.Delay.Target != "" {
		to, err := m.findStaging(topic)
		if err != nil {
			config.Delay.Closed = fmt.Sprintf("its target %s is missing, or lacks %s=%s", config.Delay.Target, msg.DelaySourceConfig, topic)
			return config
		}
		keysOf = m.topics[to.target]
		rules.AdoptTarget(&config, &keysOf.parsed)
	}
	if _, rejects := configs.MisplacedKeys(keysOf.configs); len(keysOf.partitions) == len(t.partitions) {
		config.Placement = msg.KeyPlacement{Partitions: len(t.partitions), Rejects: rejects}
	}
	return config
}

// checkMessages checks messages for a partition of an existing topic. batch has them as they would be sent.
func (b *memoryBackend) checkMessages(operation string, partition int32, batch record.Batch, messages ...Message) error {
	config, now := b.configInForce(messages[0].Topic), b.cfg.clock.Now()
	if config.StoredBatches {
		return errorf(kerr.InvalidRecord, "%s: the topic has %s=true, and takes only copies", operation, msg.StoredBatchesConfig)
	}
	if len(batch) > config.MaxMessageBytes {
		return errorf(kerr.MessageTooLarge, "%s: the batch takes %d bytes, where max.message.bytes is %d", operation, len(batch),
			config.MaxMessageBytes)
	}
	for _, m := range messages {
		r := m.record()
		bad := cmp.Or(rules.CheckRecord(&r, &config, now), rules.CheckKey(r.Key, partition, config.Placement),
			rules.CheckSchemaIDs(&r, &config))
		if bad != nil {
			return errorf(bad.Code, "%s: %s", operation, bad.Message)
		}
	}
	return nil
}

// checkRoomForKeys rejects messages with more new keys than the partition's key index may take.
func (t *memoryTopic) checkRoomForKeys(operation string, partition int32, messages ...Message) error {
	log := t.partitions[partition]
	if !t.hasKeyIndex() || int64(len(log)+len(messages)) <= t.parsed.MaxKeys {
		return nil
	}
	keys := map[string]bool{}
	enter := func(m *Message) (added bool) {
		before := len(keys)
		switch {
		case m.Key == nil:
		case m.Value == nil:
			delete(keys, string(m.Key))
		default:
			keys[string(m.Key)] = true
		}
		return len(keys) > before
	}
	for i := range log {
		if log[i].transaction.visible() {
			enter(&log[i].Message)
		}
	}
	for i := range messages {
		if added := enter(&messages[i]); added && int64(len(keys)) > t.parsed.MaxKeys {
			return errorf(kerr.PolicyViolation, "%s: partition %d may have %d keys: raise %s, or delete keys", operation, partition,
				t.parsed.MaxKeys, configs.MaxKeys)
		}
	}
	return nil
}
