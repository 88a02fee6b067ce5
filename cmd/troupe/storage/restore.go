package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/node/restore"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/cmd/troupe/position"
	"github.com/troupe/troupe/gateway/mirror/backup"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/ops/shellword"
)

func restoreCommand(s cli.Shell) *cobra.Command {
	var o cli.Operator
	var q adminapi.Restore
	var name string
	var force bool
	c := &cobra.Command{
		Use:   "restore TOPIC",
		Short: "Bring a deleted or spoiled topic back from a restore point",
		Long: "The topic gets the records, offsets and configs that it had in the newest point that has it. It appears when it is\n" +
			"complete, and never replaces another one. The offsets of groups, and of queues, are restored only with --groups. If the\n" +
			"command is interrupted, the node gives up after a minute. If the points are not one history, as when the topic was created\n" +
			"again, it lists them, and needs --at. For the whole cluster, see serve --restore-from.",
		Example: "  troupe storage restore orders --groups\n  troupe storage restore orders --at 3h --as orders-before",
		Args:    cli.Arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := configflag.Prepare(c.ErrOrStderr(), msg.TopicResource, q.Configs); err != nil {
			return err
		}
		if at, err := position.Parse(q.At, time.Now()); err == nil && at.Time != nil {
			q.At = cli.RFC3339(*at.Time)
		}
		if err := restore.At(q.At).Check(); err != nil {
			return cli.Misusef("invalid --at: %v, or a duration ago such as 3h", err)
		}
		q.Source, name = args[0], cmp.Or(name, args[0])
		groups := backup.Options{Says: c.ErrOrStderr()}
		if q.Groups { // first, so that a wrong address leaves no topic without its groups
			var err error
			if groups.Client, err = o.Connect(c.Context(), cli.FindsLeadersSoon); err != nil {
				return err
			}
			defer groups.Client.Close()
			if err := checkMembers(c.Context(), groups, name, force); err != nil {
				return err
			}
			ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM) // to say what is left undone
			defer stop()
			c.SetContext(ctx)
		}
		done, err := restoreTopic(&o, c, name, q)
		if err != nil && q.Groups && c.Context().Err() != nil {
			return fmt.Errorf("interrupted: the node may still create topic %s, but without its groups; to get them, repeat this "+
				"command, after deleting that topic if the restore has created it", name)
		} else if err != nil {
			return err
		}
		for _, warning := range done.Warnings {
			fmt.Fprintln(c.ErrOrStderr(), "warning:", warning)
		}
		said, failed := restoreGroups(c.Context(), groups, done)
		if o.AsJSON {
			return errors.Join(failed, cli.PrintJSON(c.OutOrStdout(), done))
		}
		if !q.Groups {
			said = fmt.Sprintf("the offsets of groups and queues are not restored: for them, delete the new topic %s, and repeat this "+
				"command with --at %s --groups\n", done.Topic, done.Point)
		}
		_, err = fmt.Fprintf(c.OutOrStdout(), "restored %s from point %s: %s\n%s", done.Topic, done.Point,
			wording.Counted(done.Partitions, "partition"), said)
		return errors.Join(failed, err)
	}
	s.OperatorFlags(c, &o)
	c.Flags().StringVar(&name, "as", "", "the `NAME` of the new topic; by default that of the topic in the point")
	c.Flags().BoolVar(&force, "force", false, "with --groups, restore although members seem to wait for the topic")
	addRestoreFlags(c, &q)
	return c
}

func addRestoreFlags(c *cobra.Command, q *adminapi.Restore) {
	c.Flags().StringVar(&q.At, "at", "",
		"the id of a `POINT`, or the latest time for one: 2006-01-02T15:04:05Z, or a duration ago such as 3h")
	c.Flags().Var(configflag.Assignments{Values: &q.Configs}, "set",
		"a topic config that replaces that of the point, `KEY=VALUE`"+configflag.UnitsHelp)
	c.Flags().BoolVar(&q.AllowGaps, "allow-gaps", false, "if objects are missing or corrupt, restore the other records, and name the gaps")
	c.Flags().BoolVar(&q.AcceptLoss, "accept-loss", false,
		"restore a tiered topic with missing objects without downloading it, although its consumers stop at them")
	c.MarkFlagsMutuallyExclusive("allow-gaps", "accept-loss")
	cli.SkipACLsFlag(c, &q.SkipACLs, cli.EscapeDenialsUsage)
	c.Flags().BoolVar(&q.Groups, "groups", false, "also set the offsets and configs that groups had; they must have no members")
}

