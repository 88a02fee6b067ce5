package main

import (
	"github.com/spf13/cobra"

	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

func (s shell) linkRotate() *cobra.Command {
	var l linking
	var fromConfig string
	c := &cobra.Command{
		Use:     "rotate LINK --from-config FILE",
		Short:   "Give a link new credentials, and keep its settings",
		Long:    "Checks the credentials with the source, and restarts the link with them. Its address and its selection stay.",
		Example: "  troupe link rotate east --from-config east.properties",
		Args:    arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		if fromConfig == "" {
			return misusef("--from-config FILE is required: the new credentials for the source")
		}
		bootstrap, credentials, err := readLinkCredentials(c.ErrOrStderr(), fromConfig)
		if err != nil {
			return err
		}
		link, err := l.api().Link(c.Context(), args[0])
		if err != nil {
			return err
		}
		outcome, err := l.api().ChangeLink(c.Context(), args[0], linkapi.Create,
			linkapi.Change{DryRun: l.dryRun, Settings: &link.Settings, Credentials: credentials, Replace: true})
		if err != nil {
			return err
		}
		if bootstrap != "" && bootstrap != link.Settings.Bootstrap {
			outcome.Warnings = append(outcome.Warnings, "the link ignores bootstrap.servers, and keeps "+link.Settings.Bootstrap)
		}
		printWarnings(c.ErrOrStderr(), outcome.Warnings)
		return l.printOutcome(c.OutOrStdout(), outcome)
	}
	s.linkFlags(c, &l)
	c.Flags().StringVar(&fromConfig, "from-config", "", "`FILE` with the properties of a Kafka client, with the credentials for the source")
	return c
}
