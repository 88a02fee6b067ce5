package schema

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/schemaflag"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
)

// listedSchema is a version of a subject in a list.
type listedSchema struct {
	Subject string      `json:"subject"`
	Version int         `json:"version"`
	ID      int         `json:"id"`
	Type    schema.Type `json:"type"`
	Deleted bool        `json:"deleted,omitempty"`
}

func listCommand(s cli.Shell) *cobra.Command {
	var q registryCall
	var deleted bool
	c := &cobra.Command{
		Use:     "list [SUBJECT…]",
		Aliases: []string{"ls"},
		Short:   "List the subjects with their latest versions, or all versions of some subjects",
		Args:    cli.Arguments(cobra.ArbitraryArgs),
	}
	c.RunE = func(c *cobra.Command, subjects []string) error {
		return q.with(c.Context(), func() error {
			all, err := q.list(c.Context(), subjects, deleted)
			if err != nil {
				return err
			}
			return printSchemas(c.OutOrStdout(), q.AsJSON, all, "there are no schemas you may read; `troupe schema register` adds one")
		})
	}
	addFlags(s, c, &q)
	c.Flags().BoolVar(&deleted, "deleted", false, "list all versions, including soft-deleted ones")
	return c
}

func (q *registryCall) list(ctx context.Context, subjects []string, deleted bool) ([]listedSchema, error) {
	named := len(subjects) > 0
	if !named {
		if err := q.registry.Do(ctx, http.MethodGet, "/subjects"+schemaclient.Query("deleted", deleted), nil, &subjects); err != nil {
			return nil, fmt.Errorf("listing the subjects: %w", err)
		}
		slices.Sort(subjects)
	}
	all := []listedSchema{}
	for _, subject := range subjects {
		some, err := q.listSubject(ctx, subject, named || deleted, deleted)
		if err != nil && (named || !schemaclient.HasCode(err, schemaclient.SubjectNotFound)) { // it may have been deleted meanwhile
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

func (q *registryCall) listSubject(ctx context.Context, subject string, every, deleted bool) (all []listedSchema, err error) {
	versions := []int{schemaclient.Latest}
	if every {
		if versions, err = q.versions(ctx, subject, deleted); err != nil {
			return nil, err
		}
	}
	live := versions
	if deleted {
		if live, err = q.versions(ctx, subject, false); err != nil && !schemaclient.HasCode(err, schemaclient.SubjectNotFound) {
			return nil, err
		}
	}
	for _, number := range versions {
		v, err := q.registry.Version(ctx, subject, number, deleted, schemaclient.AsText)
		if err != nil {
			return nil, err
		}
		all = append(all, listedSchema{subject, v.Version, v.ID, v.Type, !slices.Contains(live, number)})
	}
	return all, nil
}

func (q *registryCall) versions(ctx context.Context, subject string, deleted bool) (all []int, _ error) {
	path := "/subjects/" + schemaclient.Escape(subject) + "/versions" + schemaclient.Query("deleted", deleted)
	if err := q.registry.Do(ctx, http.MethodGet, path, nil, &all); err != nil {
		return nil, fmt.Errorf("listing the versions of subject %s: %w", subject, err)
	}
	return all, nil
}

func printSchemas(w io.Writer, asJSON bool, all []listedSchema, ifNone string) error {
	if asJSON {
		return cli.PrintJSON(w, all)
	}
	if len(all) == 0 {
		_, err := fmt.Fprintln(w, ifNone)
		return err
	}
	rows := [][]string{{"SUBJECT", "VERSION", "ID", "TYPE"}}
	for _, v := range all {
		version := strconv.Itoa(v.Version)
		if v.Deleted {
			version += " (deleted)"
		}
		rows = append(rows, []string{v.Subject, version, strconv.Itoa(v.ID), string(v.Type)})
	}
	return cli.Table(w, rows)
}

func referencesCommand(s cli.Shell) *cobra.Command {
	var q registryCall
	var version schemaflag.Version
	c := &cobra.Command{
		Use:   "references SUBJECT",
		Short: "List the schemas that refer to a version",
		Args:  cli.Arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		return q.with(c.Context(), func() error {
			all, err := q.referrers(c.Context(), args[0], version.OrLatest())
			if err != nil {
				return fmt.Errorf("listing what refers to subject %s: %w", args[0], err)
			}
			return printSchemas(c.OutOrStdout(), q.AsJSON, all, "no schema refers to this version")
		})
	}
	addFlags(s, c, &q)
	c.Flags().Var(&version, "version", "the `VERSION`: a number, or latest (default)")
	return c
}

func (q *registryCall) referrers(ctx context.Context, subject string, version int) ([]listedSchema, error) {
	var ids []int
	if err := q.registry.Do(ctx, http.MethodGet, schemaclient.VersionPath(subject, version)+"/referencedby", nil, &ids); err != nil {
		return nil, err
	}
	all := []listedSchema{}
	for _, id := range ids {
		var places []listedSchema
		path := fmt.Sprintf("/schemas/ids/%d/versions%s", id, schemaclient.Query("subject", schemaclient.ContextOf(subject)))
		if err := q.registry.Do(ctx, http.MethodGet, path, nil, &places); err != nil {
			return nil, err
		}
		for _, place := range places {
			v, err := q.registry.Version(ctx, place.Subject, place.Version, false, schemaclient.AsText)
			if err != nil {
				return nil, err
			}
			all = append(all, listedSchema{Subject: place.Subject, Version: v.Version, ID: v.ID, Type: v.Type})
		}
	}
	return all, nil
}
