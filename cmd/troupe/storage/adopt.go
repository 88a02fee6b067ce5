package storage

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

func adoptCommand(s cli.Shell) *cobra.Command {
	var o cli.Operator
	var yes bool
	c := &cobra.Command{
		Use:   "adopt",
		Short: "Resume the deletion of objects, after a copy of the cluster or a rollback has suspended it",
		Long: "Declares that only this cluster needs its objects. After remote.log.gc.grace.ms, it deletes those that its topics don't\n" +
			"refer to, including a copy's, and those with records that a rollback has lost. First stop every copy for good.\n" +
			"In a restored cluster, retention applies again, and the prompt names the topics that it will shorten.\n\n" +
			"If the node's store is not the cluster's, it replaces that store, unless a topic or a restore point needs it.",
		Args: cli.Arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		if done, err := adoptNewStore(&o, c, yes); done {
			return err
		}
		was, err := adoptStore(&o, c, yes)
		switch {
		case err != nil:
			return err
		case o.AsJSON:
			return cli.PrintJSON(c.OutOrStdout(), was)
		case was.Suspended == "":
			fmt.Fprintln(c.OutOrStdout(), "deletion is not suspended: nothing was changed")
		default:
			fmt.Fprintln(c.OutOrStdout(), "deletion resumes after the grace period; it was suspended because", was.Suspended)
			fmt.Fprint(c.OutOrStdout(), describeShortened(was))
		}
		return nil
	}
	s.OperatorFlags(c, &o)
	c.Flags().BoolVar(&yes, "yes", false, "do not prompt for confirmation")
	return c
}

// adoptStore returns the former state. Without yes, it ends no suspension but the one that the operator has confirmed.
func adoptStore(o *cli.Operator, c *cobra.Command, yes bool) (adminapi.Deletion, error) {
	if yes {
		return o.API().AdoptStore(c.Context(), "")
	}
	state, err := o.API().CheckDeletion(c.Context())
	if err != nil || state.Suspended == "" {
		return state, err
	}
	fmt.Fprintf(c.ErrOrStderr(), "Deletion is suspended because %s.\nThe cluster at %s will delete all objects that it does not need "+
		"itself.\n%sThis can't be undone. Type adopt to continue: ", state.Suspended, o.HTTP, describeShortened(state))
	if input.ReadAnswer(c.InOrStdin()) != "adopt" {
		return state, errors.New(`the confirmation was not "adopt": nothing was changed`)
	}
	return o.API().AdoptStore(c.Context(), state.Suspended)
}

// describeShortened returns the lines that name the topics whose records retention will delete.
func describeShortened(d adminapi.Deletion) (lines string) {
	if len(d.Shortened) > 0 {
		lines += "Retention will shorten these topics: " + strings.Join(d.Shortened, ", ") + ".\n"
	}
	if len(d.Unchecked) > 0 {
		lines += "Retention may shorten these topics, whose leaders have not reported: " + strings.Join(d.Unchecked, ", ") + ".\n"
	}
	if lines != "" {
		lines += "To keep their old records, raise their retention.ms or retention.bytes with `troupe topic alter`.\n"
	}
	return lines
}
