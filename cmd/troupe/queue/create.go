package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/gateway/ops/deletion"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/queues"
	"github.com/troupe/troupe/gateway/ops/shellword"
)

func createCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var wanted client.QueueConfig
	var acceptLoss bool
	c := &cobra.Command{
		Use:   "create QUEUE",
		Short: "Create a queue with retries, dead letters and delays",
		Long: "Creates the topic and share group QUEUE, and the topics dlq.QUEUE and QUEUE.delayed. The group begins with the oldest\n" +
			"job, skips aborted ones, pauses before retries, and keeps a copy of each job that it gives up, until you delete that.\n" +
			"With --topic, the queue reads a topic with another name. A topic can have several queues, and each gets all jobs.\n\n" +
			"A job stays until it is finished and 14 days old (finished.retention.ms). A given retention.ms applies instead, and\n" +
			"also deletes unfinished jobs. So does retention.bytes, which keeps an abandoned queue from filling the disk.\n\n" +
			"The command can be repeated. Topics that exist keep their partitions and configs, and the group keeps each config that no\n" +
			"flag sets. There are two exceptions. With --keep-unfinished, an existing topic gets retention.ms=-1, finished.retention.ms\n" +
			"takes over its time limit, and --set-topic can change that and retention.bytes, once. If that deletes records, it\n" +
			"needs --accept-loss. And for a new ordered queue, an existing topic must have misplaced.keys, or get it from --set-topic.",
		Example: "  troupe queue create emails\n" +
			"  troupe queue create payments --ordered -p 6 --set share.delivery.count.limit=10 --set-topic retention.bytes=10GiB\n" +
			"  troupe queue create invoicing --topic orders --keep-unfinished --set-topic finished.retention.ms=7d",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		err := cmp.Or(configflag.Prepare(c.ErrOrStderr(), msg.GroupResource, wanted.GroupConfigs),
			configflag.Prepare(c.ErrOrStderr(), msg.TopicResource, wanted.Topic.Configs))
		if err != nil {
			return err
		}
		if wanted.Topic.Partitions < 0 || wanted.Topic.Replicas < 0 {
			return cli.Misusef("--partitions and --replication-factor: want a positive number, or 0 for the cluster's default")
		}
		q, err := createQueue(c.Context(), &r, args[0], wanted, acceptLoss, c.ErrOrStderr())
		if err != nil {
			return err
		}
		if r.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), q)
		}
		return printQueueParts(c.OutOrStdout(), q)
	}
	s.RemoteFlags(c, &r)
	f := c.Flags()
	f.BoolVar(&wanted.Ordered, "ordered", false, "deliver the jobs of a key one after the other; a new topic rejects misplaced keys")
	f.BoolVar(&wanted.KeepUnfinished, "keep-unfinished", false, "let an existing topic keep its jobs until they are finished, too")
	f.BoolVar(&acceptLoss, "accept-loss", false, "give an existing topic the limits of --set-topic although they delete records")
	f.StringVar(&wanted.TopicName, "topic", "", "the `TOPIC` of the jobs; QUEUE if not given")
	f.Int32VarP(&wanted.Topic.Partitions, "partitions", "p", 0, "number of partitions; the cluster's default if not given")
	f.Int16VarP(&wanted.Topic.Replicas, "replication-factor", "r", 0, "the replication factor; the cluster's default if not given")
	f.Var(configflag.Assignments{Values: &wanted.GroupConfigs}, "set",
		"a group config, `KEY=VALUE`; durations can have units; repeat for more")
	f.Var(configflag.Assignments{Values: &wanted.Topic.Configs}, "set-topic",
		"a config of the jobs' topic, `KEY=VALUE`"+configflag.UnitsHelp)
	return c
}

