package anygroup

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
)

const (
	coordinatorBackoff = 100 * time.Millisecond
	// coordinatorWait outlasts the 5 s in which a new coordinator waits for the reports of a share group's workers.
	coordinatorWait = 10 * time.Second
)

// AtCoordinator repeats a request while its error says that the group's coordinator has moved, or is loading. It is for OffsetDelete,
// AlterShareGroupOffsets and DeleteShareGroupOffsets, which franz-go neither retries, nor takes as a reason to look for the coordinator.
func AtCoordinator[T any](ctx context.Context, admin *kadm.Client, group string, request func() (T, error)) (T, error) {
	result, err := request()
	waiting, cancel := context.WithTimeout(ctx, coordinatorWait)
	defer cancel()
	for errors.Is(err, kerr.NotCoordinator) || errors.Is(err, kerr.CoordinatorLoadInProgress) {
		// This makes franz-go look for the coordinator. Its error may only say that the group is new, so the next attempt decides.
		_, _ = admin.DescribeGroups(waiting, group)
		if !clock.Sleep(waiting, clock.System(), coordinatorBackoff) {
			break
		}
		result, err = request()
	}
	return result, err
}

// DeleteOffsets deletes committed offsets of a consumer group.
func DeleteOffsets(ctx context.Context, admin *kadm.Client, group string, partitions kadm.TopicsSet) (kadm.DeleteOffsetsResponses, error) {
	return AtCoordinator(ctx, admin, group, func() (kadm.DeleteOffsetsResponses, error) {
		return admin.DeleteOffsets(ctx, group, partitions)
	})
}

// DeleteShareOffsets deletes what a share group without members has stored about topics.
func DeleteShareOffsets(ctx context.Context, admin *kadm.Client, group string, topics ...string) error {
	deleted, err := AtCoordinator(ctx, admin, group, func() (kadm.DeleteShareGroupOffsetsResponses, error) {
		return admin.DeleteShareGroupOffsets(ctx, group, topics...)
	})
	if err != nil {
		return err
	}
	return deleted.Error()
}
