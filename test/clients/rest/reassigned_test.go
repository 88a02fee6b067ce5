//go:build e2e

package rest

import (
	"net/http"
	"testing"
)

func TestNewAssignments(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	create(t, connect(t, c), "t", 2)
	t.Run("skip no records of a partition that stays", func(t *testing.T) {
		h, path := call(t, c.Node(1)), "/consumers/more/instances/c"
		h.want(http.StatusOK, "", "POST", "/consumers/more", `{"name":"c","format":"json"}`)
		h.want(http.StatusNoContent, "", "POST", path+"/assignments", firstPartition)
		h.want(http.StatusOK, "[]", "GET", path+"/records?timeout=0", "")
		h.publish("t", 1, "7")
		h.want(http.StatusNoContent, "", "POST", path+"/assignments",
			`{"partitions":[{"topic":"t","partition":1},{"topic":"t","partition":0}]}`)
		h.want(http.StatusOK, `"value":7`, "GET", path+"/records?timeout=0", "")
	})
	t.Run("leave the offset of a removed partition to its next consumer", func(t *testing.T) {
		h := call(t, c.Node(1))
		h.publish("t", 1, "8")
		one := h.reading("fewer", "t", "assignments", `,"auto.commit.enable":false`)
		h.commitAsAnother("fewer", len(one.read(1)))
		h.want(http.StatusNoContent, "", "POST", one.path+"/assignments", `{"partitions":[{"topic":"t","partition":1}]}`)
		h.want(http.StatusNoContent, "", "POST", "/consumers/fewer/instances/another/offsets",
			`{"offsets":[{"topic":"t","partition":0,"offset":8}]}`)
		h.want(http.StatusNoContent, "", "POST", one.path+"/offsets", "")
		h.want(http.StatusOK, `"offset":9,`, "GET", one.path+"/offsets", firstPartition)
	})
}
