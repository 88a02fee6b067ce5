//go:build e2e

package rest

import (
	"net/http"
	"testing"
)

func TestNewAssignmentsLeaveTheOffsetOfARemovedPartitionToItsNextConsumer(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	create(t, connect(t, c), "t", 2)
	h := call(t, c.Node(1))
	h.publish("t", 1, "8")
	one := h.reading("fewer", "t", "assignments", `,"auto.commit.enable":false`)
	h.commitAsAnother("fewer", len(one.read(1)))
	h.want(http.StatusNoContent, "", "POST", one.path+"/assignments", `{"partitions":[{"topic":"t","partition":1}]}`)
	h.want(http.StatusNoContent, "", "POST", "/consumers/fewer/instances/another/offsets",
		`{"offsets":[{"topic":"t","partition":0,"offset":8}]}`)
	h.want(http.StatusNoContent, "", "POST", one.path+"/offsets", "")
	h.want(http.StatusOK, `"offset":9,`, "GET", one.path+"/offsets", firstPartition)
}