// checkMembers can be overruled, since it can't tell the point's groups from idle ones that never read the topic.
func checkMembers(ctx context.Context, o backup.Options, topic string, force bool) error {
	if force {
		return nil
	}
	if err := backup.CheckNobodyWaits(ctx, o.Client, topic); err != nil {
		return fmt.Errorf("%w; if they don't read this topic, add --force", err)
	}
	return nil
}

// restoreGroups returns a line for each group that has got its offsets, and an error with the commands for the others.
func restoreGroups(ctx context.Context, o backup.Options, done adminapi.Restoring) (said string, failed error) {
	if len(done.Groups) == 0 {
		return "no group had offsets in the topic at that point\n", nil
	}
	for _, g := range done.Groups {
		one, commands := backup.Group{Group: g.Group, Configs: g.Configs}, ""
		for _, at := range g.Offsets {
			one.Offsets = append(one.Offsets, backup.Offset{Partition: at.Partition, At: at.Offset, Metadata: at.Metadata})
			flags := []string{"--topic", fmt.Sprintf("%s:%d", done.Topic, at.Partition), "--to", fmt.Sprint(at.Offset), "--execute"}
			if g.Share {
				flags = append(flags, "--share")
			}
			commands += "\n  " + shellword.Command("troupe group reset", g.Group, flags...)
		}
		set := one.Restore
		if g.Share {
			set = backup.ShareGroup(one).Restore
		}
		switch err := set(ctx, o, done.Topic); {
		case err == nil:
			said += fmt.Sprintf("restored group %q in %s\n", g.Group, wording.Counted(len(g.Offsets), "partition"))
			failed = errors.Join(failed, explainDeadLetters(checkDeadLetterTopic(ctx, o, g), g, done.Point))
		case errors.Is(err, backup.ErrGroupConfigs):
			failed = errors.Join(failed, explainDeadLetters(err, g, done.Point))
		default:
			failed = errors.Join(failed, fmt.Errorf("%w; to try again, run:%s", err, commands))
		}
	}
	if failed != nil {
		failed = fmt.Errorf("topic %s is restored, but not all groups: %w", done.Topic, failed)
	}
	return said, failed
}

// checkDeadLetterTopic returns an error if a restored group's dead-letter topic is known to be missing. Its failed jobs then wait.
func checkDeadLetterTopic(ctx context.Context, o backup.Options, g adminapi.RestoredGroup) error {
	topic := configs.TopicNamedBy(g.Configs[configs.DeadLetterTopic])
	if topic == "" {
		return nil
	}
	all, _ := kadm.NewClient(o.Client).ListTopics(ctx, topic) // the doctor finds what is unknown here
	if !errors.Is(all[topic].Err, kerr.UnknownTopicOrPartition) {
		return nil
	}
	return fmt.Errorf("the failed jobs of group %s wait, since its %s does not exist", g.Group, configs.DeadLetterTopic)
}

// explainDeadLetters adds how to restore a queue's dead-letter topic, since the node advises creating it, which would block its restore.
func explainDeadLetters(err error, g adminapi.RestoredGroup, point string) error {
	topic := g.Configs[configs.DeadLetterTopic]
	if err == nil || topic == "" || !strings.Contains(err.Error(), configs.DeadLetterTopic) {
		return err
	}
	return fmt.Errorf("%w; if topic %s was deleted, don't create it, but restore it with its dead letters:\n  %s\n  %s", err, topic,
		shellword.Command("troupe storage restore", topic, "--at", point, "--groups"),
		shellword.Command("troupe group alter", g.Group, "--set", configs.DeadLetterTopic+"="+topic))
}

func restoreTopic(o *cli.Operator, c *cobra.Command, name string, q adminapi.Restore) (now adminapi.Restoring, err error) {
	if now, err = o.API().Restore(c.Context(), name, q); err != nil {
		return now, err
	}
	out := c.ErrOrStderr()
	if o.AsJSON {
		out = nil
	}
	err = cli.Progress(c.Context(), out, func(ctx context.Context) (_ cli.Step, err error) {
		now, err = o.API().Restoring(ctx, name)
		says := fmt.Sprintf("%s of %s downloaded", cli.Sized(now.Downloaded), cli.Sized(now.Bytes))
		if now.Point == "" {
			says = "checking the restore points"
		} else if now.Bytes == 0 {
			says = "nothing has to be downloaded"
		}
		if now.Retrying != "" {
			says += "; retrying: " + cli.Printable(now.Retrying, "")
		}
		return cli.Step{Done: now.Downloaded, All: now.Bytes, Says: says, Finished: now.Done}, err
	})
	return now, err
}
