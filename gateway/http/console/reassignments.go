package console

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
)

var reassignmentRoutes = []route{
	{"POST reassignments/{topic}/{partition}", startReassignment},
	{"DELETE reassignments/{topic}/{partition}", cancelReassignment},
}

func startReassignment(q *request) (any, error) {
	if err := q.mayChange(); err != nil {
		return nil, err
	}
	var to struct {
		Replicas []int32 `json:"replicas"`
	}
	if err := q.decode(&to); err != nil {
		return nil, err
	}
	if nodes := q.nodeIDs(); len(to.Replicas) == 0 || len(to.Replicas) > len(nodes) {
		return nil, fail(http.StatusUnprocessableEntity, "invalid replicas: got %d, want 1 to %d of the nodes %v", len(to.Replicas),
			len(nodes), nodes)
	}
	return nil, q.reassign("reassigning", to.Replicas)
}

func cancelReassignment(q *request) (any, error) {
	if err := q.mayChange(); err != nil {
		return nil, err
	}
	return nil, q.reassign("cancelling the reassignment of", nil)
}

// reassign moves the partition of the path to replicas. With nil it cancels its move.
func (q *request) reassign(doing string, replicas []int32) error {
	topic := q.PathValue("topic")
	partition, err := strconv.ParseInt(q.PathValue("partition"), 10, 32)
	if err != nil {
		return fail(http.StatusNotFound, "%.20q is not the number of a partition", q.PathValue("partition"))
	}
	admin, err := q.admin()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(q.Context(), changeTimeout)
	defer cancel()
	what := fmt.Sprintf("%s partition %d of %s", doing, partition, topic)
	done, err := admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{topic: {int32(partition): replicas}})
	if err != nil {
		return adminErr(what, err, "")
	}
	one := done[topic][int32(partition)]
	return adminErr(what, one.Err, one.ErrMessage)
}
