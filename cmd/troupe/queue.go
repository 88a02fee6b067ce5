package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/queues"
)

func (s shell) queue() *cobra.Command {
	c := &cobra.Command{
		Use:   "queue",
		Short: "Create, list, describe, purge, redrive and delete queues",
		Long: "A queue is a share group with its topic, its dead-letter topic and its staging topic for delays. The commands of group\n" +
			"and topic work on these parts, too.",
		Args: holdsCommands,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	again := s.groupRedrive()
	again.Short, again.Example = "Send the dead letters of a queue back to it", "  troupe queue redrive emails"
	c.AddCommand(s.queueCreate(), s.queueList(), s.queueDescribe(), s.queuePurge(), again, s.queueDelete())
	return c
}

// withQueue connects, and runs a command on the queue with a name.
func (r *remote) withQueue(ctx context.Context, name string, run func(*kgo.Client, *queues.Queue) error) error {
	cl, err := r.connect(ctx)
	if err != nil {
		return err
	}
	defer cl.Close()
	q, err := retried(ctx, r.timeout, func() (*queues.Queue, error) { return queues.Find(ctx, cl, name) })
	if err != nil {
		return err
	}
	return run(cl, q)
}

func (s shell) queueList() *cobra.Command {
	var r remote
	c := &cobra.Command{Use: "list", Short: "List queues with their lag", Args: arguments(cobra.NoArgs)}
	c.RunE = func(c *cobra.Command, _ []string) error {
		cl, err := r.connect(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		all, err := retried(c.Context(), r.timeout, func() ([]*queues.Queue, error) { return queues.List(c.Context(), cl) })
		if err != nil {
			err = fmt.Errorf("the list of queues is incomplete: %w", err)
		}
		if r.asJSON {
			return errors.Join(printJSON(c.OutOrStdout(), all), err)
		}
		noteIfNone(c, len(all) == 0 && err == nil, "queues")
		return errors.Join(printQueueParts(c.OutOrStdout(), all...), err)
	}
	s.remoteFlags(c, &r)
	return c
}

func printQueueParts(out io.Writer, all ...*queues.Queue) error {
	rows := [][]string{{"QUEUE", "LAG", "ORDER", "TOPICS", "DELAYS", "DEAD LETTERS"}}
	for _, q := range all {
		rows = append(rows, []string{q.Name, known(q.Lag), cmp.Or(q.Configs["share.ordering"], "none"),
			cmp.Or(strings.Join(q.Topics, ","), "-"), cmp.Or(strings.Join(q.StagingTopics, ","), "-"), cmp.Or(q.DeadLetterTopic, "-")})
	}
	return table(out, rows)
}

// describedQueue is the output of queue describe. Group is nil before the first worker of a queue that was not started.
type describedQueue struct {
	queues.Queue
	Group *groupView `json:"group,omitempty"`
}

func (s shell) queueDescribe() *cobra.Command {
	var o operator
	c := &cobra.Command{
		Use:   "describe QUEUE",
		Short: "Show a queue's topics, its configs, and what its jobs wait for",
		Long:  "`troupe group describe --help` explains the columns, and `troupe topic delayed QUEUE` lists the jobs that are not due yet.",
		Args:  arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = completeGroups(&o.remote)
	c.RunE = func(c *cobra.Command, args []string) error {
		ctx := c.Context()
		return o.withQueue(ctx, args[0], func(cl *kgo.Client, q *queues.Queue) (err error) {
			d := describedQueue{Queue: *q}
			if q.Started {
				if d.Group, err = viewGroup(ctx, cl, q.Name); d.Group == nil {
					return err
				}
				d.Group.addQueue(ctx, o.api(), c.ErrOrStderr())
			}
			if o.asJSON {
				return printJSON(c.OutOrStdout(), d)
			}
			return d.print(c.OutOrStdout())
		})
	}
	s.operatorFlags(c, &o)
	return c
}

func (d *describedQueue) print(out io.Writer) error {
	if err := printQueueParts(out, &d.Queue); err != nil {
		return err
	}
	for _, config := range pairs(d.Configs) {
		fmt.Fprintln(out, " ", printable(config, ""))
	}
	if d.Group != nil {
		return d.Group.print(out)
	}
	_, err := fmt.Fprintln(out, "no worker has taken a job yet")
	return err
}
