package link

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/mirror/reversal"
)

// failoverCommand holds the flags of link failover.
type linkFailover struct {
	Options
	topics []string
	yes    bool
}

func failoverCommand(s cli.Shell) *cobra.Command {
	var l linkFailover
	c := &cobra.Command{
		Use:   "failover LINK",
		Short: "Open the copies to producers without the source, and give up the records that they lack",
		Long: "For a source that is lost: it is neither asked nor closed. Records that were not copied yet are missing here, and a\n" +
			"transaction may have arrived in part. The command first shows how far each topic is behind. When the source returns,\n" +
			"`troupe link failback` recovers the missing records. While the source works, `troupe link switchover` loses nothing.\n" +
			"After a drill or a false alarm, `troupe link resume` undoes the failover.",
		Example: "  troupe link failover east --dry-run\n  troupe link failover east --topic orders --topic payments --yes",
		Args:    cli.Arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error { return l.run(c, args[0]) }
	AddFlags(s, c, &l.Options)
	c.Flags().StringArrayVar(&l.topics, "topic", nil,
		"fail over only the copy with this `NAME`, and keep copying the others; repeat for more")
	c.Flags().BoolVar(&l.yes, "yes", false, "do not prompt for confirmation")
	c.Flags().BoolVar(&l.AcceptLoss, "accept-loss", false,
		"fail over although a group of the source has members here, or schema ids stand for other schemas here")
	return c
}

func (l *linkFailover) run(c *cobra.Command, name string) error {
	ctx, out := c.Context(), c.OutOrStdout()
	r := reversal.Reversal{Link: name, Target: l.API(), DryRun: true, AcceptLoss: l.AcceptLoss, Clock: clock.System(),
		Waiting: SayWaiting(c.ErrOrStderr())}
	planned, err := r.Failover(ctx, l.topics)
	if err != nil {
		return err
	}
	shown := out
	if l.AsJSON {
		shown = c.ErrOrStderr()
	}
	if err := printLinkedTopics(shown, planned.Topics); err != nil {
		return err
	}
	if len(planned.Changes) > 0 {
		fmt.Fprintln(shown, linkapi.DescribeTopicsAge(planned.TopicsAgeSeconds))
	}
	cli.PrintWarnings(shown, planned.Warnings)
	if l.DryRun || len(planned.Changes) == 0 {
		return l.PrintOutcome(out, planned)
	}
	if !l.yes {
		const what = "These topics take producers from now on. Records that the source has beyond them stay missing here"
		if err := cli.ConfirmByTyping(c, what, "the name of the link", name); err != nil {
			return err
		}
	}
	r.DryRun = false
	outcome, err := r.Failover(ctx, l.topics)
	if err != nil {
		return err
	}
	later := slices.DeleteFunc(outcome.Warnings, func(w string) bool { return slices.Contains(planned.Warnings, w) })
	cli.PrintWarnings(shown, later)
	outcome.Topics, outcome.Warnings = planned.Topics, append(planned.Warnings, later...)
	outcome.TopicsAgeSeconds = planned.TopicsAgeSeconds
	return l.PrintOutcome(out, outcome)
}
