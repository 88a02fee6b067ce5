package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/group"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/gateway/ops/queues"
)

// deletedQueue is the output of queue delete.
type deletedQueue struct {
	Queue         string   `json:"queue"`
	DeletedTopics []string `json:"deleted_topics,omitempty"`
	KeptTopics    []string `json:"kept_topics,omitempty"`
}

const forceHelp = "delete them although other groups use them"

func deleteCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var topics, force bool
	c := &cobra.Command{
		Use:   "delete QUEUE",
		Short: "Delete a queue's group and configs",
		Long: "The queue must have no workers. Its topics stay for other readers, unless --delete-topics is given. A queue that is\n" +
			"created on them again gets all jobs that they still have, also finished ones.",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = cli.CompleteGroups(&r)
	c.RunE = func(c *cobra.Command, args []string) error {
		if force && !topics {
			return cli.Misusef("--force has no effect without --delete-topics")
		}
		return withQueue(c.Context(), &r, args[0], func(cl *kgo.Client, q *queues.Queue) error {
			done, fate := deletedQueue{Queue: q.Name, KeptTopics: q.AllTopics()}, "kept"
			if topics {
				done, fate = deletedQueue{Queue: q.Name, DeletedTopics: q.AllTopics()}, "deleted"
				if err := checkOtherReaders(c, cl, q, q.AllTopics(), force); err != nil {
					return err
				}
			}
			starts, _, _ := overview.Positions(c.Context(), kadm.NewClient(cl), q.Name) // only to report a failure
			if err := q.Delete(c.Context(), cl, topics); errors.Is(err, kerr.NonEmptyGroup) {
				return group.HasWorkers(q.Name)
			} else if err != nil {
				if errors.Is(err, queues.ErrDeletedInPart) {
					group.NoteOldOffsets(c.ErrOrStderr(), q.Name, starts)
				}
				return err
			}
			if r.AsJSON {
				return cli.PrintJSON(c.OutOrStdout(), done)
			}
			_, err := fmt.Fprintln(c.OutOrStdout(), "deleted queue", cli.Printable(q.Name, ""))
			for _, topic := range q.AllTopics() {
				fmt.Fprintln(c.OutOrStdout(), fate, "topic", topic)
			}
			return err
		})
	}
	s.RemoteFlags(c, &r)
	c.Flags().BoolVar(&topics, "delete-topics", false, "also delete the topics of its jobs, delays and dead letters")
	c.Flags().BoolVar(&force, "force", false, "with --delete-topics: "+forceHelp)
	return c
}

// checkOtherReaders names the other groups that use topics of a queue. Without force it fails if there are any, or if that is not known.
func checkOtherReaders(c *cobra.Command, cl *kgo.Client, q *queues.Queue, topics []string, force bool) error {
	listed, err := kafkaclient.AllGroups(c.Context(), cl)
	hides, unknown := kafkaclient.MayHideGroups(c.Context(), cl)
	err = cmp.Or(err, unknown)
	if hides { // this is no error, or a team could never delete its own queues without --force
		fmt.Fprintln(c.ErrOrStderr(), "warning: groups that you may not describe were not checked, and may use these topics, too")
	}
	others := 0
	note := func(group string, used []string) {
		for _, topic := range topics {
			if slices.Contains(used, topic) {
				fmt.Fprintf(c.ErrOrStderr(), "warning: group %s uses topic %s, too\n", cli.Printable(group, ""), topic)
				others++
			}
		}
	}
	names := slices.DeleteFunc(listed.Groups(), func(name string) bool { return name == q.Name || slices.Contains(q.OwnGroups(), name) })
	found := group.DescribeAll(c.Context(), cl, names)
	for _, name := range names {
		if found.Views[name] == nil {
			err = cmp.Or(err, found.Failed[name])
			continue
		}
		used, unknown := topicsUsedBy(c.Context(), cl, found.Views[name])
		err = cmp.Or(err, unknown)
		note(name, used)
	}
	all, _ := queues.List(c.Context(), cl) // it also fails for the topics of other teams
	for _, other := range all {
		if _, isListed := listed[other.Name]; !isListed && other.Name != q.Name { // it has had no worker yet
			note(other.Name, other.AllTopics())
		}
	}
	switch {
	case force:
	case others > 0:
		return errors.New("nothing was changed, since other groups would lose records; to go ahead, add --force")
	case err != nil:
		return fmt.Errorf("nothing was changed, since the other readers are not known: %w; to go ahead, add --force", err)
	}
	return nil
}

// topicsUsedBy returns the topics in which a group has offsets, to which it subscribes, or to which it writes dead letters.
func topicsUsedBy(ctx context.Context, cl *kgo.Client, v *group.View) ([]string, error) {
	all := v.Topics()
	for _, m := range v.Members {
		all = append(all, m.Topics...)
	}
	if v.Type != overview.ShareType {
		return all, nil
	}
	own, err := kafkaclient.OwnConfigsOfGroup(ctx, cl, v.Group)
	return append(all, configs.TopicNamedBy(own[configs.DeadLetterTopic])), err
}
