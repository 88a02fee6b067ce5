package schema

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/schemaflag"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
)

// deletedSchemas is the output of schema delete for one subject.
type deletedSchemas struct {
	Subject   string  `json:"subject"`
	Versions  []int32 `json:"versions"`
	Permanent bool    `json:"permanent"`
}

func deleteCommand(s cli.Shell) *cobra.Command {
	var q registryCall
	var version schemaflag.Version
	var permanent bool
	c := &cobra.Command{
		Use:   "delete SUBJECT…",
		Short: "Delete subjects, or one version",
		Long: "delete soft-deletes: the versions are no longer listed, and their records can still be decoded. With --permanent those\n" +
			"records can't be decoded any more, unless another subject has the same schema.",
		Example: "  troupe schema delete orders-value --version 2\n  troupe schema delete orders-value --permanent",
		Args:    cli.Arguments(cobra.MinimumNArgs(1)),
	}
	c.RunE = func(c *cobra.Command, subjects []string) error {
		if version == 0 && c.CommandPath() == "troupe registry schema delete" { // rpk deletes only versions here
			return cli.Misusef("give --schema-version, or delete all versions with `troupe schema delete`")
		}
		return q.with(c.Context(), func() error {
			all := []deletedSchemas{}
			var failed []error
			for _, subject := range subjects {
				gone, err := q.delete(c.Context(), subject, int(version), permanent)
				if err != nil {
					failed = append(failed, fmt.Errorf("deleting from subject %s: %w", subject, err))
				}
				if len(gone.Versions) > 0 {
					all = append(all, gone)
				}
			}
			return errors.Join(printDeletedSchemas(c.OutOrStdout(), q.AsJSON, all), errors.Join(failed...))
		})
	}
	addFlags(s, c, &q)
	c.Flags().Var(&version, "version", "delete only this `VERSION`: a number, or latest (default: all)")
	c.Flags().BoolVar(&permanent, "permanent", false, "delete permanently, also what is already soft-deleted")
	return c
}

// delete returns what it has deleted, also with an error. Version 0 stands for all.
func (q *registryCall) delete(ctx context.Context, subject string, version int, permanent bool) (deletedSchemas, error) {
	gone := deletedSchemas{Subject: subject}
	send := func(query string) error {
		if version == 0 {
			return q.registry.Do(ctx, http.MethodDelete, "/subjects/"+schemaclient.Escape(subject)+query, nil, &gone.Versions)
		}
		// The response has the number of "latest", which afterwards means another version.
		err := q.registry.Do(ctx, http.MethodDelete, schemaclient.VersionPath(subject, version)+query, nil, &version)
		if err == nil {
			gone.Versions = []int32{int32(version)}
		}
		return err
	}
	err := send("")
	wasDeleted := schemaclient.HasCode(err, schemaclient.SubjectSoftDeleted, schemaclient.VersionSoftDeleted)
	switch {
	case wasDeleted && !permanent:
		err = errors.New("it is already soft-deleted; --permanent deletes it permanently")
	case permanent && (err == nil || wasDeleted && version != schemaclient.Latest):
		err = send("?permanent=true")
		gone.Permanent = err == nil
	}
	return gone, err
}

func printDeletedSchemas(w io.Writer, asJSON bool, all []deletedSchemas) error {
	if asJSON {
		return cli.PrintJSON(w, all)
	}
	for _, d := range all {
		verb, noun := "soft-deleted", "version"
		if d.Permanent {
			verb = "permanently deleted"
		}
		if len(d.Versions) > 1 {
			noun += "s"
		}
		if _, err := fmt.Fprintf(w, "%s %s %s of %s\n", verb, noun, cli.Joined(d.Versions), cli.Printable(d.Subject, "")); err != nil {
			return err
		}
	}
	return nil
}
