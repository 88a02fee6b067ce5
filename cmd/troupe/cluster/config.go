package cluster

import (
	"cmp"
	"context"
	"errors"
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
	"github.com/troupe/troupe/gateway/ops/configcheck"
	"github.com/troupe/troupe/gateway/ops/deletion"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/propagation"
)

// brokerConfig is a broker config that is in force with the same value and source on some nodes.
type brokerConfig struct {
	Name   string  `json:"name"`
	Value  string  `json:"value"`
	Source string  `json:"source"`
	Nodes  []int32 `json:"nodes"`
}

var brokerConfigSources = map[kmsg.ConfigSource]string{
	kmsg.ConfigSourceDynamicBrokerConfig:        "node",
	kmsg.ConfigSourceDynamicDefaultBrokerConfig: "cluster",
	kmsg.ConfigSourceStaticBrokerConfig:         "static",
}

// clusterConfigs holds the flags of cluster config.
type clusterConfigs struct {
	cli.Remote
	configflag.SecondLook
	set   map[string]string
	unset []string
	node  string
	all   bool
}

func configCommand(s cli.Shell) *cobra.Command {
	var o clusterConfigs
	c := &cobra.Command{
		Use:   "config",
		Short: "Show or change the broker configs of a running cluster",
		Long: "Without --set and --unset, shows the broker configs that are set. Of a node that is down, it shows those that the\n" +
			"cluster stores, and exits with 1. A change is stored in the cluster, also for a node that is down, and needs no restart.\n" +
			"A value for one node overrides the cluster's, which overrides the static value that a node was started with.\n" +
			"A change that would delete existing records, such as a shorter log.retention.ms, says how many, and needs --accept-loss.",
		Example: "  troupe cluster config --set min.insync.replicas=2\n  troupe cluster config --node 2 --unset log.retention.ms",
		Args:    cli.Arguments(cobra.NoArgs),
		RunE:    func(c *cobra.Command, _ []string) error { return o.run(c) },
	}
	s.RemoteFlags(c, &o.Remote)
	o.AddFlags(c, "change the configs although that deletes records")
	c.Flags().Var(configflag.Assignments{Values: &o.set}, "set", "set a broker config, `KEY=VALUE`; durations and sizes can have units, "+
		"as in log.retention.ms=7d; repeat for more")
	c.Flags().StringArrayVar(&o.unset, "unset", nil, "remove the stored value of a broker config, `KEY`; repeat for more")
	c.Flags().StringVar(&o.node, "node", "", "only for the node with this `ID`")
	c.Flags().BoolVar(&o.all, "all", false, "also show the configs that have their default")
	return c
}

func (o *clusterConfigs) run(c *cobra.Command) error {
	changes := len(o.set)+len(o.unset) > 0
	if o.all && changes {
		return cli.Misusef("--all shows configs: give it without --set and --unset")
	}
	if !changes && (o.DryRun || o.AcceptLoss) {
		return cli.Misusef("--dry-run and --accept-loss need --set or --unset")
	}
	var only *int32
	if c.Flags().Changed("node") {
		id, err := nodeID(o.node)
		if err != nil {
			return err
		}
		only = &id
	}
	if err := configflag.ConvertUnits(c.ErrOrStderr(), o.set); err != nil {
		return err
	}
	cl, err := o.Connect(c.Context())
	if err != nil {
		return err
	}
	defer cl.Close()
	found, err := requestNodeConfigs(c.Context(), o.AsCluster(cl), only)
	if err != nil {
		return err
	}
	if changes {
		return o.alter(c, cl, only, found)
	}
	shown, failed := found.list()
	if len(shown) == 0 {
		return failed
	}
	shown = slices.DeleteFunc(shown, func(b brokerConfig) bool { return !o.all && b.Source == "default" })
	return errors.Join(o.print(c.OutOrStdout(), shown), failed)
}

// nodeConfigs are the configs of some nodes.
type nodeConfigs struct {
	members *kafkaclient.Members
	// byNode has only the stored configs of the nodes in silent, or an error if even these are unknown.
	byNode map[int32]kafkaclient.Configs
	silent map[int32]error
}

// requestNodeConfigs asks one node, or else all.
func requestNodeConfigs(ctx context.Context, cluster kafkaclient.Cluster, only *int32) (*nodeConfigs, error) {
	members, err := cluster.Members(ctx)
	if err != nil {
		return nil, err
	}
	nodes := members.All
	if only != nil {
		if !slices.Contains(nodes, *only) {
			return nil, fmt.Errorf("there is no node %d; `troupe cluster status` lists the nodes", *only)
		}
		nodes = []int32{*only}
	}
	b := &nodeConfigs{members, cluster.NodeConfigs(ctx, members, nodes, ""), map[int32]error{}}
	for _, node := range nodes {
		if err := b.byNode[node].Err; err != nil {
			b.silent[node], b.byNode[node] = err, cluster.StoredConfigs(ctx, members, node)
		}
	}
	return b, nil
}

// list returns the configs sorted by name. With an error, some are missing.
func (b *nodeConfigs) list() (all []brokerConfig, failed error) {
	for _, node := range cli.SortedKeys(b.byNode) {
		if err := b.silent[node]; err != nil {
			failed = errors.Join(failed, fmt.Errorf("the list of configs is incomplete: %w", err))
		}
		for _, c := range b.byNode[node].List {
			one := brokerConfig{Name: c.Name, Value: *cmp.Or(c.Value, new("")), Source: cmp.Or(brokerConfigSources[c.Source], "default")}
			if c.IsSensitive {
				one.Value = configflag.Hidden
			}
			at := slices.IndexFunc(all, func(o brokerConfig) bool {
				return o.Name == one.Name && o.Value == one.Value && o.Source == one.Source
			})
			if at < 0 {
				at, all = len(all), append(all, one)
			}
			all[at].Nodes = append(all[at].Nodes, node)
		}
	}
	slices.SortStableFunc(all, func(a, b brokerConfig) int { return cmp.Compare(a.Name, b.Name) })
	return all, failed
}

