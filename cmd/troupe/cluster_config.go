package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/configcheck"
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
	remote
	set   map[string]string
	unset []string
	node  string
	all   bool
}

func (s shell) clusterConfig() *cobra.Command {
	var o clusterConfigs
	c := &cobra.Command{
		Use:   "config",
		Short: "Show or change the broker configs of a running cluster",
		Long: "Without --set and --unset, shows the broker configs that are set on the running nodes. A change is\n" +
			"stored in the cluster, and needs no restart. A value for one node overrides the cluster's, which overrides the static\n" +
			"value that a node was started with.",
		Example: "  troupe cluster config --set min.insync.replicas=2\n  troupe cluster config --node 2 --unset log.retention.ms",
		Args:    arguments(cobra.NoArgs),
		RunE:    func(c *cobra.Command, _ []string) error { return o.run(c) },
	}
	s.remoteFlags(c, &o.remote)
	c.Flags().Var(assignments{&o.set}, "set", "set a broker config, `KEY=VALUE`; durations and sizes can have units, as in "+
		"log.retention.ms=7d; repeat for more")
	c.Flags().StringArrayVar(&o.unset, "unset", nil, "remove the stored value of a broker config, `KEY`; repeat for more")
	c.Flags().StringVar(&o.node, "node", "", "only for the node with this `ID`")
	c.Flags().BoolVar(&o.all, "all", false, "also show the configs that have their default")
	return c
}

func (o *clusterConfigs) run(c *cobra.Command) error {
	if o.all && len(o.set)+len(o.unset) > 0 {
		return misusef("--all shows configs: give it without --set and --unset")
	}
	var only []int32
	if c.Flags().Changed("node") {
		id, err := nodeID(o.node)
		if err != nil {
			return err
		}
		only = []int32{id}
	}
	if err := convertUnits(c.ErrOrStderr(), o.set); err != nil {
		return err
	}
	cl, err := o.connect(c.Context())
	admin, err := o.asAdmin(cl, err)
	if err != nil {
		return err
	}
	defer admin.Close()
	brokers, err := admin.ListBrokers(c.Context())
	if err != nil {
		return fmt.Errorf("listing the nodes: %w", err)
	}
	nodes := slices.DeleteFunc(brokers.NodeIDs(), func(id int32) bool { return only != nil && id != only[0] })
	if len(nodes) == 0 {
		return fmt.Errorf("node %s is down or does not exist; `troupe cluster status` lists the nodes", o.node)
	}
	if len(o.set)+len(o.unset) > 0 {
		err := o.alter(c, admin, only, nodes)
		if err == nil && only == nil {
			propagation.AwaitConfigs(c.Context(), cl, kmsg.ConfigResourceTypeBroker, "")
		}
		return err
	}
	shown, err := describeBrokers(c.Context(), admin, nodes)
	if len(shown) == 0 {
		return err
	}
	shown = slices.DeleteFunc(shown, func(b brokerConfig) bool { return !o.all && b.Source == "default" })
	return errors.Join(o.print(c.OutOrStdout(), shown), err)
}

// alteredBrokers is the output of a change. It has no values, as they may be secrets.
type alteredBrokers struct {
	Set   []string `json:"set,omitempty"`
	Unset []string `json:"unset,omitempty"`
}

// alter changes the configs of the node in only, or of the cluster. Then it warns of running nodes on which that has no effect.
func (o *clusterConfigs) alter(c *cobra.Command, admin *kadm.Client, only, running []int32) error {
	done := alteredBrokers{sortedKeys(o.set), o.unset}
	changed := slices.Concat(done.Set, done.Unset)
	ctx, cancel := context.WithTimeout(c.Context(), o.timeout)
	defer cancel()
	inForce, _ := describeBrokers(ctx, admin, running) // a node that does not respond must not prevent the change
	for _, key := range changed {                      // the removal of a misspelled name would succeed
		_, known := configs.Lookup(msg.BrokerResource, key)
		described := slices.ContainsFunc(inForce, func(b brokerConfig) bool { return b.Name == key })
		if !known && !described && !strings.HasPrefix(key, "listener.name.") {
			return misusef("%q is not a broker config; `troupe cluster config --all` lists them", key)
		}
	}
	responses, err := admin.AlterBrokerConfigs(c.Context(), configChanges(o.set, o.unset), only...)
	for _, r := range responses {
		if r.Err != nil {
			err = kafkaclient.SayWhy(r.Err, r.ErrMessage)
		}
	}
	if err != nil {
		return fmt.Errorf("changing broker configs: %w", err)
	}
	for _, b := range inForce {
		if only == nil && b.Source == "node" && slices.Contains(changed, b.Name) {
			fmt.Fprintf(c.ErrOrStderr(), "warning: the nodes %v keep their own value of %s; remove it with --node and --unset\n", b.Nodes,
				printable(b.Name, ""))
		}
	}
	printWarnings(c.ErrOrStderr(), configcheck.Dynamic(msg.BrokerResource, done.Set))
	if o.asJSON {
		return printJSON(c.OutOrStdout(), done)
	}
	_, err = fmt.Fprintln(c.OutOrStdout(), "altered", printable(strings.Join(changed, ", "), ""))
	return err
}

// describeBrokers returns the configs of nodes, sorted by name. After an error, some nodes are missing.
func describeBrokers(ctx context.Context, admin *kadm.Client, nodes []int32) (all []brokerConfig, failed error) {
	for _, node := range nodes {
		described, err := admin.DescribeBrokerConfigs(ctx, node)
		var own kadm.ResourceConfig
		if err == nil {
			own, err = described.On(fmt.Sprint(node), func(r *kadm.ResourceConfig) error { return r.Err })
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("requesting the configs of node %d: %w", node, err))
		}
		for _, c := range own.Configs {
			b := brokerConfig{Name: c.Key, Value: c.MaybeValue(), Source: cmp.Or(brokerConfigSources[c.Source], "default")}
			if c.Sensitive {
				b.Value = hidden
			}
			at := slices.IndexFunc(all, func(o brokerConfig) bool { return o.Name == b.Name && o.Value == b.Value && o.Source == b.Source })
			if at < 0 {
				at, all = len(all), append(all, b)
			}
			all[at].Nodes = append(all[at].Nodes, node)
		}
	}
	slices.SortStableFunc(all, func(a, b brokerConfig) int { return cmp.Compare(a.Name, b.Name) })
	return all, failed
}

func (o *clusterConfigs) print(out io.Writer, shown []brokerConfig) error {
	if o.asJSON {
		return printJSON(out, shown)
	}
	rows := [][]string{{"CONFIG", "VALUE", "FROM", "NODES"}}
	for _, b := range shown {
		rows = append(rows, []string{b.Name, b.Value, b.Source, joined(b.Nodes)})
	}
	return table(out, rows)
}
