package configs

import (
	"fmt"

	"github.com/troupe/troupe/actors/msg"
)

// The limits of key indexes: a topic config and a broker config.
const (
	MaxKeys        = "conditional.writes.max.keys"
	MaxKeysPerNode = "conditional.writes.max.keys.per.node"
)

var conditionTopicKeys = []*Key{
	{
		Name: msg.ConditionsConfig, Type: String, Default: is("none"), allowed: oneOf(msg.ConditionModes...),
		Doc: "Not in Kafka: the conditions that records may have in their Troupe-If headers. partition allows one on the partition's " +
			"end offset. key also allows those on the record's key, and lookups by key: each leader then keeps an index of its keys " +
			"in memory, and the topic takes no transactions and no further partitions. With key, a topic gets misplaced.keys=reject " +
			"and retention.ms=-1, unless it has these configs.",
	},
	{
		Name: MaxKeys, Type: Long, Default: is("10000000"), allowed: atLeast(1),
		Doc: "Not in Kafka: how many keys a partition may have if conditional.writes is key. A batch with a further key is rejected " +
			"with POLICY_VIOLATION. Existing keys can still be written and deleted.",
	},
	{
		Name: msg.MisplacedKeysConfig, Type: String, Default: is("auto"), allowed: oneOf("auto", "ignore", "warn", "reject"), whenSet: true,
		Doc: "Not in Kafka: what happens to a record that is not in the partition that Kafka's Java producer chooses for its key. warn " +
			"logs and counts it; with reject its batch fails with INVALID_RECORD, and the topic takes no further partitions. auto is " +
			"warn with conditional.writes=key or delayed delivery, and otherwise ignore. A staging topic follows its target.",
	},
}

var conditionBrokerKeys = []*Key{
	{
		Name: MaxKeysPerNode, Type: Long, Default: is("20000000"), allowed: between(1, 1<<40), ReadOnly: true,
		Doc: "Not in Kafka: how many keys the key indexes of all partitions that the node leads may have before new keys are " +
			"rejected. Each takes up to 50 bytes, and the limit is reduced to what fits into a fifth of --memory. Indexes that are " +
			"rebuilt after a failover may exceed it by half.",
	},
}

// readConditions sets the fields for conditional writes. A copy takes its records as the original has decided them, without conditions.
func (r topicReader) readConditions(c *msg.TopicConfig) {
	if !c.StoredBatches {
		c.Conditions = msg.ParseConditionMode(r.read(msg.ConditionsConfig).text)
	}
	if c.Conditions != msg.NoConditions {
		c.MaxKeys = r.read(MaxKeys).whole
		c.TrustCompressed = false // all records are read anyway, and their offsets must be right
	}
}

// MisplacedKeys returns what a topic with these overrides does about misplaced keys.
func MisplacedKeys(overrides map[string]string) (checks, rejects bool) {
	mode := trim(overrides[msg.MisplacedKeysConfig])
	if mode == "" || mode == "auto" {
		return msg.ParseConditionMode(overrides[msg.ConditionsConfig]) == msg.KeyConditions || DelaySource(overrides) != "", false
	}
	return mode != "ignore", mode == "reject"
}

// HasKeyIndex reports whether a topic with these overrides has conditional.writes=key.
func HasKeyIndex(overrides map[string]string) bool {
	return msg.ParseConditionMode(overrides[msg.ConditionsConfig]) == msg.KeyConditions
}

// AddKeyIndexDefaults completes the overrides that a topic has after a change, so that no key passes as absent because it has expired, or
// is in another partition. A default applies when the topic gets its index, and in place of an override that is removed. A copy keeps its
// original's rule of placement, and so does a topic with keepsPlacement. A linked topic follows its source in all.
func AddKeyIndexDefaults(before, after map[string]string, keepsPlacement bool) {
	if !HasKeyIndex(after) || msg.LinkOf(after) != "" {
		return
	}
	add := func(name, value string, applies bool) {
		_, had := before[name]
		if _, has := after[name]; !has && (had || applies) {
			after[name] = value
		}
	}
	isCopy := before[msg.StoredBatchesConfig] == "true" || after[msg.StoredBatchesConfig] == "true"
	add(msg.MisplacedKeysConfig, "reject", !HasKeyIndex(before) && !isCopy && !keepsPlacement)
	add("retention.ms", "-1", !HasKeyIndex(before) || msg.LinkOf(before) != "")
}

// CheckNewKeyIndex rejects a key index for an existing topic whose keys may lie in other partitions than the index looks in. The metadata
// can't tell, so a change vouches for the keys by naming misplaced.keys. Copies follow their originals.
func CheckNewKeyIndex(topic string, partitions int, before, after map[string]string, namesPlacement bool) error {
	_, rejected := MisplacedKeys(before)
	isCopy := before[msg.StoredBatchesConfig] == "true" || msg.LinkOf(before) != ""
	if !HasKeyIndex(after) || HasKeyIndex(before) || partitions == 1 || rejected || namesPlacement || isCopy {
		return nil
	}
	return fmt.Errorf("topic %s can't get a key index yet: if it has grown since its first record, or a producer has used another "+
		"partitioner than Java's, its keys would pass as absent. Produce its records to a new topic with %s=key. If it is empty, or "+
		"neither has happened, set %s=reject in the same change", topic, msg.ConditionsConfig, msg.MisplacedKeysConfig)
}
