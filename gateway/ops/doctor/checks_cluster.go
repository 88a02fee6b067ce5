package doctor

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/troupe/troupe/gateway/ops/overview"
)

// safeReplicas is the smallest number of nodes, racks or replicas of which a majority survives the loss of one.
const safeReplicas = 3

// checkHiddenTopics only warns, since a topic that is created during the examination looks the same.
func (all *findings) checkHiddenTopics(e *Examination) {
	total := 0
	for _, n := range e.nodes {
		if n.report != nil {
			total = max(total, n.report.Topics)
		}
	}
	if seen := len(e.cluster.Topics); seen < total {
		all.add(Warning, "incomplete", fmt.Sprintf("only %d of %d topics were examined", seen, total),
			"run this again with Describe and DescribeConfigs on all topics and groups")
	}
}

func (all *findings) checkNodes(e *Examination) {
	if len(e.cluster.Nodes) < safeReplicas {
		all.add(Problem, "nodes", "with fewer than three nodes, the cluster does not survive the loss of one", "add nodes with --seeds")
	}
	for _, n := range e.cluster.Nodes {
		if host, _, _ := net.SplitHostPort(n.Address); host == "localhost" || net.ParseIP(host).IsLoopback() {
			all.add(Warning, "listeners", "other machines can't reach the advertised host "+host, "set --kafka and --kafka-advertise", n.ID)
		}
		if len(n.OpenListeners) > 0 {
			all.add(Problem, "listeners", "open without authentication: "+strings.Join(n.OpenListeners, ", "),
				"enforce ACLs, and use --tls with --peer-tls require; see docs/secure/securing.md", n.ID)
		}
	}
	hosts := nodesBy(e.nodes, reported(func(r *Report) string { return r.Host }))
	for _, host := range slices.Sorted(maps.Keys(hosts)) {
		if len(hosts[host]) > 1 {
			all.add(Warning, "nodes", "these share the host name "+host, "run each node on its own machine", hosts[host]...)
		}
	}
}

// testedReplicas is the number of replicas per node up to which failovers and overload are tested.
const testedReplicas = 20_000

func (all *findings) checkReplicaCount(c *overview.Cluster) {
	counts := map[int32]int{}
	for _, t := range c.AllTopics() {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				counts[id]++
			}
		}
	}
	for _, n := range c.Nodes {
		if counts[n.ID] > testedReplicas {
			all.add(Warning, "limits", fmt.Sprintf("%d replicas per node exceed the tested %d, so failovers may be slow", counts[n.ID],
				testedReplicas), "add nodes, or delete topics", n.ID)
		}
	}
}

func (all *findings) checkRacks(c *overview.Cluster) {
	racks := map[string]int{}
	for _, n := range c.Nodes {
		racks[n.Rack]++
		if n.Rack == "" {
			all.add(Warning, "racks", "no rack is set, so replicas are not spread over zones", "give each node its zone as --rack", n.ID)
		}
	}
	remedy := "once these topics have three replicas, run `troupe cluster balance`"
	if len(racks) < safeReplicas {
		remedy = "spread the nodes over three zones; see docs/deploy/regions.md"
	}
	if len(racks) == 1 && racks[""] == 0 {
		all.add(Warning, "racks", "all nodes are in one rack", remedy)
	}
	if sizes := slices.Collect(maps.Values(racks)); len(racks) > 1 && racks[""] == 0 && slices.Min(sizes) < slices.Max(sizes) {
		var counts []string
		for rack, size := range racks {
			counts = append(counts, fmt.Sprintf("%d in %q", size, rack))
		}
		all.add(Warning, "racks", "racks are of unequal size, so the nodes of small racks may get more replicas: "+listed(counts),
			"give each rack the same number of nodes")
	}
	for _, risk := range c.RackRisks {
		lost := risk.Topics
		if risk.Metadata {
			lost = append([]string{"__cluster_metadata"}, lost...)
		}
		all.add(Warning, "racks", fmt.Sprintf("the loss of rack %q would stop %s", risk.Rack, listed(lost)), remedy)
	}
}

// isIndividual reports whether a broker config is expected to differ between nodes.
func isIndividual(key string) bool {
	return strings.HasSuffix(key, "listeners") || strings.HasSuffix(key, ".location") ||
		slices.Contains([]string{"node.id", "broker.id", "broker.rack", "log.dir", "log.dirs", "metadata.log.dir"}, key)
}

func (all *findings) checkDifferences(nodes []*node) {
	compare := func(name, remedy string, value func(*node) (string, bool)) (differs bool) {
		var variants []string
		groups := nodesBy(nodes, value)
		for text, ids := range groups {
			variants = append(variants, fmt.Sprintf("%q on %v", text, ids))
		}
		if len(variants) > 1 {
			all.add(Warning, "configs", name+" differs: "+listed(variants), remedy, minority(groups)...)
		}
		return len(variants) > 1
	}
	mixed := compare("the version", "finish the rolling upgrade", reported(func(r *Report) string { return r.Version })) ||
		slices.ContainsFunc(nodes, func(n *node) bool { return n.report == nil })
	keys := map[string]string{}
	for _, n := range nodes {
		maps.Copy(keys, n.configs)
	}
	for _, key := range slices.DeleteFunc(slices.Sorted(maps.Keys(keys)), isIndividual) {
		compare(key, "set the same value on all nodes, or a failover changes the behaviour", func(n *node) (string, bool) {
			value, set := n.configs[key]
			return value, set || !mixed // another release may not know the config
		})
	}
}

// minority returns the nodes that are not in the group that has most of them, or nil if no group has.
func minority(groups map[string][]int32) []int32 {
	all := slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Values(groups))...)))
	for _, ids := range groups {
		if 2*len(ids) > len(all) {
			return slices.DeleteFunc(all, func(id int32) bool { return slices.Contains(ids, id) })
		}
	}
	return nil
}

// nodesBy groups the ids of those nodes that have a value.
func nodesBy(nodes []*node, value func(*node) (string, bool)) map[string][]int32 {
	groups := map[string][]int32{}
	for _, n := range nodes {
		if text, known := value(n); known {
			groups[text] = append(groups[text], n.id)
		}
	}
	return groups
}

func reported(field func(*Report) string) func(*node) (string, bool) {
	return func(n *node) (string, bool) {
		if n.report == nil {
			return "", false
		}
		return field(n.report), field(n.report) != ""
	}
}
