package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/cmd/troupe/offsetsfile"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// resetting holds the flags of group reset.
type resetting struct {
	remote
	topics  topicLists
	to      string
	by      int64
	file    string
	execute bool
	// share is set by the flag, or when the group turns out to be a share group.
	share bool
}

// movedOffset is the change that group reset makes to one partition. From is -1 if the group had committed nothing.
type movedOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
	// requested is the offset that was replaced by To, as it is outside of the log; nil if there was none.
	requested *int64
}

// moveWithin sets To to the offset of a log that is nearest to the requested one.
func (m *movedOffset) moveWithin(log overview.Range, requested int64) {
	if m.To = log.Nearest(requested); m.To != requested {
		m.requested = &requested
	}
}

func (s shell) groupReset() *cobra.Command {
	q := resetting{}
	c := &cobra.Command{
		Use:   "reset GROUP",
		Short: "Change the committed offsets of a group that has no members",
		Long: "Changes the committed offsets of a group, in the partitions of --topic or else in all partitions of the topics in which\n" +
			"it has committed any, also those without a committed offset. Without --execute it only shows the new offsets.\n\n" +
			"An offset outside of a log is replaced by the nearest one in it, with a warning. But --to OFFSET fails if none of the\n" +
			"chosen partitions of a topic has that offset.\n\n" +
			"In a share group it changes the start offsets. The group then gets all records from there on, also finished ones.",
		Example: "  troupe group reset billing --to start\n" +
			"  troupe group reset billing --topic orders --to 2h --execute\n" +
			"  troupe group reset billing --topic orders:3 --by -100 --execute\n" +
			"  troupe group reset billing --from-file offsets.csv --execute",
		Args: arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = completeGroups(&q.remote)
	c.RunE = func(c *cobra.Command, args []string) error {
		admin, err := q.admin(c.Context())
		if err != nil {
			return err
		}
		defer admin.Close()
		return q.run(c.Context(), admin, c.OutOrStdout(), c.ErrOrStderr(), args[0], c.Flags().Changed("by"))
	}
	s.remoteFlags(c, &q.remote)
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
	f.BoolVar(&q.execute, "execute", false, "commit the new offsets, instead of only showing them")
	f.BoolVar(&q.share, "share", false, "if the group does not exist, create a share group instead of a consumer group")
	c.MarkFlagsMutuallyExclusive("to", "by", "from-file")
	c.MarkFlagsOneRequired("to", "by", "from-file")
	return c
}

func (q *resetting) run(ctx context.Context, admin *kadm.Client, out, warnings io.Writer, group string, by bool) error {
	committed, share, err := overview.Positions(ctx, admin, group)
	if err != nil {
		return fmt.Errorf("requesting the committed offsets of group %s: %w", group, err)
	}
	if q.share && !share && len(committed) > 0 {
		return fmt.Errorf("--share: group %s is a consumer group; delete it, or use another name", group)
	}
	q.share = q.share || share
	var moves []movedOffset
	switch {
	case q.file != "":
		moves, err = q.fromFile(ctx, admin, group)
	default:
		moves, err = q.plan(ctx, admin, group, committed, by, warnings)
	}
	if err != nil {
		return err
	}
	for i := range moves {
		moves[i].From = -1
		if o, ok := committed.Lookup(moves[i].Topic, moves[i].Partition); ok {
			moves[i].From = o.At
		}
	}
	if by {
		if moves, err = keepCommitted(moves, group, warnings); err != nil {
			return err
		}
	}
	for _, m := range moves {
		if m.requested != nil {
			fmt.Fprintf(warnings, "warning: partition %d of %s has no offset %d; the nearest one is %d\n", m.Partition, m.Topic,
				*m.requested, m.To)
		}
	}
	if len(committed) == 0 && !q.asJSON {
		fmt.Fprintf(out, "group %s had no committed offsets\n", printable(group, ""))
	}
	if q.execute {
		if err := q.commitMoves(ctx, admin, group, moves); err != nil {
			return err
		}
	} else if g, err := membership(ctx, admin, group); err == nil && g.isUsed() { // the preview is right without it, too
		fmt.Fprintf(warnings, "warning: group %s has members, so --execute will be rejected; stop them first: `troupe group describe` "+
			"shows them\n", printable(group, ""))
	}
	return q.print(out, moves)
}

// plan determines the new offset of each partition from --to or --by.
func (q *resetting) plan(ctx context.Context, admin *kadm.Client, group string, committed kadm.OffsetResponses, by bool,
	warnings io.Writer) ([]movedOffset, error) {
	from, err := parseStart(q.to, time.Now())
	if by {
		from, err = startAt{}, nil
	}
	if err != nil {
		return nil, misusef("--to %s: %w", q.to, err)
	}
	chosen, err := q.chosen(ctx, admin, committed, warnings)
	if err != nil {
		return nil, err
	}
	if len(chosen) == 0 {
		return nil, fmt.Errorf("group %s has no committed offsets; name the topics with --topic", group)
	}
	var moves []movedOffset
	for _, topic := range slices.Sorted(maps.Keys(chosen)) {
		ranges, err := findRanges(ctx, admin, topic, chosen[topic], from)
		if err != nil {
			return nil, withoutLeader(topic, err)
		}
		for _, p := range slices.Sorted(maps.Keys(ranges)) {
			m := movedOffset{Topic: topic, Partition: p, To: ranges[p].At}
			if o, ok := committed.Lookup(topic, p); by && ok {
				m.moveWithin(ranges[p], o.At+min(q.by, math.MaxInt64-max(o.At, 0)))
			} else if from.offset != nil {
				m.moveWithin(ranges[p], *from.offset)
			}
			moves = append(moves, m)
		}
	}
	return moves, nil
}

// keepCommitted leaves out the partitions that --by can't move, as they have no committed offset, and warns of them.
func keepCommitted(moves []movedOffset, group string, warnings io.Writer) (kept []movedOffset, err error) {
	var skipped []string
	for _, m := range moves {
		if m.From >= 0 {
			kept = append(kept, m)
		} else {
			skipped = append(skipped, fmt.Sprintf("%s:%d", m.Topic, m.Partition))
		}
	}
	if len(kept) == 0 {
		return nil, fmt.Errorf("--by: group %s has no committed offset in these partitions; set one with --to", group)
	}
	if len(skipped) > 0 {
		fmt.Fprintf(warnings, "warning: --by skips the partitions without a committed offset; set one with --to: %s\n",
			strings.Join(skipped, ", "))
	}
	return kept, nil
}

// fromFile reads the new offsets from a file. Offsets outside of a log are replaced by the nearest one that it has.
func (q *resetting) fromFile(ctx context.Context, admin *kadm.Client, group string) ([]movedOffset, error) {
	offsets, err := offsetsfile.Read(q.file, group)
	if err != nil {
		return nil, misusef("--from-file: %w", err)
	}
	var moves []movedOffset
	chosen := map[string][]int32{}
	for _, o := range offsets {
		moves = append(moves, movedOffset{Topic: o.Topic, Partition: o.Partition, To: o.At})
		chosen[o.Topic] = append(chosen[o.Topic], o.Partition)
	}
	ranges := map[string]offsetRanges{}
	for _, topic := range slices.Sorted(maps.Keys(chosen)) {
		if ranges[topic], err = findRanges(ctx, admin, topic, chosen[topic], startAt{}); err != nil {
			return nil, fmt.Errorf("--from-file %s: %w", q.file, withoutLeader(topic, err))
		}
	}
	for i := range moves {
		m := &moves[i]
		m.moveWithin(ranges[m.Topic][m.Partition], m.To)
	}
	return moves, nil
}

func (q *resetting) commitMoves(ctx context.Context, admin *kadm.Client, group string, moves []movedOffset) error {
	offsets := kadm.Offsets{}
	for _, m := range moves {
		offsets.Add(kadm.Offset{Topic: m.Topic, Partition: m.Partition, At: m.To, LeaderEpoch: -1})
	}
	if q.share {
		return setShareStarts(ctx, admin, group, offsets)
	}
	answers, err := admin.CommitOffsets(ctx, group, offsets)
	if err != nil {
		return fmt.Errorf("committing offsets of group %s: %w", group, err)
	}
	failed := map[string]error{}
	answers.Each(func(o kadm.OffsetResponse) {
		if o.Err != nil {
			failed[o.Topic] = fmt.Errorf("committing offsets of group %s: partition %d of %s: %w", group, o.Partition, o.Topic, o.Err)
		}
	})
	err = eachOf(failed)
	if errors.Is(err, kerr.UnknownMemberID) {
		return fmt.Errorf("group %s has members, which would continue at their own positions; stop them first: `troupe group describe "+
			"%s` shows them", group, group)
	}
	return err
}

func (q *resetting) print(out io.Writer, moves []movedOffset) error {
	if q.asJSON {
		return printJSON(out, moves)
	}
	rows := [][]string{{"TOPIC", "PARTITION", "FROM", "TO"}}
	for _, m := range moves {
		rows = append(rows, []string{m.Topic, fmt.Sprint(m.Partition), known(m.From), fmt.Sprint(m.To)})
	}
	if err := table(out, rows); err != nil {
		return err
	}
	if !q.execute {
		fmt.Fprintln(out, "nothing was changed; repeat the command with --execute to commit these offsets")
	}
	return nil
}
