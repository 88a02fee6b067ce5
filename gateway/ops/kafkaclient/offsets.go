package kafkaclient

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
)

// CompleteOffsets takes the result of one of kadm's lookups of offsets, and fails it if any partition has failed. The error names
// the first of these, which that of kadm does not.
func CompleteOffsets(listed kadm.ListedOffsets, err error) (kadm.ListedOffsets, error) {
	if err != nil {
		return listed, err
	}
	for _, topic := range slices.Sorted(maps.Keys(listed)) {
		for _, p := range slices.Sorted(maps.Keys(listed[topic])) {
			if err := listed[topic][p].Err; err != nil && p < 0 {
				return listed, fmt.Errorf("requesting the offsets of %s: %w", topic, err)
			} else if err != nil {
				return listed, fmt.Errorf("requesting the offsets of partition %d of %s: %w", p, topic, err)
			}
		}
	}
	return listed, nil
}
