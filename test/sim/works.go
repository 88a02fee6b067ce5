package sim

import "slices"

// work is something that clients do while faults happen. A plan names its works.
type work struct {
	name string
	// share is the percentage of seeds that have this work. Works with last set are drawn after everything else in a
	// plan, so that seeds without them run as they did before these works existed.
	share int
	last  bool
	begin func(*Cluster)
}

// TransactionSeeds is the first seed that has transactions. Earlier seeds run as they did before there were any.
const TransactionSeeds = 1_000_000_000

// trickleTopic has a replica on every node, and a hundredth of the usual records.
const trickleTopic = "trickle"

// allWorks returns the works in the order in which they begin.
func allWorks() []work {
	return slices.Concat(works, txnWorks, tieredWorks, pointWorks, productionWorks, []work{keptWork,
		{resumeWork, 0, true, func(c *Cluster) { c.checks.resume.begin() }}})
}

// works are those of ordinary seeds.
var works = []work{
	{"orders", 100, false, func(c *Cluster) {
		c.CreateTopic("orders", c.knobs.partitions, min(3, len(c.nodes)))
		c.Produce("orders", c.knobs.producers)
	}},
	{"tail", 50, false, func(c *Cluster) { c.Tail("orders") }},
	{groupWork, 60, false, func(c *Cluster) { c.Group("readers", Reads("orders")) }},
	{"strays", 50, false, (*Cluster).Stray},
	{"churn", 20, true, (*Cluster).Churn},
	{"table", 20, true, func(c *Cluster) { c.Table("table") }},
	{"lone-store", 0, true, (*Cluster).runLoneStore},
	{"idle", 0, true, func(c *Cluster) { c.CreateTopic("idle", 2*len(c.nodes), len(c.nodes)) }},
	{trickleTopic, 0, true, func(c *Cluster) {
		c.CreateTopic(trickleTopic, 2*len(c.nodes), len(c.nodes))
		c.ProduceEvery(trickleTopic, 2*len(c.nodes), 100*c.knobs.pause)
		c.checks.inSync.look()
	}},
	{streamsWork, 0, true, func(c *Cluster) { c.Group("threads", Reads("orders"), StreamThreads()) }},
}

// txnWorks are the works of seeds with transactions.
var txnWorks = []work{
	{"transfers", 75, false, func(c *Cluster) { c.Transfer("accounts", c.knobs.producers) }},
	{"chain", 50, false, func(c *Cluster) { c.Chain("chain", 1+c.knobs.producers/2) }},
	{"handovers", 40, false, (*Cluster).HandOver},
	{"late-messages", 40, true, (*Cluster).LateMessages},
	{"classic-chain", 40, true, func(c *Cluster) { c.ClassicChain("classic", 1+c.knobs.producers/2) }},
}
