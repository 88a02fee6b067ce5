package topic

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/cmd/troupe/position"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/ops/reset"
)

// pastForkTimeout replaces the default of --timeout while a node reads the source. Each step of that has a timeout of its own.
const pastForkTimeout = 24 * time.Hour

// forking holds the flags of topic fork.
type forking struct {
	cli.Operator
	at       string
	configs  map[string]string
	dryRun   bool
	skipACLs bool
	accepted bool // --accept-loss
	timed    bool // --timeout was given
	says     io.Writer
}

func forkCommand(s cli.Shell) *cobra.Command {
	var f forking
	c := &cobra.Command{
		Use:   "fork SOURCE NEW",
		Short: "Create a topic that begins with the records of another one",
		Long: "The new topic has the same partitions, configs, offsets and timestamps as the source, up to the point --at. From then\n" +
			"on, neither affects the other. The fork needs almost no disk space at first, as both topics share the files\n" +
			"with these records. The new topic has all records of a transaction or none: those that were open at the point are\n" +
			"aborted. To find them at a point in the past, the source may be read; --timeout is 24h by default then.\n" +
			"Committed offsets of groups stay with the source.",
		Example: "  troupe topic fork orders orders-test\n" +
			"  troupe topic fork orders orders-noon --at 2026-01-02T12:00:00Z\n" +
			"  troupe topic fork orders orders-short --at 15m --set retention.ms=1h",
		Args: cli.Arguments(cobra.ExactArgs(2)),
	}
	c.ValidArgsFunction = cli.CompleteTopics(&f.Remote)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := configflag.Prepare(c.ErrOrStderr(), msg.TopicResource, f.configs); err != nil {
			return err
		}
		f.says, f.timed = c.ErrOrStderr(), c.Flags().Changed("timeout")
		return f.run(c.Context(), c.OutOrStdout(), args[0], args[1])
	}
	s.OperatorFlags(c, &f.Operator)
	c.Flags().StringVar(&f.at, "at", "now",
		"the `POINT` up to which the new topic gets records: now, an offset, a time as 2006-01-02T15:04:05Z, or a duration ago such as 15m")
	c.Flags().Var(configflag.Assignments{Values: &f.configs}, "set",
		"a topic config that replaces that of the source, `KEY=VALUE`"+configflag.UnitsHelp)
	cli.SkipACLsFlag(c, &f.skipACLs, cli.EscapeDenialsUsage)
	c.Flags().BoolVar(&f.accepted, "accept-loss", false,
		"fork a copy that still follows its original, or the past of a restored or imported topic, which may split a transaction")
	c.Flags().BoolVar(&f.dryRun, "dry-run", false, "only show which records the new topic would get; create nothing")
	return c
}

func (f *forking) run(ctx context.Context, out io.Writer, source, name string) error {
	q := adminapi.Fork{Topic: name, Configs: f.configs, ValidateOnly: f.dryRun, SkipACLs: f.skipACLs, AcceptLoss: f.accepted}
	var ranges []reset.Move
	if f.at != "now" || f.dryRun {
		var err error
		if ranges, err = f.findPoint(ctx, source); err != nil {
			return err
		}
	}
	for p := 0; f.at != "now" && p < len(ranges); p++ {
		q.Ends = append(q.Ends, ranges[p].To)
	}
	if q.Ends != nil && !f.timed {
		f.Timeout = pastForkTimeout
	}
	forked, err := f.API().Fork(ctx, source, q)
	if err != nil {
		return err
	}
	for _, warning := range forked.Warnings {
		fmt.Fprintln(f.says, "warning:", warning)
	}
	if f.dryRun {
		for p, r := range ranges {
			if p == len(forked.Partitions) {
				forked.Partitions = append(forked.Partitions, adminapi.ForkedPartition{Partition: p, End: r.To})
			}
			forked.Partitions[p].LogStart = r.Log.Start
		}
	} else if f.NamesBootstrap() || !f.NamesListener() { // otherwise the default of --bootstrap may be another cluster
		f.AwaitTopic(ctx, name)
	}
	if f.AsJSON {
		return cli.PrintJSON(out, forked)
	}
	return printForked(out, &forked)
}

// findPoint resolves --at in each partition, as a reset would.
func (f *forking) findPoint(ctx context.Context, source string) ([]reset.Move, error) {
	at := position.Position{End: true}
	if f.at != "now" {
		var err error
		if at, err = position.Parse(f.at, time.Now()); err != nil || at == (position.Position{}) || at.End {
			return nil, cli.Misusef("--at %s: want now, an offset, a time as 2006-01-02T15:04:05Z, or a duration ago such as 15m", f.at)
		}
	}
	admin, err := f.Admin(ctx)
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	point, err := reset.Plan(ctx, admin, nil, map[string][]int32{source: nil}, at.Locate())
	return point, cmp.Or(err, reset.CheckRequested(point))
}

func printForked(out io.Writer, t *adminapi.Forked) error {
	line := fmt.Sprintf("created %s from %s: %s, id %s", t.Topic, t.Source, wording.Counted(len(t.Partitions), "partition"), t.ID)
	if t.ID == "" {
		line = fmt.Sprintf("%s can be created from %s: %s", t.Topic, t.Source, wording.Counted(len(t.Partitions), "partition"))
	}
	if _, err := fmt.Fprintln(out, line); err != nil {
		return err
	}
	for _, p := range t.Partitions {
		line := fmt.Sprintf("  partition %d: offsets %d to %d", p.Partition, p.LogStart, p.End)
		if len(p.Copying) > 0 {
			line += fmt.Sprintf("; node %s still gets a copy", cli.Joined(p.Copying))
		}
		if _, err := fmt.Fprintln(out, line); err != nil {
			return err
		}
	}
	return nil
}
