//go:build e2e

package queues

import (
	"cmp"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/poll"
)

func TestChangesOfOffsetsFollowACoordinatorThatHasMoved(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Set("offsets.topic.num.partitions", "1"))
	createTopic(t, c, "jobs", 1, 1)
	ctx, admin, offsets := t.Context(), kadm.NewClient(connectKafka(t, c)), kadm.Offsets{}
	offsets.AddOffset("jobs", 0, 0, -1)
	moveCoordinator := func(group string) {
		described, err := admin.DescribeGroups(ctx, group) // after which the client remembers the coordinator
		must(t, err)
		next := described[group].Coordinator.NodeID%3 + 1
		_, err = admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{msg.OffsetsTopic: {0: {next}}})
		must(t, err)
		poll.Until(t, "the coordinator has moved", func() bool { return admin.FindGroupCoordinators(ctx, group)[group].NodeID == next })
	}

	must(t, admin.CommitAllOffsets(ctx, "readers", offsets))
	moveCoordinator("readers")
	deleted, err := anygroup.DeleteOffsets(ctx, admin, "readers", offsets.TopicsSet())
	must(t, cmp.Or(err, deleted.Error()))

	moveCoordinator("workers")
	must(t, overview.SetShareStarts(ctx, admin, "workers", offsets))

	moveCoordinator("workers")
	must(t, anygroup.DeleteShareOffsets(ctx, admin, "workers", "jobs"))
}
