package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/gateway/schema/schemaclient"
)

func (s shell) schema() *cobra.Command {
	c := schemaGroup("schema", "List, register, check and delete schemas in the schema registry", s.schemaList(), s.schemaGet(),
		s.schemaRegister(), s.schemaCheck(), s.schemaReferences(), s.schemaCompatibility(), s.schemaDelete())
	c.Long = "Each node has a schema registry on its HTTP listener; these commands also work with others that have Confluent's API.\n" +
		"The schemas of a topic's values are the versions of the subject TOPIC-value, and those of its keys are in TOPIC-key.\n" +
		"`troupe produce --schema latest` encodes with them, and `troupe consume --decode` decodes."
	return c
}

// rpkRegistry returns the same commands where rpk has them.
func (s shell) rpkRegistry() *cobra.Command {
	mode := &cobra.Command{Use: "mode", DisableFlagParsing: true, Hidden: true, RunE: func(*cobra.Command, []string) error {
		return misusef("there is no command for modes: send GET or PUT to /mode/SUBJECT of the schema registry")
	}}
	subject := schemaGroup("subject", "List and delete subjects", s.schemaList(), s.schemaDelete())
	c := schemaGroup("registry", "The commands of `troupe schema`, as rpk names them", s.schema(), subject, s.schemaCompatibility(), mode)
	c.Aliases = []string{"sr"}
	return unlisted(c)
}

// registrySpellings apply to the commands that have the flag which they set.
var registrySpellings = []spelling{
	sameAs("registry", "--registry-url --schema-registry-url"),
	sameAs("version", "--schema-version"),
	sameAs("reference", "--references"),
	{names: "--print-schema", needs: "id", isSwitch: true, translate: implied("").translate},
}

func schemaGroup(name, short string, commands ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: name, Short: short, Args: holdsCommands, RunE: func(c *cobra.Command, _ []string) error { return c.Help() }}
	c.AddCommand(commands...)
	return c
}

// schemaCommand holds the flags that all schema commands share, and while one runs its client.
type schemaCommand struct {
	remote
	access   registryAccess
	registry *schemaclient.Client
}

func (s shell) schemaFlags(c *cobra.Command, q *schemaCommand) {
	s.remoteFlags(c, &q.remote)
	registryFlag(c, &q.remote, &q.access)
}

// with runs requests to the registry.
func (q *schemaCommand) with(ctx context.Context, requests func() error) (err error) {
	if q.registry, err = q.access.connect(ctx); err != nil {
		return err
	}
	defer q.registry.Close()
	return q.access.explain(requests())
}

// schemaVersion is the value of --version: a number, schemaclient.Latest, or 0 if the flag is absent.
type schemaVersion int

func (v *schemaVersion) Set(text string) error {
	n, err := strconv.ParseInt(text, 10, 32)
	switch {
	case text == "latest" || text == "-1":
		n = schemaclient.Latest
	case err != nil || n < 1:
		return fmt.Errorf("got %q, want a version from 1, or latest", text)
	}
	*v = schemaVersion(n)
	return nil
}

func (v *schemaVersion) String() string {
	switch *v {
	case 0:
		return ""
	case schemaclient.Latest:
		return "latest"
	}
	return strconv.Itoa(int(*v))
}

func (*schemaVersion) Type() string { return "string" }

// orLatest returns the version, by default the latest.
func (v *schemaVersion) orLatest() int {
	if *v == 0 {
		return schemaclient.Latest
	}
	return int(*v)
}
