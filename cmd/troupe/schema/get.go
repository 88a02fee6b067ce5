package schema

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/schemaflag"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

// shownSchema is the output of schema get. A schema that was found by its id has no subject and version.
type shownSchema struct {
	Subject    string             `json:"subject,omitempty"`
	Version    int                `json:"version,omitempty"`
	ID         int                `json:"id"`
	Type       schema.Type        `json:"type"`
	References []schema.Reference `json:"references"`
	Schema     string             `json:"schema"`
}

func getCommand(s cli.Shell) *cobra.Command {
	var q registryCall
	var version schemaflag.Version
	var id int32
	var deleted bool
	c := &cobra.Command{
		Use:     "get {SUBJECT | --id ID}",
		Aliases: []string{"describe"},
		Short:   "Print a schema",
		Long:    "get prints only the text of a schema, so that it can be saved as a file. --json adds its id, type and references.",
		Example: "  troupe schema get orders-value\n" +
			"  troupe schema get orders-value --version 1 > order.avsc\n  troupe schema get --id 7 --json",
		Args: cli.Arguments(cobra.MaximumNArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		byID := c.Flags().Changed("id")
		if byID == (len(args) == 1) || byID && id < 1 {
			return cli.Misusef("give either a subject, or --id with an id from 1")
		}
		return q.with(c.Context(), func() (err error) {
			var found *schemaclient.Stored
			if byID {
				found, err = q.registry.ByID(c.Context(), schemaid.ID{Number: int(id)}, "", schemaclient.AsText)
			} else {
				found, err = q.registry.Version(c.Context(), args[0], version.OrLatest(), deleted, schemaclient.AsText)
			}
			if err != nil {
				return err
			}
			return printSchema(c.OutOrStdout(), q.AsJSON, found)
		})
	}
	addFlags(s, c, &q)
	c.Flags().Var(&version, "version", "the `VERSION`: a number, or latest (default)")
	c.Flags().Int32Var(&id, "id", 0, "print the schema with this `ID`")
	c.Flags().BoolVar(&deleted, "deleted", false, "also find a soft-deleted version")
	c.MarkFlagsMutuallyExclusive("id", "version")
	return c
}

func printSchema(w io.Writer, asJSON bool, s *schemaclient.Stored) error {
	if asJSON {
		return cli.PrintJSON(w, shownSchema{s.Subject, s.Version, s.ID, s.Type, append([]schema.Reference{}, s.References...), s.Text})
	}
	text := s.Text
	if indented := new(bytes.Buffer); s.Type != schema.Protobuf && json.Indent(indented, []byte(text), "", "  ") == nil {
		text = schemaflag.EscapeInJSON(indented.String())
	}
	_, err := fmt.Fprintln(w, cli.Printable(strings.TrimSpace(strings.ReplaceAll(text, "\r\n", "\n")), "\n\t"))
	return err
}
