package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/version"
)

func versionCommand(cli.Shell) *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "version",
		Short: "Show the version",
		Args:  cli.Arguments(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if asJSON {
				return cli.PrintJSON(c.OutOrStdout(), version.ThisBuild())
			}
			_, err := fmt.Fprintln(c.OutOrStdout(), version.ThisBuild())
			return err
		},
	}
	cli.JSONFlag(c, &asJSON)
	return c
}
