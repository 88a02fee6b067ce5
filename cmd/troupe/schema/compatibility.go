package schema

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
)

// compatibilityLevel is the level of a subject, or the global one if Subject is empty.
type compatibilityLevel struct {
	Subject   string `json:"subject,omitempty"`
	Level     string `json:"level"`
	Inherited bool   `json:"inherited,omitempty"`
}

func (l compatibilityLevel) String() string {
	if l.Inherited {
		return l.Level + " (inherited)"
	}
	return l.Level
}

func compatibilityCommand(s cli.Shell) *cobra.Command {
	c := schemaGroup("compatibility", "Show and set compatibility levels", levelGetCommand(s), levelSetCommand(s))
	c.Aliases = []string{"compatibility-level"}
	return c
}

func levelGetCommand(s cli.Shell) *cobra.Command {
	var q registryCall
	var global bool
	c := &cobra.Command{
		Use:   "get [SUBJECT…]",
		Short: "Show the compatibility level of subjects, or the global one",
		Args:  cli.Arguments(cobra.ArbitraryArgs),
	}
	c.RunE = func(c *cobra.Command, subjects []string) error {
		if global || len(subjects) == 0 {
			subjects = slices.Concat([]string{""}, subjects)
		}
		return q.eachLevel(c, subjects, q.level)
	}
	addFlags(s, c, &q)
	c.Flags().BoolVar(&global, "global", false, "also show the global level")
	return c
}

func levelSetCommand(s cli.Shell) *cobra.Command {
	var q registryCall
	var global bool
	var level string
	const levels = "BACKWARD, BACKWARD_TRANSITIVE, FORWARD, FORWARD_TRANSITIVE, FULL, FULL_TRANSITIVE, NONE"
	c := &cobra.Command{
		Use:     "set {SUBJECT… | --global} --level LEVEL",
		Short:   "Set the compatibility level of subjects, or the global one",
		Example: "  troupe schema compatibility set orders-value --level FULL",
		Args:    cli.Arguments(cobra.ArbitraryArgs),
	}
	c.RunE = func(c *cobra.Command, subjects []string) error {
		wanted := strings.ToUpper(strings.ReplaceAll(level, "-", "_"))
		switch {
		case !slices.Contains(strings.Split(levels, ", "), wanted):
			return cli.Misusef("invalid --level: got %q, want one of %s", level, levels)
		case global:
			subjects = slices.Concat([]string{""}, subjects)
		case len(subjects) == 0:
			return cli.Misusef("name a subject, or give --global to set the level of all subjects that have none of their own")
		}
		var before []string // of the subjects that have changed
		return q.eachLevel(c, subjects, func(ctx context.Context, subject string) (compatibilityLevel, error) {
			old, errOld := q.level(ctx, subject)
			if errOld != nil { // that needs another permission
				old.Level = "unknown"
			}
			var set struct {
				Level string `json:"compatibility"`
			}
			err := q.registry.Do(ctx, http.MethodPut, configPath(subject), map[string]string{"compatibility": wanted}, &set)
			if err != nil && before != nil {
				err = fmt.Errorf("%w\nonly these levels were changed: %s", err, strings.Join(before, ", "))
			}
			before = append(before, fmt.Sprintf("%s from %s", scopeOfLevel(subject), old))
			return compatibilityLevel{Subject: subject, Level: set.Level}, err
		})
	}
	addFlags(s, c, &q)
	c.Flags().StringVar(&level, "level", "", "the `LEVEL`: "+levels)
	c.Flags().BoolVar(&global, "global", false, "set the level of all subjects that have none of their own")
	return c
}

func configPath(subject string) string {
	return strings.TrimSuffix("/config/"+schemaclient.Escape(subject), "/")
}

func (q *registryCall) level(ctx context.Context, subject string) (compatibilityLevel, error) {
	var config struct {
		Level string `json:"compatibilityLevel"`
	}
	err := q.registry.Do(ctx, http.MethodGet, configPath(subject), nil, &config)
	inherited := schemaclient.HasCode(err, schemaclient.LevelNotFound, schemaclient.SubjectNotFound) || err == nil && config.Level == ""
	if inherited {
		err = q.registry.Do(ctx, http.MethodGet, configPath(subject)+"?defaultToGlobal=true", nil, &config)
	}
	return compatibilityLevel{subject, config.Level, inherited}, err
}

// eachLevel sends a request for each subject until one fails, and prints the levels so far.
func (q *registryCall) eachLevel(c *cobra.Command, subjects []string, request func(context.Context, string) (compatibilityLevel, error),
) error {
	return q.with(c.Context(), func() error {
		var all []compatibilityLevel
		for _, subject := range subjects {
			l, err := request(c.Context(), subject)
			if err != nil {
				return errors.Join(fmt.Errorf("compatibility level of %s: %w", scopeOfLevel(subject), err),
					printLevels(c.OutOrStdout(), q.AsJSON, all))
			}
			all = append(all, l)
		}
		return printLevels(c.OutOrStdout(), q.AsJSON, all)
	})
}

func scopeOfLevel(subject string) string {
	if subject == "" {
		return "(global)"
	}
	return subject
}

func printLevels(w io.Writer, asJSON bool, all []compatibilityLevel) error {
	switch {
	case len(all) == 0:
		return nil
	case asJSON:
		return cli.PrintJSON(w, all)
	}
	rows := [][]string{{"SUBJECT", "LEVEL"}}
	for _, l := range all {
		rows = append(rows, []string{scopeOfLevel(l.Subject), l.String()})
	}
	return cli.Table(w, rows)
}
