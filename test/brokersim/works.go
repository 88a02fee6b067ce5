package brokersim

import "slices"

// work is something that clients do while faults happen. A plan names its works.
type work struct {
	name string
	// share is the percentage of seeds that have this work, among those with the work that it needs, if any.
	share int
	needs string
	begin func(*Cluster)
}

// trickleTopic has a replica on every node, and a hundredth of the usual records.
const trickleTopic = "trickle"

// allWorks returns the works in the order in which they begin.
func allWorks() []work {
	return slices.Concat(works, txnWorks, tieredWorks, pointWorks, productionWorks, []work{keptWork,
		{resumeWork, 100, "", func(c *Cluster) { c.checks.resume.begin() }}})
}

// works need neither transactions nor a bucket.
var works = []work{
	{"orders", 100, "", func(c *Cluster) {
		c.CreateTopic("orders", c.knobs.partitions, min(3, len(c.nodes)))
		c.Produce("orders", c.knobs.producers)
	}},
	{"tail", 25, "", func(c *Cluster) { c.Tail("orders") }},
	{groupWork, 35, "", func(c *Cluster) { c.Group("readers", Reads("orders")) }},
	{"strays", 25, "", (*Cluster).Stray},
	{"churn", 15, "", (*Cluster).Churn},
	{"table", 15, "", func(c *Cluster) { c.Table("table") }},
	{"lone-store", 0, "", (*Cluster).runLoneStore},
	{"idle", 0, "", func(c *Cluster) { c.CreateTopic("idle", 2*len(c.nodes), len(c.nodes)) }},
	{trickleTopic, 0, "", func(c *Cluster) {
		c.CreateTopic(trickleTopic, 2*len(c.nodes), len(c.nodes))
		c.ProduceEvery(trickleTopic, 2*len(c.nodes), 100*c.knobs.pause)
		c.checks.inSync.look()
	}},
	{streamsWork, 10, "", func(c *Cluster) { c.Group("threads", Reads("orders"), StreamThreads()) }},
}

// txnWorks have transactions.
var txnWorks = []work{
	{"transfers", 20, "", func(c *Cluster) { c.Transfer("accounts", c.knobs.producers) }},
	{"chain", 12, "", func(c *Cluster) { c.Chain("chain", 1+c.knobs.producers/2) }},
	{"handovers", 10, "", (*Cluster).HandOver},
	{"late-messages", 20, "", (*Cluster).LateMessages},
	{"classic-chain", 10, "", func(c *Cluster) { c.ClassicChain("classic", 1+c.knobs.producers/2) }},
}
