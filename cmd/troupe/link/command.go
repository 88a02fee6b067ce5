package link

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

func Command(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "link",
		Short: "Copy topics from another cluster with their offsets, and fail over to the copies",
		Long: "A link copies topics from another Troupe or Kafka cluster, its source, into this one. It belongs to this cluster, and\n" +
			"runs inside its nodes. All commands go to this cluster, are safe to repeat, and need Alter on the cluster.",
		Args: cli.HoldsCommands,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(createCommand(s), listCommand(s), statusCommand(s), failoverCommand(s), switchoverCommand(s), failbackCommand(s),
		pauseCommand(s), resumeCommand(s), rotateCommand(s), deleteCommand(s))
	return c
}

// Options holds the flags that the commands of links share.
type Options struct {
	cli.Operator
	DryRun, AcceptLoss bool
}

// AddFlags adds the flags of Options to a command.
func AddFlags(s cli.Shell, c *cobra.Command, l *Options) {
	s.OperatorFlags(c, &l.Operator)
	c.Flags().BoolVar(&l.DryRun, "dry-run", false, "only show what would change; change nothing")
}

func pauseCommand(s cli.Shell) *cobra.Command {
	return actionCommand(s, &Options{}, linkapi.Pause, "Stop copying until the link is resumed", "The copies stay read-only.")
}

func deleteCommand(s cli.Shell) *cobra.Command {
	var l Options
	c := actionCommand(s, &l, linkapi.Delete, "Delete a link, and keep its topics",
		"The copies stay read-only: fail over first to open them. A new link from the same source continues them. Topics that have\n"+
			"failed over can't fail back afterwards, so they need --accept-loss.")
	c.Flags().BoolVar(&l.AcceptLoss, "accept-loss", false, "give up the failback of topics that have failed over")
	return c
}

func actionCommand(s cli.Shell, l *Options, action linkapi.Action, short, long string) *cobra.Command {
	c := &cobra.Command{Use: string(action) + " LINK", Short: short, Long: short + ".\n" + long, Args: cli.Arguments(cobra.ExactArgs(1))}
	c.RunE = func(c *cobra.Command, args []string) error {
		outcome, err := l.API().ChangeLink(c.Context(), args[0], action, linkapi.Change{DryRun: l.DryRun, AcceptLoss: l.AcceptLoss})
		if err != nil {
			return err
		}
		cli.PrintWarnings(c.ErrOrStderr(), outcome.Warnings)
		if outcome.Pending != "" {
			fmt.Fprintf(c.ErrOrStderr(), "warning: %s; repeat the command to wait for it\n", cli.Printable(outcome.Pending, ""))
		}
		return l.PrintOutcome(c.OutOrStdout(), outcome)
	}
	AddFlags(s, c, l)
	return c
}

// SayWaiting returns a function that shows what a link's change waits for.
func SayWaiting(says io.Writer) func(string) {
	return func(reason string) {
		fmt.Fprintln(says, "waiting:", cli.Printable(strings.ReplaceAll(reason, "\n", "; "), ""))
	}
}

func (l *Options) PrintOutcome(out io.Writer, outcome linkapi.Outcome) error {
	if l.AsJSON {
		return cli.PrintJSON(out, outcome)
	}
	if len(outcome.Changes) == 0 {
		_, err := fmt.Fprintln(out, "nothing to change")
		return err
	}
	verb := "done:"
	if l.DryRun {
		verb = "would"
	}
	for _, change := range outcome.Changes {
		if _, err := fmt.Fprintln(out, verb, cli.Printable(change, "")); err != nil {
			return err
		}
	}
	return nil
}
