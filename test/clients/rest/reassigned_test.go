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

func TestStoredStartsKeepTheCommitsOfOthers(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	create(t, connect(t, c), "t", 3)
	h := call(t, c.Node(1))
	const path = "/consumers/g/instances/c"
	h.want(http.StatusOK, "", "POST", "/consumers/g", `{"name":"c","auto.offset.reset":"latest","auto.commit.enable":false}`)
	h.want(http.StatusNoContent, "", "POST", path+"/assignments",
		`{"partitions":[{"topic":"t","partition":0},{"topic":"t","partition":1},{"topic":"t","partition":2}]}`)
	h.want(http.StatusOK, "[]", "GET", path+"/records?timeout=0", "")
	h.commitAsAnother("g", 7)
	h.want(http.StatusNoContent, "", "POST", path+"/offsets", `{"offsets":[{"topic":"t","partition":1,"offset":0}]}`)
	h.want(http.StatusOK, `"offset":7,`, "GET", path+"/offsets", firstPartition)
	h.want(http.StatusOK, `"offset":0,`, "GET", path+"/offsets", `{"partitions":[{"topic":"t","partition":2}]}`)
}
