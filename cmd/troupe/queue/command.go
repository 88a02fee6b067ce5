package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/cmd/troupe/group"
	"github.com/troupe/troupe/gateway/ops/queues"
)

func Command(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "queue",
		Short: "Create, list, describe, purge, redrive and delete queues",
		Long: "A queue is a share group with its topic, its dead-letter topic and its staging topic for delays. The commands of group\n" +
			"and topic work on these parts, too.",
		Args: cli.HoldsCommands,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	again := group.RedriveCommand(s)
	again.Short, again.Example = "Send the dead letters of a queue back to it", "  troupe queue redrive emails"
	c.AddCommand(createCommand(s), listCommand(s), describeCommand(s), purgeCommand(s), again, deleteCommand(s))
	return c
}

// withQueue connects, and runs a command on the queue with a name.
func withQueue(ctx context.Context, r *cli.Remote, name string, run func(*kgo.Client, *queues.Queue) error) error {
	cl, err := r.Connect(ctx)
	if err != nil {
		return err
	}
	defer cl.Close()
	q, err := cli.Retried(ctx, r.Timeout, func() (*queues.Queue, error) { return queues.Find(ctx, cl, name) })
	if err != nil {
		return err
	}
	return run(cl, q)
}

func listCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	c := &cobra.Command{Use: "list", Short: "List queues with their lag", Args: cli.Arguments(cobra.NoArgs)}
	c.RunE = func(c *cobra.Command, _ []string) error {
		cl, err := r.Connect(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		all, err := cli.Retried(c.Context(), r.Timeout, func() ([]*queues.Queue, error) { return queues.List(c.Context(), cl) })
		if err != nil {
			err = fmt.Errorf("the list of queues is incomplete: %w", err)
		}
		if r.AsJSON {
			return errors.Join(cli.PrintJSON(c.OutOrStdout(), all), err)
		}
		cli.NoteIfNone(c, len(all) == 0 && err == nil, "queues")
		return errors.Join(printQueueParts(c.OutOrStdout(), all...), err)
	}
	s.RemoteFlags(c, &r)
	return c
}

func printQueueParts(out io.Writer, all ...*queues.Queue) error {
	rows := [][]string{{"QUEUE", "LAG", "ORDER", "TOPICS", "DELAYS", "DEAD LETTERS"}}
	for _, q := range all {
		rows = append(rows, []string{q.Name, cli.Known(q.Lag), cmp.Or(q.Configs["share.ordering"], "none"),
			cmp.Or(strings.Join(q.Topics, ","), "-"), cmp.Or(strings.Join(q.StagingTopics, ","), "-"), cmp.Or(q.DeadLetterTopic, "-")})
	}
	return cli.Table(out, rows)
}

// describedQueue is the output of queue describe. Group is nil before the first worker of a queue that was not started.
type describedQueue struct {
	queues.Queue
	Group *group.View `json:"group,omitempty"`
}

func describeCommand(s cli.Shell) *cobra.Command {
	var o cli.Operator
	c := &cobra.Command{
		Use:   "describe QUEUE",
		Short: "Show a queue's topics, its configs, and what its jobs wait for",
		Long:  "`troupe group describe --help` explains the columns, and `troupe topic delayed QUEUE` lists the jobs that are not due yet.",
		Args:  cli.Arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = cli.CompleteGroups(&o.Remote)
	c.RunE = func(c *cobra.Command, args []string) error {
		ctx := c.Context()
		return withQueue(ctx, &o.Remote, args[0], func(cl *kgo.Client, q *queues.Queue) (err error) {
			d := describedQueue{Queue: *q}
			if q.Started {
				if d.Group, err = group.Describe(ctx, cl, q.Name); d.Group == nil {
					return err
				}
				d.Group.AddQueue(ctx, o.API(), c.ErrOrStderr())
			}
			if o.AsJSON {
				return cli.PrintJSON(c.OutOrStdout(), d)
			}
			return d.print(c.OutOrStdout())
		})
	}
	s.OperatorFlags(c, &o)
	return c
}

func (d *describedQueue) print(out io.Writer) error {
	if err := printQueueParts(out, &d.Queue); err != nil {
		return err
	}
	for _, config := range configflag.Pairs(d.Configs) {
		fmt.Fprintln(out, " ", cli.Printable(config, ""))
	}
	if d.Group != nil {
		return d.Group.Print(out)
	}
	_, err := fmt.Fprintln(out, "no worker has taken a job yet")
	return err
}
