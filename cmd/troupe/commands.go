package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/acl"
	"github.com/troupe/troupe/cmd/troupe/bounds"
	"github.com/troupe/troupe/cmd/troupe/cert"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/cluster"
	"github.com/troupe/troupe/cmd/troupe/consume"
	"github.com/troupe/troupe/cmd/troupe/flagcheck"
	"github.com/troupe/troupe/cmd/troupe/group"
	"github.com/troupe/troupe/cmd/troupe/importing"
	"github.com/troupe/troupe/cmd/troupe/link"
	"github.com/troupe/troupe/cmd/troupe/local"
	"github.com/troupe/troupe/cmd/troupe/log"
	"github.com/troupe/troupe/cmd/troupe/lookup"
	"github.com/troupe/troupe/cmd/troupe/migrate"
	"github.com/troupe/troupe/cmd/troupe/partition"
	"github.com/troupe/troupe/cmd/troupe/perf"
	"github.com/troupe/troupe/cmd/troupe/produce"
	"github.com/troupe/troupe/cmd/troupe/queue"
	"github.com/troupe/troupe/cmd/troupe/quota"
	"github.com/troupe/troupe/cmd/troupe/schema"
	"github.com/troupe/troupe/cmd/troupe/serve"
	"github.com/troupe/troupe/cmd/troupe/sim"
	"github.com/troupe/troupe/cmd/troupe/spellings"
	"github.com/troupe/troupe/cmd/troupe/storage"
	"github.com/troupe/troupe/cmd/troupe/streams"
	"github.com/troupe/troupe/cmd/troupe/token"
	"github.com/troupe/troupe/cmd/troupe/top"
	"github.com/troupe/troupe/cmd/troupe/topic"
	"github.com/troupe/troupe/cmd/troupe/txn"
	"github.com/troupe/troupe/cmd/troupe/user"
	"github.com/troupe/troupe/cmd/troupe/version"
)

// commandBuilders has a function for each subcommand of the root, by its name, in the sections of the help.
var commandBuilders = map[string]func(cli.Shell) *cobra.Command{
	"local": local.Command, "serve": serve.Command, "config": serve.ConfigCommand,

	"topic": topic.Command, "produce": produce.Command, "consume": consume.Command, "lookup": lookup.Command, "schema": schema.Command,
	"registry": schema.RegistryCommand, "group": group.Command, "queue": queue.Command, "streams": streams.Command, "txn": txn.Command,

	"cluster": cluster.Command, "top": top.Command, "partition": partition.Command, "log": log.Command, "storage": storage.Command,
	"migrate": migrate.Command, "import": importing.Command, "link": link.Command,

	"user": user.Command, "acl": acl.Command, "token": token.Command, "quota": quota.Command, "bounds": bounds.Command,
	"cert": cert.Command,

	"perf": perf.Command, "sim": sim.Command, "version": versionCommand,
}

// rootCommand returns the root command with the subcommand that args begin with, or else with all. Declaring the flags of all takes longer
// than most commands run.
func rootCommand(s cli.Shell, args ...string) *cobra.Command {
	root := &cobra.Command{
		Use:   "troupe",
		Short: "An event-streaming broker that speaks Kafka's protocol",
		Long: "troupe runs a broker that any Kafka client can use, and includes a client.\n" +
			"Start a broker with `troupe serve`; then use `troupe produce` and `troupe consume`.\n" +
			"The usual flags of rpk, kcat and Kafka's scripts work, too, or the error names the one to use.",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          cli.HoldsCommands,
	}
	showVersion := root.Flags().Bool("version", false, "show the version")
	root.RunE = func(c *cobra.Command, _ []string) error {
		if !*showVersion {
			return c.Help()
		}
		_, err := fmt.Fprintln(c.OutOrStdout(), version.ThisBuild())
		return err
	}
	root.SetHelpFunc(printHelp)
	root.SetUsageFunc(printUsage)
	root.SetIn(s.In)
	root.SetOut(s.Out)
	root.SetErr(s.Err)
	root.SetFlagErrorFunc(spellings.ExplainFlagError)
	if len(args) > 0 && commandBuilders[args[0]] != nil {
		root.AddCommand(commandBuilders[args[0]](s))
	} else {
		for _, build := range commandBuilders {
			root.AddCommand(build(s))
		}
	}
	flagcheck.DecimalCommands(root)
	strict(root)
	flagcheck.GuardPathArguments(root) // before the spellings, so that these two get the arguments that they add
	flagcheck.GuardEmptyArguments(root)
	spellings.Add(root)
	flagcheck.GuardPathFlags(root)
	flagcheck.GuardValues(root)
	return root
}
