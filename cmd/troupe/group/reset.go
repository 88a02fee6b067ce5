package group

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/position"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/gateway/ops/reset"
)

// resetting holds the flags of group reset.
type resetting struct {
	cli.Remote
	topics  topicLists
	to      string
	by      int64
	file    string
	saveTo  string
	execute bool
	// share is set by the flag, or when the group turns out to be a share group.
	share bool
}

func resetCommand(s cli.Shell) *cobra.Command {
	q := resetting{}
	c := &cobra.Command{
		Use:   "reset GROUP",
		Short: "Change the committed offsets of a group that has no members",
		Long: "Changes the committed offsets of a group, in the partitions of --topic or else in all partitions of the topics in which\n" +
			"it has committed any, also those without a committed offset. Without --execute it only shows the new offsets.\n" +
			"It says how many records the group skips and repeats. These counts include transaction markers and compacted records,\n" +
			"and take the start of the log for a partition without a committed offset, as --save-offsets does.\n\n" +
			"An offset outside of a log is replaced by the nearest one in it, with a warning. But --to OFFSET fails if none of the\n" +
			"chosen partitions of a topic has that offset.\n\n" +
			"In a share group it changes the start offsets. The group then gets all records from there on, also finished ones.",
		Example: "  troupe group reset billing --to start\n" +
			"  troupe group reset billing --topic orders --to 2h --execute\n" +
			"  troupe group reset billing --topic orders:3 --by -100 --execute\n" +
			"  troupe group reset billing --to end --save-offsets offsets.csv --execute\n" +
			"  troupe group reset billing --from-file offsets.csv --execute",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = cli.CompleteGroups(&q.Remote)
	c.RunE = func(c *cobra.Command, args []string) error {
		if _, err := position.Parse(q.to, time.Now()); err != nil && c.Flags().Changed("to") {
			return cli.Misusef("--to %s: %w", q.to, err)
		}
		cl, err := q.Connect(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		return q.run(c.Context(), cl, c.OutOrStdout(), c.ErrOrStderr(), args[0], c.Flags().Changed("by"))
	}
	s.RemoteFlags(c, &q.Remote)
	f := c.Flags()
	f.StringSliceVar(&q.topics.items, "topic", nil,
		"only these topics or partitions, `TOPIC or TOPIC:PARTITION`; repeat, or separate with commas, as in a,b:0 or a:0,1")
	q.topics.Value, f.Lookup("topic").Value = f.Lookup("topic").Value, &q.topics
	f.StringVar(&q.to, "to", "",
		"the new position: `start, end, OFFSET, or TIME`; a time is 2006-01-02T15:04:05Z, or a duration ago such as 15m")
	f.Int64Var(&q.by, "by", 0, "move forward by this many records, or back if negative")
	f.StringVar(&q.file, "from-file", "",
		"a `FILE` with lines TOPIC,PARTITION,OFFSET or GROUP,TOPIC,PARTITION,OFFSET, as kafka-consumer-groups.sh --export writes them; "+
			"with a heading, it may have other columns, too")
	f.StringVar(&q.saveTo, "save-offsets", "", "first write the old offsets to a new `FILE`, with which --from-file undoes the reset")
	f.BoolVar(&q.execute, "execute", false, "commit the new offsets, instead of only showing them")
	f.BoolVar(&q.share, "share", false, "if the group does not exist, create a share group instead of a consumer group")
	c.MarkFlagsMutuallyExclusive("to", "by", "from-file")
	c.MarkFlagsOneRequired("to", "by", "from-file")
	return c
}

func (q *resetting) run(ctx context.Context, cl *kgo.Client, out, warnings io.Writer, group string, by bool) error {
	admin := kadm.NewClient(cl)
	admin.SetTimeoutMillis(int32(q.Timeout.Milliseconds()))
	committed, share, err := overview.Positions(ctx, admin, group)
	if err != nil {
		return fmt.Errorf("requesting the committed offsets of group %s: %w", group, err)
	}
	if q.share && !share && len(committed) > 0 {
		return fmt.Errorf("--share: group %s is a consumer group; delete it, or use another name", group)
	}
	q.share = q.share || share
	var moves []reset.Move
	switch {
	case q.file != "":
		moves, err = q.fromFile(ctx, admin, group, committed, warnings)
	default:
		if err := q.checkSeesAll(ctx, cl, group, share); err != nil {
			return err
		}
		moves, err = q.plan(ctx, admin, group, committed, by, warnings)
	}
	if err != nil {
		return err
	}
	for _, m := range moves {
		if m.Requested != m.To {
			fmt.Fprintf(warnings, "warning: partition %d of %s has no offset %d; the nearest one is %d\n", m.Partition, m.Topic,
				m.Requested, m.To)
		}
	}
	if len(committed) == 0 && !q.AsJSON {
		fmt.Fprintf(out, "group %s had no committed offsets\n", cli.Printable(group, ""))
	}
	if err := q.saveOffsets(moves); err != nil {
		return err
	}
	g, undescribed := membership(ctx, cl, group) // the reset is right without it, too
	if q.execute {
		if err := q.commitMoves(ctx, admin, group, moves); err != nil {
			return q.reportFailure(ctx, admin, out, group, moves, err)
		}
	} else if g != nil && g.isUsed() {
		fmt.Fprintf(warnings, "warning: group %s has members, so --execute will be rejected; stop them first: `troupe group describe` "+
			"shows them\n", cli.Printable(group, ""))
	}
	if err := q.print(out, moves); err != nil {
		return err
	}
	_, isNew := errors.AsType[Missing](undescribed)
	q.summarize(warnings, group, isNew, moves)
	return nil
}

// checkSeesAll fails if a reset of all topics would miss some.
func (q *resetting) checkSeesAll(ctx context.Context, cl *kgo.Client, group string, share bool) error {
	if len(q.topics.items) > 0 {
		return nil
	}
	err := kafkaclient.CheckSeesOffsets(ctx, cl, group, share)
	if errors.Is(err, kafkaclient.ErrHiddenOffsets) {
		return fmt.Errorf("resetting group %s: %w; nothing was changed: name the topics to reset with --topic", group, err)
	}
	return err
}

// plan determines the new offset of each partition from --to or --by.
func (q *resetting) plan(ctx context.Context, admin *kadm.Client, group string, committed kadm.OffsetResponses, by bool,
	warnings io.Writer) ([]reset.Move, error) {
	from, _ := position.Parse(q.to, time.Now()) // it is valid, or empty with --by
	chosen, err := q.chosen(ctx, admin, warnings)
	if err != nil {
		return nil, err
	}
	moves, err := planReset(ctx, admin, committed, chosen, from)
	switch {
	case err != nil:
		return nil, err
	case len(moves) == 0:
		return nil, fmt.Errorf("group %s has no committed offsets; name the topics with --topic", group)
	case !by:
		return moves, reset.CheckRequested(moves)
	}
	moves, skipped := reset.Shift(moves, q.by)
	if len(moves) == 0 {
		return nil, fmt.Errorf("--by: group %s has no committed offset in these partitions; set one with --to", group)
	}
	if len(skipped) > 0 {
		fmt.Fprintf(warnings, "warning: --by skips the partitions without a committed offset; set one with --to: %s\n",
			strings.Join(skipped, ", "))
	}
	return moves, nil
}

// planReset is reset.Plan with advice for a partition without a leader.
func planReset(ctx context.Context, admin *kadm.Client, committed kadm.OffsetResponses, chosen map[string][]int32, to position.Position) (
	[]reset.Move, error) {
	moves, err := reset.Plan(ctx, admin, committed, chosen, to.Locate())
	if failed, ok := errors.AsType[reset.TopicError](err); ok {
		err = cli.WithoutLeader(failed.Topic, err)
	}
	return moves, err
}

func (q *resetting) commitMoves(ctx context.Context, admin *kadm.Client, group string, moves []reset.Move) error {
	err := reset.Commit(ctx, admin, group, q.share, moves)
	if errors.Is(err, kerr.NonEmptyGroup) {
		return rejectedReset{HasWorkers(group)}
	}
	if errors.Is(err, kerr.PolicyViolation) && strings.HasPrefix(group, msg.DelayGroupPrefix) {
		return rejectedReset{belongsToScheduler(group)}
	}
	if errors.Is(err, kerr.UnknownMemberID) {
		return rejectedReset{fmt.Errorf("group %s has members, which would continue at their own positions; stop them first: `troupe "+
			"group describe %s` shows them", group, cli.ShellWord(group))}
	}
	return err
}
