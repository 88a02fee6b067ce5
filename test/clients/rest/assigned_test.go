//go:build e2e

package rest

import (
	"fmt"
	"net/http"
	"testing"
)

const firstPartition = `{"partitions":[{"topic":"t","partition":0}]}`

// commitAsAnother commits the offset of the next record in partition 0 of t, with a consumer that has read nothing.
func (c caller) commitAsAnother(group string, next int) {
	c.Helper()
	c.want(http.StatusOK, "", "POST", "/consumers/"+group, `{"name":"another"}`)
	c.want(http.StatusNoContent, "", "POST", "/consumers/"+group+"/instances/another/offsets",
		fmt.Sprintf(`{"offsets":[{"topic":"t","partition":0,"offset":%d}]}`, next-1))
}

// A node removes its consumers in the same way when it stops, and when they have had no request for minutes.
func TestRemovalOfAnAbandonedConsumerKeepsLaterCommits(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	create(t, connect(t, c), "t", 1)
	h := call(t, c.Node(1))
	want := map[string]int{"alone": 2, "replaced": 3, "reset": 0}
	var abandoned []consumer
	for group := range want {
		abandoned = append(abandoned, h.reading(group, "t", "assignments", ""))
	}
	for range 2 {
		h.publish("t", 1, "0")
		for _, one := range abandoned {
			one.read(1)
		}
	}
	h.publish("t", 1, "0")
	h.commitAsAnother("replaced", 3)
	h.commitAsAnother("reset", 0)
	if err := c.Node(1).Stop(); err != nil {
		t.Fatal(err)
	}
	c.Node(1).Start()
	for group, offset := range want {
		t.Run(group, func(t *testing.T) {
			next := call(t, c.Node(1)).reading(group, "t", "assignments", "")
			next.want(http.StatusOK, fmt.Sprintf(`"offset":%d,`, offset), "GET", next.path+"/offsets", firstPartition)
		})
	}
}
