package kafkascripts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/ops/anygroup"
)

// group is a consumer group of either protocol.
type group struct {
	state, assignor string
	coordinator     kadm.BrokerDetail
	members         []member
}

type member struct {
	id, host, client string
	assigned         kadm.TopicsSet
}

func (c *call) findGroup(ctx context.Context, name string) (group, error) {
	d := anygroup.Find(ctx, c.client, name, anygroup.Classic, anygroup.Consumer)
	if errors.Is(d.Err, kerr.GroupIDNotFound) {
		return group{}, brokerError(kerr.GroupIDNotFound, fmt.Sprintf("Group %s not found.", name))
	}
	g := group{state: d.State, assignor: d.Assignor, coordinator: d.Coordinator}
	for _, m := range d.Members {
		g.members = append(g.members, member{m.ID, m.Host, m.Client, m.Assigned.IntoSet()})
	}
	return g, d.Err
}

func (c *call) describeGroup(ctx context.Context, name string) error {
	g, err := c.findGroup(ctx, name)
	switch {
	case err != nil:
		return err
	case g.state == "Empty":
		fmt.Fprintf(c.Err, "\nConsumer group '%s' has no active members.\n", name)
	case g.state != "Stable":
		fmt.Fprintf(c.Err, "\nWarning: Consumer group '%s' is rebalancing.\n", name)
	}
	switch {
	case c.has("state"):
		at := fmt.Sprintf("%s:%d  (%d)", g.coordinator.Host, g.coordinator.Port, g.coordinator.NodeID)
		c.printTable([][]any{
			{"GROUP", "COORDINATOR (ID)", "ASSIGNMENT-STRATEGY", "STATE", "#MEMBERS"},
			{name, at, cmp.Or(g.assignor, "-"), g.state, len(g.members)},
		}, 15, 25, 20, 20)
	case c.has("members"):
		rows := [][]any{{"GROUP", "CONSUMER-ID", "HOST", "CLIENT-ID", "#PARTITIONS", ""}}
		for _, m := range g.members {
			n := 0
			m.assigned.Each(func(string, int32) { n++ })
			rows = append(rows, []any{name, m.id, m.host, m.client, n, ""})
		}
		c.printTable(rows, 15, 15, 15, 15, 15)
	default:
		return c.describeOffsets(ctx, name, g.members)
	}
	return nil
}

func (c *call) describeOffsets(ctx context.Context, name string, members []member) error {
	committed, err := c.admin.FetchOffsets(ctx, name)
	partitions := kadm.TopicsSet{}
	partitions.Merge(committed.Partitions())
	for _, m := range members {
		partitions.Merge(m.assigned)
	}
	if err != nil || len(partitions) == 0 {
		return err
	}
	ends, _ := c.admin.ListEndOffsets(ctx, partitions.Topics()...) // an unknown end is a dash
	rows := [][]any{{"GROUP", "TOPIC", "PARTITION", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "CONSUMER-ID", "HOST", "CLIENT-ID"}}
	partitions.Sorted().Each(func(topic string, p int32) {
		var at, end, lag any = "-", "-", "-"
		o, ok := committed.Lookup(topic, p)
		if ok = ok && o.At >= 0; ok {
			at = o.At
		}
		if e, known := ends.Lookup(topic, p); known && e.Err == nil {
			end = e.Offset
			if ok {
				lag = e.Offset - o.At
			}
		}
		owner := member{id: "-", host: "-", client: "-"}
		if i := slices.IndexFunc(members, func(m member) bool { return m.assigned.Lookup(topic, p) }); i >= 0 {
			owner = members[i]
		}
		rows = append(rows, []any{name, topic, p, at, end, lag, owner.id, owner.host, owner.client})
	})
	c.printTable(rows, 15, 15, 10, 15, 15, 15, 15, 15)
	return nil
}
