package group

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/propagation"
)

// alteredGroup is the output of group alter.
type alteredGroup struct {
	Group string   `json:"group"`
	Set   []string `json:"set,omitempty"`
	Unset []string `json:"unset,omitempty"`
	// Absent are those of Unset that were not set.
	Absent []string `json:"absent,omitempty"`
}

func alterCommand(s cli.Shell) *cobra.Command {
	var (
		r     cli.Remote
		set   map[string]string
		unset []string
	)
	c := &cobra.Command{
		Use:   "alter GROUP",
		Short: "Change a group's configs",
		Long:  "The group need not exist yet, so a share group can have its configs before its first worker joins.",
		Example: "  troupe group alter mailer --set share.auto.offset.reset=earliest --set share.retry.backoff.ms=5s\n" +
			"  troupe group alter mailer --set errors.deadletterqueue.topic.name=dlq.emails --unset share.ordering",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = cli.CompleteGroups(&r)
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(set) == 0 && len(unset) == 0 {
			return cli.Misusef("nothing to change: give --set or --unset")
		}
		if err := checkGroupConfigNames(set, unset); err != nil {
			return err
		}
		if err := configflag.Prepare(c.ErrOrStderr(), msg.GroupResource, set); err != nil {
			return err
		}
		cl, err := r.Connect(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		absent, err := findAbsentConfigs(c.Context(), cl, args[0], unset)
		if err != nil {
			return fmt.Errorf("altering group %s: %w", args[0], err)
		}
		if err := kafkaclient.AlterGroupConfigs(c.Context(), cl, args[0], set, unset); err != nil {
			return fmt.Errorf("altering group %s: %w", args[0], err)
		}
		propagation.AwaitConfigs(c.Context(), cl, kmsg.ConfigResourceTypeGroupConfig, args[0])
		if r.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), alteredGroup{args[0], configflag.Pairs(set), unset, absent})
		}
		for _, key := range absent {
			fmt.Fprintf(c.OutOrStdout(), "%s was not set for %s\n", key, cli.Printable(args[0], ""))
		}
		if len(set) > 0 || len(absent) < len(unset) {
			_, err = fmt.Fprintln(c.OutOrStdout(), "altered", cli.Printable(args[0], ""))
		}
		return err
	}
	s.RemoteFlags(c, &r)
	c.Flags().Var(configflag.Assignments{Values: &set}, "set", "set a group config, `KEY=VALUE`; durations can have units, as in "+
		"share.retry.backoff.ms=5s; repeat for more")
	c.Flags().StringArrayVar(&unset, "unset", nil, "reset a group config to its default, `KEY`; repeat for more")
	return c
}

// checkGroupConfigNames rejects what --unset can't remove. A cluster accepts any name there, as Kafka does.
func checkGroupConfigNames(set map[string]string, unset []string) error {
	var names []string
	for _, key := range configs.Keys(msg.GroupResource) {
		names = append(names, key.Name)
	}
	for _, name := range unset {
		if _, both := set[name]; both {
			return cli.Misusef("--set and --unset both name %s; give only one of them", name)
		}
		if slices.Contains(names, name) {
			continue
		}
		if near := input.Nearest(name, names, 3); near != "" {
			return cli.Misusef("invalid --unset: there is no group config %q; did you mean %s?", name, near)
		}
		return cli.Misusef("invalid --unset: there is no group config %q; `troupe group configs GROUP --all` lists them", name)
	}
	return nil
}

// findAbsentConfigs returns the names that are not set for a group.
func findAbsentConfigs(ctx context.Context, cl *kgo.Client, group string, names []string) ([]string, error) {
	if len(names) == 0 {
		return nil, nil
	}
	own, err := kafkaclient.OwnConfigsOfGroup(ctx, cl, group)
	if cli.LacksRight(err) { // altering does not need this permission
		return nil, nil
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { _, set := own[name]; return set }), err
}

func configsCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var all bool
	c := &cobra.Command{
		Use:   "configs GROUP",
		Short: "Show a group's configs",
		Args:  cli.Arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = cli.CompleteGroups(&r)
	c.RunE = func(c *cobra.Command, args []string) error {
		cl, err := r.Connect(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		configs, err := kafkaclient.ConfigsOfGroup(c.Context(), cl, args[0])
		if err != nil {
			return fmt.Errorf("requesting the configs of group %s: %w", args[0], err)
		}
		configs = slices.DeleteFunc(configs, func(c kafkaclient.GroupConfig) bool { return !all && !c.IsSet })
		slices.SortFunc(configs, func(a, b kafkaclient.GroupConfig) int { return strings.Compare(a.Name, b.Name) })
		if r.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), configs)
		}
		return printGroupConfigs(c.OutOrStdout(), args[0], configs)
	}
	s.RemoteFlags(c, &r)
	c.Flags().BoolVar(&all, "all", false, "also show the configs that have their default")
	return c
}

func printGroupConfigs(out io.Writer, group string, configs []kafkaclient.GroupConfig) error {
	if len(configs) == 0 {
		_, err := fmt.Fprintf(out, "group %s has no configs of its own; --all shows the defaults\n", cli.Printable(group, ""))
		return err
	}
	rows := [][]string{{"CONFIG", "VALUE", "FROM"}}
	for _, c := range configs {
		rows = append(rows, []string{c.Name, c.Value, map[bool]string{true: "group", false: "default"}[c.IsSet]})
	}
	return cli.Table(out, rows)
}
