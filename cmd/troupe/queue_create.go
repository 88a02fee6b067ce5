package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/ops/queues"
)

func (s shell) queueCreate() *cobra.Command {
	var r remote
	var wanted client.QueueConfig
	c := &cobra.Command{
		Use:   "create QUEUE",
		Short: "Create a queue with retries, dead letters and delays",
		Long: "Creates the topic and share group QUEUE, and the topics dlq.QUEUE and QUEUE.delayed. The group begins with the oldest\n" +
			"job, skips aborted ones, pauses before retries, and keeps a copy of each job that it gives up. Jobs are kept for 14 days,\n" +
			"finished or not, and dead letters until you delete them.\n\n" +
			"The command can be repeated. Topics that exist keep their partitions and configs, and the group's configs are set again.",
		Example: "  troupe queue create emails\n" +
			"  troupe queue create payments --ordered -p 6 --set share.delivery.count.limit=10 --set-topic retention.ms=30d",
		Args: arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		err := cmp.Or(convertUnits(c.ErrOrStderr(), wanted.GroupConfigs), convertUnits(c.ErrOrStderr(), wanted.Topic.Configs))
		if err != nil {
			return err
		}
		if wanted.Topic.Partitions < 0 || wanted.Topic.Replicas < 0 {
			return misusef("--partitions and --replication-factor: want a positive number, or 0 for the cluster's default")
		}
		q, err := r.createQueue(c.Context(), args[0], wanted, c.ErrOrStderr())
		if err != nil {
			return err
		}
		if r.asJSON {
			return printJSON(c.OutOrStdout(), q)
		}
		return printQueueParts(c.OutOrStdout(), q)
	}
	s.remoteFlags(c, &r)
	f := c.Flags()
	f.BoolVar(&wanted.Ordered, "ordered", false, "deliver the jobs of a key one after the other, and reject misplaced keys")
	f.Int32VarP(&wanted.Topic.Partitions, "partitions", "p", 0, "number of partitions; the cluster's default if not given")
	f.Int16VarP(&wanted.Topic.Replicas, "replication-factor", "r", 0, "the replication factor; the cluster's default if not given")
	f.Var(assignments{&wanted.GroupConfigs}, "set", "a group config, `KEY=VALUE`; durations can have units; repeat for more")
	f.Var(assignments{&wanted.Topic.Configs}, "set-topic", "a config of the jobs' topic, `KEY=VALUE`"+unitsHelp)
	return c
}

func (r *remote) createQueue(ctx context.Context, name string, wanted client.QueueConfig, warnings io.Writer) (*queues.Queue, error) {
	cl, err := r.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	sdk, err := r.open(ctx)
	if err != nil {
		return nil, err
	}
	defer sdk.Close()
	if _, err := sdk.Admin().Topic(ctx, name); err == nil {
		fmt.Fprintf(warnings, "warning: topic %s exists, and keeps its partitions, its retention and its other configs\n", name)
	}
	if err := client.CreateQueue(ctx, sdk, name, wanted); err != nil {
		return nil, err
	}
	return r.startQueue(ctx, cl, name)
}

// startQueue starts a new queue. Some nodes may not know all its parts yet.
func (r *remote) startQueue(ctx context.Context, cl *kgo.Client, name string) (*queues.Queue, error) {
	for deadline := time.Now().Add(r.timeout); ; time.Sleep(retryBackoff) {
		q, err := queues.Find(ctx, cl, name)
		if err == nil {
			err = q.Start(ctx, kadm.NewClient(cl))
		}
		early := errors.Is(err, queues.ErrNotFound) || kerr.IsRetriable(err) || isFailover(err) || err == nil && len(q.Topics) == 0
		if !early || time.Now().After(deadline) {
			return q, err
		}
		cl.PurgeTopicsFromClient(name) // it remembers that a topic is missing
	}
}
