package topic

import (
	"sort"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/consume"
	"github.com/troupe/troupe/cmd/troupe/produce"
)

func Command(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "topic",
		Short: "Create, list, describe, change and delete topics",
		Args:  cli.HoldsCommands,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(createCommand(s), listCommand(s), describeCommand(s), alterCommand(s), deleteCommand(s), forkCommand(s), backupCommand(s),
		restoreCommand(s), delayedCommand(s), deleteRecordsCommand(s), cli.Unlisted(produce.Command(s)), cli.Unlisted(consume.Command(s)))
	return c
}

// sortedPartitions returns a topic's partitions, sorted by number.
func sortedPartitions(t kadm.TopicDetail) []kadm.PartitionDetail {
	all := make([]kadm.PartitionDetail, 0, len(t.Partitions))
	for _, p := range t.Partitions {
		all = append(all, p)
	}
	sort.Slice(all, func(i, j int) bool { return all[i].Partition < all[j].Partition })
	return all
}

// leastFactor returns the number of replicas of the partition that has the fewest.
func leastFactor(t kadm.TopicDetail) (least int) {
	for i, p := range sortedPartitions(t) {
		if i == 0 || len(p.Replicas) < least {
			least = len(p.Replicas)
		}
	}
	return least
}
