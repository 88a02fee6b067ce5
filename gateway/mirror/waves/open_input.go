package waves

import (
	"context"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/mirror/importer"
)

// A group may move after its input, which another move, a failover or the end of an import has opened here. From that point on, the two
// clusters have different records at the same offsets. An offset beyond it would skip those of this cluster.

// compareOpenInput finds that point for the inputs whose move has not recorded it, and warns of the groups that are beyond it.
func (a *arrival) compareOpenInput(ctx context.Context) error {
	a.shared = offsets{}
	var unrecorded []string
	for _, topic := range inputOf(a.usage, a.seen.groups) {
		if owner := a.ownerOf(resource{name: topic}); a.wasReset(topic) {
			a.warn("%s was deleted since its move, so the groups get no offsets in it", topic)
		} else if owner != nil && owner.State == importer.Moved {
			a.shared[topic] = owner.Topics[topic].Shared
		} else if a.topics[topic].State == importer.Finished {
			unrecorded = append(unrecorded, topic)
		}
	}
	ends, err := a.source.ends(ctx, unrecorded)
	if err == nil && len(ends) > 0 {
		err = a.importer.ConfirmShared(ctx, ends)
	}
	if err != nil {
		return fmt.Errorf("comparing %s in both clusters: %w; nothing was changed", importer.SomeOf(unrecorded), err)
	}
	maps.Copy(a.shared, ends)
	for _, name := range a.usage.Groups {
		for _, o := range a.seen.groups[name].offsets {
			if a.continuation(o) < o.At {
				a.warn("group %q has read records of %s that only the source has: it continues where the two clusters begin to differ",
					name, o.Topic)
			}
		}
	}
	return nil
}

// continuation returns the offset here for one of the source.
func (a *arrival) continuation(o kadm.Offset) int64 {
	if _, open := a.shared[o.Topic]; open {
		return min(o.At, a.shared.at(o.Topic, o.Partition))
	}
	return o.At
}
