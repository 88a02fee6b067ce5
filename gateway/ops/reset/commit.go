package reset

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/ops/overview"
)

// Commit sets the offsets of a group to the To of each move. share must be set to create a share group. If the group is in use, the
// error is UNKNOWN_MEMBER_ID for a consumer group, and NON_EMPTY_GROUP for a share group.
func Commit(ctx context.Context, admin *kadm.Client, group string, share bool, moves []Move) error {
	offsets := kadm.Offsets{}
	for _, m := range moves {
		offsets.Add(kadm.Offset{Topic: m.Topic, Partition: m.Partition, At: m.To, LeaderEpoch: -1})
	}
	if !share {
		if err := commitOffsets(ctx, admin, group, offsets); !errors.Is(err, kerr.GroupIDNotFound) { // as a share group responds
			return err
		}
	}
	if err := overview.SetShareStarts(ctx, admin, group, offsets); err != nil {
		return fmt.Errorf("setting the start offsets of share group %s: %w", group, err)
	}
	return nil
}

// shownErrors bounds the text of an error, whose lines each repeat the name of the group.
const shownErrors = 20

// commitOffsets returns one error for each topic that has failed.
func commitOffsets(ctx context.Context, admin *kadm.Client, group string, offsets kadm.Offsets) error {
	responses, err := admin.CommitOffsets(ctx, group, offsets)
	if err != nil {
		return fmt.Errorf("committing offsets of group %s: %w", group, err)
	}
	var all []error
	failed := slices.DeleteFunc(responses.Sorted(), func(o kadm.OffsetResponse) bool { return o.Err == nil })
	failed = slices.CompactFunc(failed, func(a, b kadm.OffsetResponse) bool { return a.Topic == b.Topic })
	for _, o := range failed[:min(len(failed), shownErrors)] {
		all = append(all, fmt.Errorf("committing offsets of group %s: partition %d of %s: %w", group, o.Partition, o.Topic, o.Err))
	}
	return errors.Join(all...)
}
