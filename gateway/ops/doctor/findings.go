package doctor

import (
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
)

// The severities of findings. A problem endangers records, availability or security. A warning may be a deliberate choice.
const (
	Problem = clusterhealth.Problem
	Warning = clusterhealth.Warning
)

// Finding is a deviation from the production checklist.
type Finding struct {
	Severity string `json:"severity"`
	Check    string `json:"check"`
	// Nodes is empty for a finding about the whole cluster.
	Nodes  []int32 `json:"nodes,omitempty"`
	Text   string  `json:"text"`
	Remedy string  `json:"remedy"`
	// Cause is set if the finding is one of the cluster's faults.
	Cause clusterhealth.Cause `json:"cause,omitempty"`
}

// findings collects the results of checks.
type findings []Finding

// add merges a finding with the same one of other nodes.
func (all *findings) add(severity, check, text, remedy string, nodes ...int32) {
	if i := slices.IndexFunc(*all, func(f Finding) bool { return f.Text == text }); i >= 0 {
		(*all)[i].Nodes = append((*all)[i].Nodes, nodes...)
		return
	}
	*all = append(*all, Finding{Severity: severity, Check: check, Nodes: nodes, Text: text, Remedy: remedy})
}

// Findings runs all checks. Problems come first.
func (e *Examination) Findings() []Finding {
	f := findings{}
	if e.cluster == nil {
		f.add(Problem, "nodes", e.unreachable.Error(), "start a majority of the nodes; /readyz of each names what it waits for")
		return f
	}
	for _, gap := range e.gaps {
		f.add(Problem, "incomplete", gap.Error(), "run this again with DescribeConfigs on the cluster, topics and groups, once all nodes "+
			"run this release")
	}
	f.checkHiddenTopics(e)
	f.checkFaults(e)
	f.checkNodes(e)
	f.checkMaintenance(e)
	f.checkObjectStore(e)
	f.checkRestorePoints(e)
	f.checkRacks(e.cluster)
	f.checkReplication(e)
	f.checkRegistry(e)
	f.checkQueues(e)
	f.checkJobRetention(e)
	f.checkCosts(e)
	f.checkReplicaMemory(e)
	f.checkReplicaCount(e.cluster)
	f.checkACLs(e)
	f.checkDifferences(e.nodes)
	for _, n := range e.nodes {
		f.checkSecurity(n)
		f.checkConfigs(n, len(e.cluster.Nodes))
		if n.report != nil {
			f.checkClock(n)
			f.checkDisks(n)
			f.checkHoldups(n)
			f.checkLimits(n)
			f.checkCertificate(n, e.at)
		}
	}
	slices.SortStableFunc(f, func(a, b Finding) int { return strings.Compare(a.order(), b.order()) })
	return f
}

// order keeps the cluster's faults first and in their order, since the other remedies need a cluster that works.
func (f Finding) order() string {
	if f.Cause != "" {
		return f.Severity
	}
	return f.Severity + f.Check
}

// listedNames is how many names a finding has.
const listedNames = 5

// listed names the first few.
func listed(names []string) string {
	return wording.SomeOf(slices.Compact(slices.Sorted(slices.Values(names))), listedNames)
}
