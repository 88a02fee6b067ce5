package bounds

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/gateway/ops/bounds"
)

func Command(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "bounds",
		Short: "List, set and remove bounds on the partitions and configs of topics with a prefix",
		Args:  cli.HoldsCommands,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(listCommand(s), setCommand(s), removeCommand(s))
	return c
}

func listCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	c := &cobra.Command{Use: "list", Short: "List all bounds, and what the topics use of them", Args: cli.Arguments(cobra.NoArgs)}
	c.RunE = func(c *cobra.Command, _ []string) error {
		admin, err := r.Admin(c.Context())
		if err != nil {
			return err
		}
		defer admin.Close()
		all, _, err := bounds.Read(c.Context(), admin)
		if err != nil {
			return err
		}
		uses, err := bounds.Measure(c.Context(), admin, all)
		if err != nil {
			return err
		}
		cli.PrintWarnings(c.ErrOrStderr(), warnOfHiddenUse(uses))
		if r.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), uses)
		}
		rows := [][]string{{"PREFIX", "BOUND", "ALLOWED", "IN USE", "EXCEEDED BY"}}
		for _, u := range uses {
			if u.Incomplete {
				u.InUse = "unknown"
			}
			rows = append(rows, []string{u.Prefix, u.Bound, u.Allowed, cli.OrDash(u.InUse), exceededBy(u)})
		}
		return cli.Table(c.OutOrStdout(), rows)
	}
	s.RemoteFlags(c, &r)
	return c
}

func exceededBy(u bounds.Use) string {
	switch {
	case !u.Exceeded:
		return "-"
	case u.Outside == nil:
		return "all topics together"
	}
	return cli.SomeOf(u.Outside)
}

// changedBounds is the output of bounds set and bounds remove.
type changedBounds struct {
	Prefix  string   `json:"prefix"`
	Set     []string `json:"set,omitempty"`
	Removed []string `json:"removed,omitempty"`
}

func setCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	c := &cobra.Command{
		Use:   "set PREFIX BOUND=RANGE…",
		Short: "Set bounds for the topics with a prefix",
		Long: "Sets bounds for the topics whose names begin with PREFIX, or with * for all topics. Other bounds of the prefix stay.\n" +
			"BOUND is partitions, for the most that these topics may have together, replication.factor, or a topic config.\n" +
			"With stored.state.percent, the groups, transactional ids and subjects with PREFIX take at most that much of their limits.\n" +
			"RANGE is MIN..MAX, MIN.., ..MAX or one value, where durations and sizes can have units. For a config that is no integer,\n" +
			"it is the allowed values, separated by |. Existing topics are not changed.",
		Example: "  troupe bounds set shop. partitions=200 replication.factor=3 segment.ms=1h.. retention.ms=..30d",
		Args:    cli.Arguments(cobra.MinimumNArgs(2)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		prefix := args[0]
		if err := configs.CheckBoundedPrefix(prefix); err != nil {
			return cli.Misusef("%w", err)
		}
		given, err := parseBounds(args[1:])
		if err != nil {
			return err
		}
		admin, err := r.Admin(c.Context())
		if err != nil {
			return err
		}
		defer admin.Close()
		all, defaults, err := bounds.Read(c.Context(), admin)
		if err != nil {
			return err
		}
		merged := configs.Bounds{}
		maps.Copy(merged, all[prefix])
		maps.Copy(merged, given)
		if err := bounds.Write(c.Context(), admin, prefix, merged); err != nil {
			return err
		}
		all[prefix] = merged
		if _, shares := given[configs.ShareBound]; shares {
			cli.PrintWarnings(c.ErrOrStderr(), warnOfShares(configs.StateSharesOf(all), defaults))
		}
		cli.PrintWarnings(c.ErrOrStderr(), warnOfBounds(c.Context(), admin, prefix, given, defaults))
		if r.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), changedBounds{Prefix: prefix, Set: given.Names()})
		}
		_, err = fmt.Fprintf(c.OutOrStdout(), "set %s for prefix %s\n", wording.Counted(len(given), "bound"), prefix)
		return err
	}
	s.RemoteFlags(c, &r)
	return c
}

