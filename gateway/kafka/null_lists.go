package kafka

import (
	"bytes"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// mainListStart returns the position in a request's body of the list that the request is about, if Kafka does not
// allow null there. kmsg reads null as an empty list, but Kafka closes the connection. Lists after fields of variable
// length, and lists inside other lists, are not checked.
func mainListStart(key, version int16) (at int, ok bool) {
	switch kmsg.Key(key) {
	case kmsg.Fetch:
		switch {
		case version < 7:
			return 17, true
		case version < 15:
			return 25, true
		}
		return 21, true // from v15 on the replica's id is a tagged field
	case kmsg.ListOffsets:
		return min(3+int(version), 5), true // the isolation level was added in v2
	case kmsg.Metadata:
		return 0, version == 0
	case kmsg.OffsetForLeaderEpoch:
		if version >= 3 {
			return 4, true
		}
		return 0, true
	case kmsg.UpdateFeatures:
		return 4, true
	case kmsg.DescribeGroups, kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.DeleteRecords, kmsg.DescribeConfigs, kmsg.AlterConfigs,
		kmsg.CreatePartitions, kmsg.DeleteGroups, kmsg.IncrementalAlterConfigs, kmsg.DescribeQuorum, kmsg.DescribeProducers,
		kmsg.ConsumerGroupDescribe, kmsg.StreamsGroupDescribe, kmsg.DescribeTopicPartitions:
		return 0, true
	}
	return 0, false
}

// nullList returns the encoded length of a null array: -1, or in flexible versions 0, as a varint of length+1.
func nullList(flexible bool) []byte {
	if flexible {
		return []byte{0}
	}
	return []byte{0xff, 0xff, 0xff, 0xff}
}

// checkMainList returns an error if the body's main list is null.
func checkMainList(key, version int16, flexible bool, body []byte) error {
	if at, ok := mainListStart(key, version); ok && at <= len(body) && bytes.HasPrefix(body[at:], nullList(flexible)) {
		return fmt.Errorf("a %s request, version %d, has null instead of a list", kmsg.NameForKey(key), version)
	}
	return nil
}
