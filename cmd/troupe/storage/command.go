package storage

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/serve"
	"github.com/troupe/troupe/wal/objects"
)

func Command(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "storage",
		Short: "Administer the object store of tiered storage",
		Args:  cli.HoldsCommands,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(checkCommand(s), adoptCommand(s), moveCommand(s), pointsCommand(s), restoreCommand(s))
	return c
}

func checkCommand(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "check",
		Short: "Check the endpoint, the credentials and the permissions of an object store",
		Long: "check writes, reads, lists and deletes one object of its own. It needs no running node, and finds the store and its\n" +
			"credentials as serve does, so run it on each node's machine and in its environment.",
		Example: "  troupe storage check --object-store 's3://events/prod?region=eu-west-1'",
		Args:    cli.Arguments(cobra.NoArgs),
	}
	open := serve.StoreFlags(s, c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		store, err := open()
		if err != nil {
			return err
		}
		return objects.Check(c.Context(), store, func(op objects.Operation) { fmt.Fprintf(c.OutOrStdout(), "%s: ok\n", op) })
	}
	return c
}