// parseBounds parses arguments of the form BOUND=RANGE, whose ends can have units.
func parseBounds(args []string) (configs.Bounds, error) {
	for i, arg := range args {
		name, text, _ := strings.Cut(arg, "=")
		ends := strings.Split(text, "..")
		for j, end := range ends {
			plain := map[string]string{name: end}
			if err := configflag.ConvertUnits(io.Discard, plain); err != nil {
				return nil, err
			}
			ends[j] = plain[name]
		}
		args[i] = name + "=" + strings.Join(ends, "..")
	}
	parsed, err := configs.ParseBounds(strings.Join(args, ","))
	if err != nil {
		return nil, cli.Misusef("%w", err)
	}
	return parsed, nil
}

// warnOfShares says why the shares of stored state may not keep room for each prefix.
func warnOfShares(shares configs.StateShares, defaults configs.Layers) (all []string) {
	isSet := func(limit string) bool { return cmp.Or(defaults.Static[limit], "0") != "0" }
	if !slices.ContainsFunc(configs.SharedStateLimits, isSet) {
		all = append(all, configs.ShareBound+" has no effect until one of these broker configs is set: "+
			strings.Join(configs.SharedStateLimits, ", "))
	}
	if total := shares.Total(); total > 100 {
		all = append(all, fmt.Sprintf("%s adds up to %d for all prefixes, so some together can leave no room for the others",
			configs.ShareBound, total))
	}
	return all
}

// warnOfBounds names the defaults and the topics that are outside new bounds.
func warnOfBounds(ctx context.Context, admin *kadm.Client, prefix string, given configs.Bounds, defaults configs.Layers) (all []string) {
	for _, name := range given.Names() {
		if allowed := given[name]; allowed.IsConfig() && !allowed.Allows(allowed.ValueIn(defaults)) {
			all = append(all, fmt.Sprintf("the default of %s, %s, is outside the bound: new topics must set it, and none is created "+
				"automatically", name, allowed.ValueIn(defaults)))
		}
	}
	uses, err := bounds.Measure(ctx, admin, map[string]configs.Bounds{prefix: given})
	if err != nil {
		return append(all, "the existing topics were not compared with the bounds: "+err.Error())
	}
	for _, u := range uses {
		if u.Exceeded {
			all = append(all, fmt.Sprintf("the bound %s is exceeded already by %s; what exists keeps working", u.Bound, exceededBy(u)))
		}
	}
	return append(all, warnOfHiddenUse(uses)...)
}

func warnOfHiddenUse(uses []bounds.Use) (all []string) {
	for _, u := range uses {
		if u.Incomplete {
			all = append(all, fmt.Sprintf("topics with prefix %s were not compared with the bounds: you need Describe and DescribeConfigs "+
				"on them", u.Prefix))
		}
	}
	return slices.Compact(all)
}

func removeCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	c := &cobra.Command{
		Use: "remove PREFIX [BOUND…]", Short: "Remove some or all bounds of a prefix", Args: cli.Arguments(cobra.MinimumNArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := configs.CheckBoundedPrefix(args[0]); err != nil {
			return cli.Misuse(err)
		}
		admin, err := r.Admin(c.Context())
		if err != nil {
			return err
		}
		defer admin.Close()
		all, _, err := bounds.Read(c.Context(), admin)
		if err != nil {
			return err
		}
		prefix, wanted := args[0], args[1:]
		if len(wanted) == 0 {
			wanted = all[prefix].Names()
		}
		if len(wanted) == 0 {
			cli.NoteAbsent(c, fmt.Sprintf("prefix %s has no bounds", prefix))
		}
		var names []string
		for _, name := range wanted {
			if _, set := all[prefix][name]; set {
				names = append(names, name)
				delete(all[prefix], name)
			} else if err := configs.CheckBoundName(name); err != nil {
				return cli.Misuse(err)
			} else {
				cli.NoteAbsent(c, fmt.Sprintf("prefix %s has no bound %s", prefix, name))
			}
		}
		if len(names) > 0 {
			if err := bounds.Write(c.Context(), admin, prefix, all[prefix]); err != nil {
				return err
			}
		}
		if r.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), changedBounds{Prefix: prefix, Removed: names})
		}
		_, err = fmt.Fprintf(c.OutOrStdout(), "removed %s of prefix %s\n", wording.Counted(len(names), "bound"), prefix)
		return err
	}
	s.RemoteFlags(c, &r)
	return c
}
