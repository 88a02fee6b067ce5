package doctor

import (
	"fmt"
	"slices"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
)

// judge returns the report whose view of the cluster counts, or an empty one. It prefers the controller's, since a node that is cut off
// finds all others down.
func (e *Examination) judge() *Report {
	chosen := &Report{}
	for _, n := range e.nodes {
		if n.report != nil && n.report.Faults != nil && (chosen.Faults == nil || n.id == e.cluster.Controller) {
			chosen = n.report
		}
	}
	return chosen
}

// checkFaults presents the cluster's faults, with the details that only the affected node has.
func (all *findings) checkFaults(e *Examination) {
	cluster, details := *e.cluster, map[int32]map[clusterhealth.Cause]string{}
	cluster.Nodes = slices.Clone(cluster.Nodes)
	for _, n := range e.nodes {
		seen, r := cluster.Node(n.id), n.report
		if seen == nil || r == nil {
			continue
		}
		seen.Sick, seen.ClockUnconfirmed, seen.Corrupt, details[n.id] = r.Sick, r.ClockUnconfirmed, r.Corrupt, r.Details
		seen.StoreFailing = r.ObjectStoreFailing && !r.ObjectStoreMissing
	}
	cluster.SetFaults(e.judge().Faults)
	for _, f := range cluster.Faults {
		found := Finding{Severity: f.Severity, Check: f.Cause.Check(), Text: f.Text, Remedy: f.Remedy, Cause: f.Cause}
		if detail := details[f.Node][f.Cause]; detail != "" {
			found.Text += " (" + detail + ")"
		}
		if f.Node >= 0 {
			found.Nodes = []int32{f.Node}
		}
		*all = append(*all, found)
	}
	for _, n := range e.nodes {
		if n.report != nil && len(n.report.LateTransactions) > 0 {
			all.nameHangingTransactions(n.id, n.report.LateTransactions)
		}
	}
}

// nameHangingTransactions replaces a node's fault with a finding that names the partitions.
func (all *findings) nameHangingTransactions(node int32, partitions []string) {
	const cause = clusterhealth.HangingTransaction
	*all = slices.DeleteFunc(*all, func(f Finding) bool { return f.Cause == cause && slices.Contains(f.Nodes, node) })
	*all = append(*all, Finding{Severity: Problem, Check: cause.Check(), Nodes: []int32{node}, Cause: cause,
		Text:   "a transaction has outlasted transaction.max.timeout.ms, and blocks consumers in " + listed(partitions),
		Remedy: "`troupe partition describe " + partitions[0] + "` names the transaction, and the command that aborts it if it hangs"})
}

// checkMaintenance warns of what an operator begins for a while, and may forget to end.
func (all *findings) checkMaintenance(e *Examination) {
	for _, id := range e.judge().Drained {
		all.add(Warning, "nodes", fmt.Sprintf("node %d is drained, so the others lead its partitions", id),
			fmt.Sprintf("after its maintenance, run `troupe cluster undrain %d`", id), id)
	}
	for _, n := range e.nodes {
		if n.config(configs.DelayedDelivery) == "false" {
			all.add(Warning, "configs", "delayed records are held, as after a restore",
				"run `troupe cluster config --set "+configs.DelayedDelivery+"=true`")
		}
		if n.report != nil && n.report.AwaitsAdoption {
			all.add(Warning, "disks", "the cluster was restored, and applies no retention and takes no restore points yet",
				"unless this is a rehearsal, stop the original for good, and run `troupe storage adopt`")
		} else if n.report != nil && n.report.DeletionSuspended {
			all.add(Warning, "disks", "the deletion of objects is suspended, so expired records stay in the object store",
				"follow docs/deploy/tiered-storage.md#resume-deletion")
		}
		if n.config(configs.BalancerEnable) == "false" {
			all.add(Warning, "configs", "the balancer is paused", "run `troupe cluster balance --resume`")
		}
		if n.config("auto.feature.upgrade.enable") == "false" {
			all.add(Warning, "configs", "the feature level is held, so the features of a new release stay off",
				"when you no longer need to roll back, run `troupe cluster config --set auto.feature.upgrade.enable=true`, "+
					"and unset it before the next upgrade", n.id)
		}
	}
}

// checkObjectStore warns of a node that can't serve tiered topics. Once it has their replicas, that is one of the cluster's faults.
func (all *findings) checkObjectStore(e *Examination) {
	if !slices.ContainsFunc(e.nodes, func(n *node) bool { return n.report != nil && !n.report.ObjectStoreMissing }) {
		return // the cluster has stopped using its store
	}
	for _, n := range e.nodes {
		named := func(f Finding) bool { return f.Cause == clusterhealth.MissingStore && slices.Contains(f.Nodes, n.id) }
		if n.report != nil && n.report.ObjectStoreMissing && !slices.ContainsFunc(*all, named) {
			all.add(Warning, "configs", "--object-store is missing, although other nodes have it",
				"restart the node with the --object-store of the others", n.id)
		}
	}
}
