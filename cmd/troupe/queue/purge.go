package queue

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/queues"
)

func purgeCommand(s cli.Shell) *cobra.Command {
	var o cli.Operator
	var records, force bool
	c := &cobra.Command{
		Use:   "purge QUEUE",
		Short: "Discard a queue's unfinished jobs",
		Long: "Finishes all jobs for this group only, also while workers run. Their records stay for other readers, and delayed jobs\n" +
			"still arrive, unless --delete-records is given. Dead letters stay. It uses the HTTP listener of any node (--operator).",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = cli.CompleteGroups(&o.Remote)
	c.RunE = func(c *cobra.Command, args []string) error {
		if force && !records {
			return cli.Misusef("--force has no effect without --delete-records")
		}
		return withQueue(c.Context(), &o.Remote, args[0], func(cl *kgo.Client, q *queues.Queue) error {
			var emptied []string
			if records {
				emptied = slices.Concat(q.StagingTopics, q.Topics)
				if err := checkOtherReaders(c, cl, q, emptied, force); err != nil {
					return err
				}
			}
			purged, err := purge(c.Context(), &o, kadm.NewClient(cl), q, emptied)
			if err != nil {
				return err
			}
			if o.AsJSON {
				return cli.PrintJSON(c.OutOrStdout(), purged)
			}
			_, err = fmt.Fprintf(c.OutOrStdout(), "purged queue %s, whose lag was %d\n", cli.Printable(q.Name, ""), purged.Offsets)
			for _, topic := range emptied {
				fmt.Fprintln(c.OutOrStdout(), "deleted the records of", topic)
			}
			if !records && len(q.StagingTopics) > 0 {
				fmt.Fprintln(c.OutOrStdout(), "delayed jobs still arrive; --delete-records cancels them")
			}
			return err
		})
	}
	s.OperatorFlags(c, &o)
	c.Flags().BoolVar(&records, "delete-records", false, "also delete the records of its topics, including the delayed ones")
	c.Flags().BoolVar(&force, "force", false, "with --delete-records: "+forceHelp)
	return c
}

// purge deletes only the records that the emptied topics had before the purge, and does so after it, so that none counts as lost.
func purge(ctx context.Context, o *cli.Operator, admin *kadm.Client, q *queues.Queue, emptied []string) (purged queues.Purged, err error) {
	var ends kadm.ListedOffsets
	if len(emptied) > 0 {
		if ends, err = kafkaclient.CompleteOffsets(admin.ListEndOffsets(ctx, emptied...)); err != nil {
			return purged, fmt.Errorf("requesting the end offsets of queue %s: %w", q.Name, err)
		}
	}
	if err := q.Start(ctx, admin); err != nil {
		return purged, err
	}
	if purged, err = o.API().Purge(ctx, q.Name); err != nil || len(emptied) == 0 {
		return purged, err
	}
	deleted, err := admin.DeleteRecords(ctx, ends.Offsets())
	if err = cmp.Or(err, deleted.Error()); err != nil {
		done := "none"
		if partitions := emptiedPartitions(deleted); partitions != nil {
			done = strings.Join(partitions, ", ")
		}
		return purged, fmt.Errorf("deleting the records of queue %s, which was purged with a lag of %d: %w; emptied partitions: %s", q.Name,
			purged.Offsets, err, done)
	}
	return purged, nil
}

func emptiedPartitions(deleted kadm.DeleteRecordsResponses) (names []string) {
	for _, p := range deleted.Sorted() {
		if p.Err == nil {
			names = append(names, fmt.Sprintf("%s:%d", p.Topic, p.Partition))
		}
	}
	return names
}
