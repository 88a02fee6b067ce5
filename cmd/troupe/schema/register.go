package schema

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/schemaflag"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
)

// registeredSchema is the output of schema register. The version is absent if the user may not read the subject.
type registeredSchema struct {
	Subject string `json:"subject"`
	Version int    `json:"version,omitempty"`
	ID      int    `json:"id"`
}

func registerCommand(s cli.Shell) *cobra.Command {
	var q registryCall
	var file schemaflag.File
	c := &cobra.Command{
		Use:     "register SUBJECT FILE",
		Aliases: []string{"create"},
		Short:   "Register a schema as the next version of a subject",
		Long:    "register adds a schema if it is compatible. One that the subject already has keeps its id.\n" + schemaflag.FileHelp,
		Example: "  troupe schema register orders-value order.avsc\n" +
			"  troupe schema register orders-value order.proto --reference shop/money.proto:money:1",
		Args: cli.Arguments(cobra.RangeArgs(1, 2)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		given, err := file.Read(c.InOrStdin(), args)
		if err != nil {
			return err
		}
		return q.with(c.Context(), func() error {
			done, err := q.register(c.Context(), args[0], given, file.Normalize)
			if err != nil {
				return err
			}
			if q.AsJSON {
				return cli.PrintJSON(c.OutOrStdout(), done)
			}
			version := ""
			if done.Version > 0 {
				version = fmt.Sprintf("version %d of ", done.Version)
			}
			_, err = fmt.Fprintf(c.OutOrStdout(), "registered as %s%s, with id %d\n", version, cli.Printable(done.Subject, ""), done.ID)
			return err
		})
	}
	addFlags(s, c, &q)
	file.AddFlags(c)
	return c
}

func (q *registryCall) register(ctx context.Context, subject string, s schemaclient.Schema, normalize bool) (registeredSchema, error) {
	done, err := q.registry.Register(ctx, subject, s, normalize)
	if err != nil {
		return registeredSchema{}, err
	}
	if done.Version == 0 { // the schema is registered, so a failure here is not the command's
		if found, err := q.registry.LookUp(ctx, subject, s, normalize); err == nil && found.ID == done.ID {
			done = found
		}
	}
	return registeredSchema{subject, done.Version, done.ID}, nil
}

// checkedSchema is the output of schema check.
type checkedSchema struct {
	Subject    string   `json:"subject"`
	Compatible bool     `json:"compatible"`
	Problems   []string `json:"problems"`
	// First is set if the subject has no version to compare with.
	First bool `json:"first,omitempty"`
}

func checkCommand(s cli.Shell) *cobra.Command {
	var q registryCall
	var file schemaflag.File
	var version schemaflag.Version
	c := &cobra.Command{
		Use:     "check SUBJECT FILE",
		Aliases: []string{"check-compatibility"},
		Short:   "Check whether a schema is compatible, without registering it",
		Long:    "check applies the subject's compatibility level, and exits with 1 if the schema is incompatible.\n" + schemaflag.FileHelp,
		Example: "  troupe schema check orders-value order.avsc",
		Args:    cli.Arguments(cobra.RangeArgs(1, 2)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		given, err := file.Read(c.InOrStdin(), args)
		if err != nil {
			return err
		}
		return q.with(c.Context(), func() error {
			verdict, err := q.check(c.Context(), args[0], int(version), given, file.Normalize)
			if err != nil {
				return fmt.Errorf("checking a schema for subject %s: %w", args[0], err)
			}
			if err := printVerdictOfSchema(c.OutOrStdout(), q.AsJSON, verdict); err != nil || verdict.Compatible {
				return err
			}
			return &cli.ExitError{Code: cli.ExitFailed}
		})
	}
	addFlags(s, c, &q)
	file.AddFlags(c)
	c.Flags().Var(&version, "version", "compare only with this `VERSION`: a number, or latest (default: those that the level names)")
	return c
}

func (q *registryCall) check(ctx context.Context, subject string, version int, s schemaclient.Schema, normalize bool,
) (checkedSchema, error) {
	path := "/subjects/" + schemaclient.Escape(subject) + "/versions"
	if version != 0 {
		path = schemaclient.VersionPath(subject, version)
	}
	var response struct {
		Compatible bool     `json:"is_compatible"`
		Messages   []string `json:"messages"`
	}
	path = "/compatibility" + path + schemaclient.Query("verbose", true, "normalize", normalize)
	if err := q.registry.Do(ctx, http.MethodPost, path, s, &response); err != nil {
		return checkedSchema{}, err
	}
	_, err := q.versions(ctx, subject, false) // any schema is compatible with a misspelt subject
	return checkedSchema{subject, response.Compatible, append([]string{}, response.Messages...),
		schemaclient.HasCode(err, schemaclient.SubjectNotFound)}, nil
}

func printVerdictOfSchema(w io.Writer, asJSON bool, v checkedSchema) error {
	if asJSON {
		return cli.PrintJSON(w, v)
	}
	text := "compatible with " + cli.Printable(v.Subject, "")
	switch {
	case !v.Compatible:
		text = "in" + text
	case v.First:
		text += ", which has no versions yet"
	}
	for _, problem := range v.Problems {
		text += "\n  " + cli.Printable(problem, "")
	}
	_, err := fmt.Fprintln(w, text)
	return err
}
