package topic

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clusterview"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/cmd/troupe/position"
	"github.com/troupe/troupe/gateway/ops/deletion"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// deletedRecords is the output of topic delete-records. Records counts those that were deleted, or in a dry run those that would be.
type deletedRecords struct {
	Records    int64          `json:"records"`
	Partitions []partitionCut `json:"partitions"`
	DryRun     bool           `json:"dry_run,omitempty"`
}

// partitionCut is a partition's log start offset before and after a deletion.
type partitionCut struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Start     int64  `json:"start"`
	NewStart  int64  `json:"new_start"`
	Records   int64  `json:"records"`
}

// recordDeletion holds the flags of topic delete-records.
type recordDeletion struct {
	cli.Remote
	configflag.SecondLook
	before string
}

func deleteRecordsCommand(s cli.Shell) *cobra.Command {
	var o recordDeletion
	c := &cobra.Command{
		Use:   "delete-records TOPIC[:PARTITION]… --before POSITION",
		Short: "Delete the records before an offset or a time",
		Long: "Says how many records it would delete, and deletes them with --accept-loss. A topic without a partition means all of its\n" +
			"partitions. With a time, each partition keeps everything from its first record that is not older, also older records\n" +
			"that were written after that one.",
		Example: "  troupe topic delete-records orders --before 30d --dry-run\n" +
			"  troupe topic delete-records orders:2 --before 1500 --accept-loss",
		Args: cli.Arguments(cobra.MinimumNArgs(1)),
		RunE: func(c *cobra.Command, args []string) error { return o.run(c, args) },
	}
	c.ValidArgsFunction = cli.CompleteTopics(&o.Remote)
	s.RemoteFlags(c, &o.Remote)
	o.AddFlags(c, "delete the records")
	c.Flags().StringVar(&o.before, "before", "", "the first `POSITION` to keep: "+beforeForms)
	return c
}

const beforeForms = "end, an offset, a time as 2006-01-02T15:04:05Z, or a duration ago such as 30d"

func (o *recordDeletion) run(c *cobra.Command, args []string) error {
	at, err := position.Parse(o.before, time.Now())
	if err != nil || at == (position.Position{}) {
		return cli.Misusef("invalid --before: got %q, want %s", o.before, beforeForms)
	}
	cl, err := o.Connect(c.Context())
	if err != nil {
		return err
	}
	defer cl.Close()
	cluster := o.AsCluster(cl)
	m, selected, err := clusterview.ChooseWithMetadata(c.Context(), cluster, args)
	if err != nil {
		return err
	}
	if at.Offset != nil && len(selected) > 1 && slices.ContainsFunc(args, func(arg string) bool { return !strings.Contains(arg, ":") }) {
		return cli.Misusef("each partition has offsets of its own: name it as TOPIC:PARTITION, or give a time such as --before %dd",
			*at.Offset)
	}
	var partitions []kafkaclient.Partition
	for _, p := range selected {
		partitions = append(partitions, kafkaclient.Partition{Topic: p.Topic, Number: p.Partition})
	}
	cuts := deletion.Plan(c.Context(), cluster, m, partitions, deletion.Before{Offset: at.Offset, Time: at.Time})
	if o.AcceptLoss {
		deletion.Execute(c.Context(), cluster, m, cuts)
	}
	done, failed := summarizeCuts(cuts)
	if done.Records > 0 && !o.AcceptLoss && !o.DryRun {
		return errors.Join(failed, configflag.UnconfirmedLoss("this deletes "+wording.Counted(done.Records, "record")+" of "+
			cli.SomeOf(args)))
	}
	if len(done.Partitions) == 0 {
		return failed
	}
	done.DryRun = o.DryRun
	return errors.Join(o.print(c, done), failed)
}

// summarizeCuts separates the cuts that have failed from the others.
func summarizeCuts(cuts []deletion.Cut) (done deletedRecords, failed error) {
	for _, cut := range cuts {
		if cut.Err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", cut.Partition, cut.Err))
			continue
		}
		done.Records += cut.Records()
		done.Partitions = append(done.Partitions, partitionCut{cut.Topic, cut.Number, cut.Start, cut.NewStart, cut.Records()})
	}
	return done, failed
}

func (o *recordDeletion) print(c *cobra.Command, done deletedRecords) error {
	if o.AsJSON {
		return cli.PrintJSON(c.OutOrStdout(), done)
	}
	rows := [][]string{strings.Fields("PARTITION START NEW-START RECORDS")}
	for _, p := range done.Partitions {
		rows = append(rows, []string{fmt.Sprintf("%s:%d", p.Topic, p.Partition), cli.Known(p.Start), cli.Known(p.NewStart),
			cli.Known(p.Records)})
	}
	if err := cli.Table(c.OutOrStdout(), rows); err != nil {
		return err
	}
	verb := "deleted"
	if o.DryRun {
		verb = "would delete"
	}
	_, err := fmt.Fprintln(c.OutOrStdout(), verb, wording.Counted(done.Records, "record"))
	return err
}
