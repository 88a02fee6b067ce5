package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
)

func deleteOffsetsCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var topics []string
	var acceptLoss bool
	c := &cobra.Command{
		Use:   "delete-offsets GROUP --topic TOPIC",
		Short: "Delete a group's offsets in some topics",
		Long: "A share group must have no members. It forgets which records of these topics are finished, and begins there as\n" +
			"share.auto.offset.reset says. In a consumer group, no member may subscribe to these topics.",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = cli.CompleteGroups(&r)
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(topics) == 0 {
			return cli.Misusef("name the topics with --topic; `troupe group delete` deletes a group with all its offsets")
		}
		cl, err := r.Connect(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		admin, group := kadm.NewClient(cl), args[0]
		positions, share, err := overview.Positions(c.Context(), admin, group)
		if err != nil {
			return fmt.Errorf("requesting the offsets of group %s: %w", group, err)
		}
		if err := checkRedrives(acceptLoss, group); err != nil {
			return err
		}
		deleted, failed, had := []string{}, map[string]error{}, kadm.OffsetResponses{}
		var present []string
		for _, topic := range slices.Compact(slices.Sorted(slices.Values(topics))) {
			if len(positions[topic]) == 0 { // first, as a group may end with its last offset
				failed[topic] = noteNoOffsets(c, cl, group, topic)
			} else {
				present = append(present, topic)
			}
		}
		for _, topic := range present {
			if err := deleteOffsets(c.Context(), admin, group, share, topic, slices.Collect(maps.Keys(positions[topic]))); err != nil {
				failed[topic] = fmt.Errorf("deleting the offsets of group %s in %s: %w", group, topic, err)
				continue
			}
			deleted, had[topic] = append(deleted, topic), positions[topic]
			if !r.AsJSON {
				fmt.Fprintf(c.OutOrStdout(), "deleted the offsets of %s in %s\n", cli.Printable(group, ""), topic)
			}
		}
		if cli.EachOf(failed) != nil {
			NoteOldOffsets(c.ErrOrStderr(), group, had)
		}
		if r.AsJSON {
			err = cli.PrintJSON(c.OutOrStdout(), deleted)
		}
		return errors.Join(err, cli.EachOf(failed))
	}
	s.RemoteFlags(c, &r)
	c.Flags().StringSliceVar(&topics, "topic", nil, "the `TOPIC` whose offsets are deleted; repeat, or separate with commas")
	c.Flags().BoolVar(&acceptLoss, "accept-loss", false, redriveLossHelp)
	return c
}

// noteNoOffsets says that a group has no offsets in a topic. It returns an error instead if a name is wrong, or the topic is hidden.
func noteNoOffsets(c *cobra.Command, cl *kgo.Client, group, topic string) error {
	if _, err := membership(c.Context(), cl, group); err != nil {
		return err
	}
	if _, err := kafkaclient.TopicNamed(c.Context(), kadm.NewClient(cl), topic); err != nil {
		return err
	}
	_, err := fmt.Fprintf(c.ErrOrStderr(), "group %s had no offsets in %s\n", cli.Printable(group, ""), topic)
	return err
}

func deleteOffsets(ctx context.Context, admin *kadm.Client, group string, share bool, topic string, partitions []int32) error {
	if share {
		err := anygroup.DeleteShareOffsets(ctx, admin, group, topic)
		if errors.Is(err, kerr.NonEmptyGroup) {
			return HasWorkers(group)
		}
		return err
	}
	var all kadm.TopicsSet
	all.Add(topic, partitions...)
	deleted, err := anygroup.DeleteOffsets(ctx, admin, group, all)
	if err = cmp.Or(err, deleted.Error()); errors.Is(err, kerr.GroupSubscribedToTopic) || errors.Is(err, kerr.NonEmptyGroup) {
		if strings.HasPrefix(group, msg.DelayGroupPrefix) {
			return belongsToScheduler(group)
		}
		return fmt.Errorf("its members read the topic; stop them first: `troupe group describe %s` shows them", cli.ShellWord(group))
	}
	return err
}