func createQueue(ctx context.Context, r *cli.Remote, name string, wanted client.QueueConfig, acceptLoss bool, warnings io.Writer) (
	*queues.Queue, error) {
	cl, err := r.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	sdk, err := r.Open(ctx, client.WithLogger(slog.New(slog.DiscardHandler))) // the command has warnings of its own
	if err != nil {
		return nil, err
	}
	defer sdk.Close()
	topicName := cmp.Or(wanted.TopicName, name)
	existing, err := clientinternal.DescribeTopic(ctx, sdk, topicName)
	existed := err == nil // CreateQueue reports the other errors, too
	if existed {
		loss := deletion.Estimate(ctx, r.AsCluster(cl), newLimits(existing, wanted), time.Now())
		if err := (configflag.SecondLook{AcceptLoss: acceptLoss}).Confirm(warnings, loss); err != nil {
			return nil, err
		}
	}
	before, _ := kafkaclient.OwnConfigsOfGroup(ctx, cl, name)
	if err := client.CreateQueue(ctx, sdk, name, wanted); err != nil {
		return nil, err
	}
	q, err := startQueue(ctx, r, cl, name, topicName)
	if err != nil || !existed {
		return q, err
	}
	if topic, err := clientinternal.DescribeTopic(ctx, sdk, topicName); err == nil { // the queue works without the warnings
		warnOfExistingTopic(warnings, topic, q, wanted.KeepUnfinished)
	}
	if before["share.auto.offset.reset"] != "" {
		return q, nil
	}
	passed, err := cli.Retried(ctx, r.Timeout, func() (int64, error) { return q.Passed(ctx, kadm.NewClient(cl), topicName) })
	if passed > 0 {
		fmt.Fprintf(warnings, "warning: a worker came before this command and began at the end of the topic, so up to %s never ran; to "+
			"run all jobs, also finished ones, stop the workers and run %s\n", wording.Counted(passed, "job"),
			shellword.Command("troupe group reset", name, "--to start --execute"))
	}
	return q, err
}

// newLimits returns the limits of --set-topic that CreateQueue gives an existing topic.
func newLimits(topic clientinternal.TopicDetails, wanted client.QueueConfig) deletion.Change {
	change := deletion.Change{Topic: topic.Name}
	if wanted.KeepUnfinished && topic.Configs[configs.FinishedRetention] == "" {
		change.Set = maps.Clone(wanted.Topic.Configs)
		maps.DeleteFunc(change.Set, func(key, _ string) bool { return key != configs.FinishedRetention && key != "retention.bytes" })
	}
	return change
}

// warnOfExistingTopic says what a queue's topic lacks, since it existed before.
func warnOfExistingTopic(to io.Writer, topic clientinternal.TopicDetails, q *queues.Queue, keepsUnfinished bool) {
	fmt.Fprintf(to, "warning: topic %s exists, and keeps its partitions; only --keep-unfinished and a new --ordered change its configs\n",
		topic.Name)
	if limit := topic.Configs["retention.ms"]; cmp.Or(limit, "-1") != "-1" && strings.Contains(topic.Configs["cleanup.policy"], "delete") {
		remedy := "add --keep-unfinished"
		if topic.Configs[configs.FinishedRetention] != "" {
			remedy = "run " + shellword.Command("troupe topic alter", topic.Name, "--set retention.ms=-1")
		}
		fmt.Fprintf(to, "warning: topic %s has retention.ms=%s, which also deletes unfinished jobs; to keep them, %s\n", topic.Name, limit,
			remedy)
	}
	if keepsUnfinished && strings.Contains(topic.Configs["cleanup.policy"], "compact") {
		fmt.Fprintf(to, "warning: topic %s is compacted, which deletes an unfinished job if a later one has its key; to keep it, run %s\n",
			topic.Name, shellword.Command("troupe topic alter", topic.Name, "--set cleanup.policy=delete"))
	}
	if q.Configs["share.ordering"] == "key" && topic.Configs[msg.MisplacedKeysConfig] == "" {
		fmt.Fprintf(to, "warning: topic %s accepts a key in any partition, which breaks its order; if all its producers partition "+
			"by murmur2, run %s\n", topic.Name, shellword.Command("troupe topic alter", topic.Name, "--set misplaced.keys=reject"))
	}
}

// startQueue starts a new queue. Some nodes may not know all its parts yet.
func startQueue(ctx context.Context, r *cli.Remote, cl *kgo.Client, name, topic string) (*queues.Queue, error) {
	for deadline := time.Now().Add(r.Timeout); ; time.Sleep(cli.RetryBackoff) {
		q, err := queues.Find(ctx, cl, name)
		if err == nil {
			err = q.Start(ctx, kadm.NewClient(cl))
		}
		early := errors.Is(err, queues.ErrNotFound) || kerr.IsRetriable(err) || cli.IsFailover(err) || err == nil && len(q.Topics) == 0
		if !early || time.Now().After(deadline) {
			return q, err
		}
		cl.PurgeTopicsFromClient(topic) // it remembers that a topic is missing
	}
}
