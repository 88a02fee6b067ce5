package link

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/mirror/reversal"
)

func resumeCommand(s cli.Shell) *cobra.Command {
	var l Options
	var topics []string
	var yes bool
	c := &cobra.Command{
		Use:   "resume LINK",
		Short: "Continue copying after a pause, or undo a failover",
		Long: "After a drill or a false alarm, this closes the topics that have failed over, and they follow the source again, which is\n" +
			"not changed. If they have got records here, that needs --yes, and the records are kept in forks.\n" +
			"A compacted topic fails if the source has removed tombstones meanwhile, after delete.retention.ms.",
		Example: "  troupe link resume east --dry-run\n  troupe link resume east --topic orders --yes",
		Args:    cli.Arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		r := reversal.Reversal{Link: args[0], Target: l.API(), DryRun: l.DryRun, Clock: clock.System(),
			Waiting: SayWaiting(c.ErrOrStderr())}
		outcome, err := r.Resume(c.Context(), topics, yes)
		cli.PrintWarnings(c.ErrOrStderr(), outcome.Warnings)
		if err != nil {
			return err
		}
		if err := l.PrintOutcome(c.OutOrStdout(), outcome); err != nil || l.AsJSON {
			return err
		}
		for _, f := range outcome.Forks {
			fmt.Fprintln(c.OutOrStdout(), describeFork(f.Topic, f.Fork, f.From))
		}
		return nil
	}
	AddFlags(s, c, &l)
	c.Flags().StringArrayVar(&topics, "topic", nil, "undo the failover of only the topic with this `NAME`; repeat for more")
	c.Flags().BoolVar(&yes, "yes", false, "also undo the failover of topics with records of their own, and keep these in forks")
	return c
}
