package kafkascripts

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/ops/anygroup"
)

func (c *call) deleteOffsets(ctx context.Context, group string) error {
	chosen, err := c.chosenPartitions()
	if err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(chosen))
	topics, err := c.admin.ListTopicsWithInternal(ctx, names...)
	if err != nil {
		return err
	}
	rows := [][]any{{"TOPIC", "PARTITION", fmt.Sprintf("%-15s", "STATUS")}}
	addRow := func(topic string, partition any, err error) {
		status := "Successful"
		if err != nil {
			status = "Error: " + asException(brokerError(err, ""))
		}
		rows = append(rows, []any{topic, partition, fmt.Sprintf("%-15s", status)})
	}
	partitions := kadm.TopicsSet{}
	for _, name := range names {
		switch {
		case chosen[name] != nil:
			partitions.Add(name, chosen[name]...)
		case topics[name].Err != nil:
			addRow(name, "-", topics[name].Err)
		default:
			partitions.Add(name, topics[name].Partitions.Numbers()...)
		}
	}
	results, err := anygroup.DeleteOffsets(ctx, c.admin, group, partitions)
	switch {
	case err != nil:
		c.printf("\nError: %v\n", brokerError(err, ""))
	case results.Error() != nil:
		c.printf("\nError: Encountered some partition-level error, see the follow-up details.\n")
	default:
		c.printf("Request succeeded for deleting offsets from group %s.\n", group)
	}
	partitions.Sorted().Each(func(topic string, p int32) { addRow(topic, p, cmp.Or(err, results[topic][p])) })
	c.printTable(rows, 15, 10)
	return nil
}
