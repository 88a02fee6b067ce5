package controller

import (
	"cmp"
	"fmt"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

// checkMemory rejects replicas that don't fit into a node's memory, or returns a warning if the check is off. A node that is too full
// already prevents only what adds to it.
func (r *round) checkMemory(g growth) (warning string, _ error) {
	nodes := r.stayingNodes()
	for _, n := range r.image().Nodes() {
		added, memory := g.on(n.ID, nodes), r.core.memoryOf(n.ID)
		if added <= 0 || memory == 0 || !n.Stays() {
			continue
		}
		needed, has := r.usage().on(n.ID, nodes)+added, configs.MemoryForReplicas(memory)
		if needed <= has {
			continue
		}
		cause := fmt.Sprintf("with topic %s, the replicas of node %d need about %d MiB, and it has %d of its %d MiB for them",
			g.topic, n.ID, (needed+1<<20-1)>>20, has>>20, memory>>20)
		const remedy = "use fewer partitions, delete topics, or give the cluster more memory or nodes"
		if r.brokerBool(configs.MemoryCheck) {
			return "", r.violation("%s (%s): %s", cause, configs.MemoryCheck, remedy)
		}
		return cause + ", so it may run out of memory: " + remedy, nil
	}
	return "", nil
}

// memoryOf returns a node's memory in bytes, or 0 if that is unknown. A node that has not reported it to this leader is taken to have as
// much as this one.
func (c *core) memoryOf(node msg.NodeID) int64 {
	if own, heard := c.leases.nodes[node]; heard && node != c.node.ID {
		return cmp.Or(own.memory, c.memory)
	}
	return c.memory
}

// warn gives the current request a warning, unless that is empty, and logs it if the request changes something.
func (r *round) warn(warning string, validateOnly bool) {
	if warning == "" {
		return
	}
	r.warning = warning
	if !validateOnly {
		r.core.out.overcommitted = warning
	}
}
