package main

import (
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

func (s shell) link() *cobra.Command {
	c := &cobra.Command{
		Use:   "link",
		Short: "Copy topics from another cluster with their offsets, and fail over to the copies",
		Long: "A link copies topics from another Troupe or Kafka cluster, its source, into this one. It belongs to this cluster, and\n" +
			"runs inside its nodes. All commands go to this cluster, are safe to repeat, and need Alter on the cluster.",
		Args: holdsCommands,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(s.linkCreate(), s.linkList(), s.linkStatus(), s.linkFailover(), s.linkSwitchover(), s.linkFailback(),
		s.linkPause(), s.linkResume(), s.linkRotate(), s.linkDelete())
	return c
}

// linking holds the flags that the commands of links share.
type linking struct {
	operator
	dryRun, acceptLoss bool
}

func (s shell) linkFlags(c *cobra.Command, l *linking) {
	s.operatorFlags(c, &l.operator)
	c.Flags().BoolVar(&l.dryRun, "dry-run", false, "only show what would change; change nothing")
}

func (s shell) linkPause() *cobra.Command {
	return s.linkAction(&linking{}, linkapi.Pause, "Stop copying until the link is resumed", "The copies stay read-only.")
}

func (s shell) linkDelete() *cobra.Command {
	var l linking
	c := s.linkAction(&l, linkapi.Delete, "Delete a link, and keep its topics",
		"The copies stay read-only: fail over first to open them. A new link from the same source continues them. Topics that have\n"+
			"failed over can't fail back afterwards, so they need --accept-loss.")
	c.Flags().BoolVar(&l.acceptLoss, "accept-loss", false, "give up the failback of topics that have failed over")
	return c
}

func (s shell) linkAction(l *linking, action linkapi.Action, short, long string) *cobra.Command {
	c := &cobra.Command{Use: string(action) + " LINK", Short: short, Long: short + ".\n" + long, Args: arguments(cobra.ExactArgs(1))}
	c.RunE = func(c *cobra.Command, args []string) error {
		outcome, err := l.api().ChangeLink(c.Context(), args[0], action, linkapi.Change{DryRun: l.dryRun, AcceptLoss: l.acceptLoss})
		if err != nil {
			return err
		}
		printWarnings(c.ErrOrStderr(), outcome.Warnings)
		if outcome.Pending != "" {
			fmt.Fprintf(c.ErrOrStderr(), "warning: %s; repeat the command to wait for it\n", printable(outcome.Pending, ""))
		}
		return l.printOutcome(c.OutOrStdout(), outcome)
	}
	s.linkFlags(c, l)
	return c
}

// checkSecrecy keeps a link's password or key from reaching another machine without encryption.
func (o *operator) checkSecrecy(request any) error {
	change, _ := request.(linkapi.Change)
	if change.Credentials.Password == "" && change.Credentials.Certificate == "" {
		return nil
	}
	who, err := o.access()
	if err != nil {
		return err
	}
	if to, err := url.Parse(who.url(o.http)); err == nil && to.Scheme != "https" && !isLoopbackHost(to.Hostname()) {
		return fmt.Errorf("%s would receive the link's credentials without encryption; use TLS, or run the command on that machine",
			to.Host)
	}
	return nil
}

// sayWaiting returns a function that shows what a link's change waits for.
func sayWaiting(says io.Writer) func(string) {
	return func(reason string) {
		fmt.Fprintln(says, "waiting:", printable(strings.ReplaceAll(reason, "\n", "; "), ""))
	}
}

func (l *linking) printOutcome(out io.Writer, outcome linkapi.Outcome) error {
	if l.asJSON {
		return printJSON(out, outcome)
	}
	if len(outcome.Changes) == 0 {
		_, err := fmt.Fprintln(out, "nothing to change")
		return err
	}
	verb := "done:"
	if l.dryRun {
		verb = "would"
	}
	for _, change := range outcome.Changes {
		if _, err := fmt.Fprintln(out, verb, printable(change, "")); err != nil {
			return err
		}
	}
	return nil
}
