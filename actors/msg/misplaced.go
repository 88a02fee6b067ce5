package msg

// MisplacedKeysConfig is the topic config for records that are not in the partition that murmur2 chooses for their key.
const MisplacedKeysConfig = "misplaced.keys"

// KeyPlacement is the part of TopicConfig for such records. It depends on other topics, so only the configs of gateway/validate have it.
type KeyPlacement struct {
	// Partitions is the topic's number of partitions, or 0 if keys are not checked.
	Partitions int
	Rejects    bool
}