// nodesWith returns the nodes that have a stored value of a config from a source, even if another value overrides it.
func (b *nodeConfigs) nodesWith(key string, source kmsg.ConfigSource) []int32 {
	has := func(c kafkaclient.Config) bool {
		return c.Name == key && slices.ContainsFunc(c.ConfigSynonyms, func(s kmsg.DescribeConfigsResponseResourceConfigConfigSynonym) bool {
			return s.Name == key && s.Source == source
		})
	}
	return slices.DeleteFunc(cli.SortedKeys(b.byNode), func(node int32) bool { return !slices.ContainsFunc(b.byNode[node].List, has) })
}

// checkNames rejects unknown configs. The cluster would accept the removal of any name.
func (o *clusterConfigs) checkNames(found *nodeConfigs) error {
	for _, key := range slices.Concat(cli.SortedKeys(o.set), o.unset) {
		_, known := configs.Lookup(msg.BrokerResource, key)
		for _, described := range found.byNode {
			known = known || configflag.IsDescribed(described, key)
		}
		if !known && (!strings.HasPrefix(key, "listener.name.") || slices.Contains(o.unset, key)) {
			return cli.Misusef("%q is not a broker config; `troupe cluster config --all` lists them", key)
		}
	}
	return nil
}

// alteredBrokers is the output of a change. It has no values, as they may be secrets.
type alteredBrokers struct {
	Set    []string      `json:"set,omitempty"`
	Unset  []string      `json:"unset,omitempty"`
	Loss   deletion.Loss `json:"loss,omitzero"`
	DryRun bool          `json:"dry_run,omitempty"`
}

// alter changes the configs of one node, or else of the cluster.
func (o *clusterConfigs) alter(c *cobra.Command, cl *kgo.Client, only *int32, found *nodeConfigs) error {
	if err := o.checkNames(found); err != nil {
		return err
	}
	through := found.members.Responder
	if only != nil && found.silent[*only] == nil { // only the node itself can compare a value with its static one
		through = cl.Broker(int(*only))
	}
	change := deletion.Change{Node: only, Set: o.set, Unset: o.unset}
	loss, err := o.ChangeConfigs(c.Context(), c.ErrOrStderr(), o.AsCluster(cl), through, change)
	if err != nil {
		return fmt.Errorf("changing broker configs: %w", err)
	}
	done := alteredBrokers{cli.SortedKeys(o.set), o.unset, loss, o.DryRun}
	if only == nil && !o.DryRun {
		propagation.AwaitConfigs(c.Context(), cl, kmsg.ConfigResourceTypeBroker, "")
	}
	o.explainEffect(c.ErrOrStderr(), only, found)
	switch {
	case o.AsJSON:
		return cli.PrintJSON(c.OutOrStdout(), done)
	case o.DryRun:
		return configflag.PrintDryRun(c.OutOrStdout(), loss)
	}
	_, err = fmt.Fprintln(c.OutOrStdout(), "altered", cli.Printable(strings.Join(slices.Concat(done.Set, done.Unset), ", "), ""))
	return err
}

// explainEffect says where a change has no effect, given the configs before it.
func (o *clusterConfigs) explainEffect(says io.Writer, only *int32, before *nodeConfigs) {
	source, owner := kmsg.ConfigSourceDynamicDefaultBrokerConfig, "the cluster"
	if only != nil {
		source, owner = kmsg.ConfigSourceDynamicBrokerConfig, fmt.Sprint("node ", *only)
	}
	for _, key := range o.unset {
		if len(before.nodesWith(key, source)) == 0 && (only == nil || before.byNode[*only].Err == nil) {
			fmt.Fprintf(says, "%s was not set for %s\n", cli.Printable(key, ""), owner)
		}
	}
	cli.PrintWarnings(says, configcheck.Dynamic(msg.BrokerResource, cli.SortedKeys(o.set)))
	if only != nil {
		return
	}
	for _, key := range slices.Concat(cli.SortedKeys(o.set), o.unset) {
		if nodes := before.nodesWith(key, kmsg.ConfigSourceDynamicBrokerConfig); len(nodes) > 0 {
			fmt.Fprintf(says, "warning: the nodes %v keep their own value of %s; remove it with --node and --unset\n", nodes,
				cli.Printable(key, ""))
		}
	}
	for _, node := range cli.SortedKeys(before.byNode) {
		if before.byNode[node].Err != nil {
			fmt.Fprintf(says, "warning: %s, and keeps any value of its own\n", cli.Printable(before.silent[node].Error(), ""))
		}
	}
}

func (o *clusterConfigs) print(out io.Writer, shown []brokerConfig) error {
	if o.AsJSON {
		return cli.PrintJSON(out, shown)
	}
	rows := [][]string{{"CONFIG", "VALUE", "FROM", "NODES"}}
	for _, b := range shown {
		rows = append(rows, []string{b.Name, b.Value, b.Source, cli.Joined(b.Nodes)})
	}
	return cli.Table(out, rows)
}
