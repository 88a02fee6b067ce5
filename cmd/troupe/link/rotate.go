package link

import (
	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

func rotateCommand(s cli.Shell) *cobra.Command {
	var l Options
	var fromConfig string
	c := &cobra.Command{
		Use:     "rotate LINK --from-config FILE",
		Short:   "Give a link new credentials, and keep its settings",
		Long:    "Checks the credentials with the source, and restarts the link with them. Its address and its selection stay.",
		Example: "  troupe link rotate east --from-config east.properties",
		Args:    cli.Arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		if fromConfig == "" {
			return cli.Misusef("--from-config FILE is required: the new credentials for the source")
		}
		bootstrap, credentials, err := readLinkCredentials(c.ErrOrStderr(), fromConfig)
		if err != nil {
			return err
		}
		link, err := l.API().Link(c.Context(), args[0])
		if err != nil {
			return err
		}
		outcome, err := l.API().ChangeLink(c.Context(), args[0], linkapi.Create,
			linkapi.Change{DryRun: l.DryRun, Settings: &link.Settings, Credentials: credentials, Replace: true})
		if err != nil {
			return err
		}
		if bootstrap != "" && bootstrap != link.Settings.Bootstrap {
			outcome.Warnings = append(outcome.Warnings, "the link ignores bootstrap.servers, and keeps "+link.Settings.Bootstrap)
		}
		cli.PrintWarnings(c.ErrOrStderr(), outcome.Warnings)
		return l.PrintOutcome(c.OutOrStdout(), outcome)
	}
	AddFlags(s, c, &l)
	c.Flags().StringVar(&fromConfig, "from-config", "", "`FILE` with the properties of a Kafka client, with the credentials for the source")
	return c
}
