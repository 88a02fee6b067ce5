package schema

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/schemaflag"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
)

func Command(s cli.Shell) *cobra.Command {
	c := schemaGroup("schema", "List, register, check and delete schemas in the schema registry", listCommand(s), getCommand(s),
		registerCommand(s), checkCommand(s), referencesCommand(s), compatibilityCommand(s), deleteCommand(s))
	c.Long = "Each node has a schema registry on its HTTP listener; these commands also work with others that have Confluent's API.\n" +
		"The schemas of a topic's values are the versions of the subject TOPIC-value, and those of its keys are in TOPIC-key.\n" +
		"`troupe produce --schema latest` encodes with them, and `troupe consume --decode` decodes."
	return c
}

// RegistryCommand returns the same commands where rpk has them.
func RegistryCommand(s cli.Shell) *cobra.Command {
	mode := &cobra.Command{Use: "mode", DisableFlagParsing: true, Hidden: true, RunE: func(*cobra.Command, []string) error {
		return cli.Misusef("there is no command for modes: send GET or PUT to /mode/SUBJECT of the schema registry")
	}}
	subject := schemaGroup("subject", "List and delete subjects", listCommand(s), deleteCommand(s))
	c := schemaGroup("registry", "The commands of `troupe schema`, as rpk names them", Command(s), subject, compatibilityCommand(s), mode)
	c.Aliases = []string{"sr"}
	return cli.Unlisted(c)
}

func schemaGroup(name, short string, commands ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: name, Short: short, Args: cli.HoldsCommands,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() }}
	c.AddCommand(commands...)
	return c
}

// registryCall holds the flags that all schema commands share, and while one runs its client.
type registryCall struct {
	cli.Remote
	access   schemaflag.Registry
	registry *schemaclient.Client
}

func addFlags(s cli.Shell, c *cobra.Command, q *registryCall) {
	s.RemoteFlags(c, &q.Remote)
	schemaflag.AddRegistryFlag(c, &q.Remote, &q.access)
}

// with runs requests to the registry.
func (q *registryCall) with(ctx context.Context, requests func() error) (err error) {
	if q.registry, err = q.access.Connect(ctx); err != nil {
		return err
	}
	defer q.registry.Close()
	return q.access.Explain(requests())
}
