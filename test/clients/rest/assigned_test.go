//go:build e2e

package rest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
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

func TestOfflinePartitionDoesNotStallOtherAssignedPartitions(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := start(t, 3)
	if err := connect(t, c).Admin().CreateTopic(t.Context(), "t", client.TopicConfig{Partitions: 3, Replicas: 1}); err != nil {
		t.Fatal(err)
	}
	awaitTopic(t, c, "t", 3)
	leader := decode[struct{ Leader int32 }](t, call(t, c.Node(1)).want(http.StatusOK, "", "GET", "/topics/t/partitions/0", "")).Leader
	h := call(t, c.Node(leader%3+1))
	h.publish("t", 3, "0", "1", "2")
	one := h.reading("g", "t", "assignments", `,"auto.commit.enable":false`)
	h.want(http.StatusNoContent, "", "POST", one.path+"/assignments",
		`{"partitions":[{"topic":"t","partition":0},{"topic":"t","partition":1}]}`)
	c.Node(leader).Kill()
	poll.NoError(t, func() error {
		a := h.send("GET", one.path+"/records", "")
		warning := a.header.Get("Warning")
		return poll.Want(strings.Contains(a.body, `"value":1`) && strings.Contains(warning, "partition 0 of t"),
			"got %s with the warning %q, want the record of partition 1 and a warning about partition 0", a.body, warning)
	})
	h.want(http.StatusServiceUnavailable, "50003", "GET", one.path+"/records", "")
	c.Node(leader).Start()
	if got := one.read(1); !slices.Equal(got, []string{"0"}) {
		t.Errorf("after the partition is back: got %v, want 0", got)
	}
}

func TestAssignedPartitionsTakeTurnsInResponsesOfOneRecord(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	create(t, connect(t, c), "t", 4)
	h := call(t, c.Node(1))
	for _, partition := range []string{"0", "1"} {
		h.want(http.StatusOK, "", "POST", "/topics/t/partitions/"+partition, `{"records":[{"value":1},{"value":2},{"value":3}]}`,
			"Content-Type", "application/vnd.kafka.json.v2+json")
	}
	one := h.reading("g", "t", "assignments", "")
	h.want(http.StatusNoContent, "", "POST", one.path+"/assignments",
		`{"partitions":[{"topic":"t","partition":0},{"topic":"t","partition":1},{"topic":"t","partition":2},{"topic":"t","partition":3}]}`)
	for _, want := range []string{`"partition":0,"offset":0`, `"partition":1,"offset":0`, `"partition":0,"offset":1`, `"partition":1,"offset":1`} {
		h.want(http.StatusOK, want, "GET", one.path+"/records?max_bytes=1&timeout=30000", "")
	}
}
