package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

func TestOneNodeReportsALagAlsoWhenItsCoordinatorIsCutOff(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Nodes(3), Set("offsets.topic.num.partitions", "1"))
	o := admin(t, c)
	o.create(t, "orders", 3, nil)
	poll.Until(t, "a record and a committed offset", func() bool {
		return produceOne(t, c, "orders", "x") == nil &&
			o.CommitAllOffsets(t.Context(), "billing", kadm.OffsetsList{{Topic: "orders", LeaderEpoch: -1}}.Offsets()) == nil
	})
	poll.Until(t, "three replicas of both topics", func() bool {
		return o.isReplicated(t, "orders", 3) && o.isReplicated(t, "__consumer_offsets", 3)
	})
	const lag, size = `troupe_group_lag_seconds{group="billing",topic="orders"}`, `troupe_topic_size_bytes{topic="orders"}`
	reports := func(n *Node, series string) bool {
		_, text := n.get("/metrics")
		return strings.Contains(text, series)
	}
	reporter := func(series string, except *Node) *Node {
		time.Sleep(500 * time.Millisecond) // scrapes are not free
		for _, n := range c.All() {
			if n != except && reports(n, series) {
				return n
			}
		}
		return nil
	}
	var first *Node
	poll.Until(t, "the lag on one node", func() bool {
		first = reporter(lag, nil)
		return first != nil && reporter(lag, first) == nil
	})
	c.Isolate(first.ID)
	for _, series := range []string{size, lag} {
		poll.Until(t, series+" on another node", func() bool { return reporter(series, first) != nil })
		if reports(first, series) {
			t.Errorf("got %s from node %d, which is cut off, too; want it once", series, first.ID)
		}
	}
	c.Heal()
	poll.Until(t, "the end of the series with its group", func() bool {
		_, _ = o.DeleteGroup(t.Context(), "billing") // it is repeated
		groups, err := o.ListGroups(t.Context())
		return reporter(`group="billing"`, nil) == nil && err == nil && len(groups) == 0
	})
}
