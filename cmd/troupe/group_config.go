package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/propagation"
)

// alteredGroup is the output of group alter.
type alteredGroup struct {
	Group string   `json:"group"`
	Set   []string `json:"set,omitempty"`
	Unset []string `json:"unset,omitempty"`
}

func (s shell) groupAlter() *cobra.Command {
	var (
		r     remote
		set   map[string]string
		unset []string
	)
	c := &cobra.Command{
		Use:   "alter GROUP",
		Short: "Change a group's configs",
		Long:  "The group need not exist yet, so a share group can have its configs before its first worker joins.",
		Example: "  troupe group alter mailer --set share.auto.offset.reset=earliest --set share.retry.backoff.ms=5s\n" +
			"  troupe group alter mailer --set errors.deadletterqueue.topic.name=dlq.emails --unset share.ordering",
		Args: arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = completeGroups(&r)
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(set) == 0 && len(unset) == 0 {
			return misusef("nothing to change: give --set or --unset")
		}
		if err := prepareConfigs(c.ErrOrStderr(), msg.GroupResource, set); err != nil {
			return err
		}
		cl, err := r.connect(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		if err := kafkaclient.AlterGroupConfigs(c.Context(), cl, args[0], set, unset); err != nil {
			return fmt.Errorf("altering group %s: %w", args[0], err)
		}
		propagation.AwaitConfigs(c.Context(), cl, kmsg.ConfigResourceTypeGroupConfig, args[0])
		if r.asJSON {
			return printJSON(c.OutOrStdout(), alteredGroup{args[0], pairs(set), unset})
		}
		_, err = fmt.Fprintln(c.OutOrStdout(), "altered", printable(args[0], ""))
		return err
	}
	s.remoteFlags(c, &r)
	c.Flags().Var(assignments{&set}, "set", "set a group config, `KEY=VALUE`; durations can have units, as in share.retry.backoff.ms=5s; "+
		"repeat for more")
	c.Flags().StringArrayVar(&unset, "unset", nil, "reset a group config to its default, `KEY`; repeat for more")
	return c
}

func (s shell) groupConfigs() *cobra.Command {
	var r remote
	var all bool
	c := &cobra.Command{
		Use:   "configs GROUP",
		Short: "Show a group's configs",
		Args:  arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = completeGroups(&r)
	c.RunE = func(c *cobra.Command, args []string) error {
		cl, err := r.connect(c.Context())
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
		if r.asJSON {
			return printJSON(c.OutOrStdout(), configs)
		}
		return printGroupConfigs(c.OutOrStdout(), args[0], configs)
	}
	s.remoteFlags(c, &r)
	c.Flags().BoolVar(&all, "all", false, "also show the configs that have their default")
	return c
}

func printGroupConfigs(out io.Writer, group string, configs []kafkaclient.GroupConfig) error {
	if len(configs) == 0 {
		_, err := fmt.Fprintf(out, "group %s has no configs of its own; --all shows the defaults\n", printable(group, ""))
		return err
	}
	rows := [][]string{{"CONFIG", "VALUE", "FROM"}}
	for _, c := range configs {
		rows = append(rows, []string{c.Name, c.Value, map[bool]string{true: "group", false: "default"}[c.IsSet]})
	}
	return table(out, rows)
}
