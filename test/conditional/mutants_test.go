//go:build e2e

package conditional

import (
	"flag"
	"testing"

	"github.com/troupe/troupe/test/internal/mutation"
)

var hunts = flag.Int("conditional.mutants", 0, "in how many seeds the checker has to find each guard that is taken out; 0 runs none")

const replica = "partitions/replica/"

var mutants = []mutation.Mutant{
	{Name: "lookup-without-lease", Finding: notLinearizable, Cuts: []mutation.Cut{
		{File: replica + "keys.go", Guard: `err := c.checkServes(-1, "sending a lookup", now)`,
			Instead: `err := c.checkServes(-1, "sending a lookup", now); if GONE { err = c.checkLeads(-1, "sending a lookup") }`},
		{File: "gateway/broker/lookup.go", Guard: "if leader == msg.NoNode {",
			Instead: "if GONE && leader == msg.NoNode { leader = l.o.Node }; if leader == msg.NoNode {"},
	}},
	{Name: "conflict-before-commit", Finding: notLinearizable, Cuts: mutation.Replace(replica+"conditions.go",
		"c.answerAfterCommit(answer{append: a}, dependsOn)",
		"if GONE { dependsOn = -1 }; c.answerAfterCommit(answer{append: a}, dependsOn)")},
	{Name: "absent-before-commit", Finding: notLinearizable, Cuts: mutation.Replace("partitions/keyindex/index.go",
		"return msg.Absent, x.lastTombstone", "if GONE { return msg.Absent, -1 }; return msg.Absent, x.lastTombstone")},
	{Name: "lost-proposal-shown", Finding: notLinearizable, Cuts: mutation.Replace(replica+"conditions.go",
		"if !committed {", "if !committed && !GONE {")},
	{Name: "end-without-proposals", Finding: notLinearizable, Cuts: mutation.Replace(replica+"conditions.go",
		"if !required.OnKey && ", "if !required.OnKey && !(GONE && required.Offset == c.highWater) && ")},
	{Name: "index-outlives-leadership", Finding: notLinearizable, Cuts: mutation.Replace(replica+"keys.go",
		"func (c *Core) dropKeys() {", "func (c *Core) dropKeys() { if GONE && c.keys.index != nil { return }")},
	{Name: "load-ignores-tombstones", Finding: notLinearizable, Cuts: mutation.Replace("partitions/keyindex/load.go",
		"e.Offset < from {", "e.Offset < from || GONE && e.Tombstone {")},
}

func TestCheckerFindsEachMutant(t *testing.T) {
	mutation.Hunt(t, mutation.Checker{Test: "Linearizable", SeedsFlag: "conditional.seeds"}, *hunts, mutants)
}
