package doctor

import (
	"fmt"

	"github.com/troupe/troupe/actors/configs"
)

// checkReplicaMemory warns of nodes whose replicas don't fit into their memory, and of a cluster that would accept such replicas.
func (all *findings) checkReplicaMemory(e *Examination) {
	needed := map[int32]int64{}
	for _, t := range e.cluster.Topics {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				needed[id] += configs.ReplicaMemory(len(p.Replicas))
			}
		}
	}
	for _, n := range e.nodes {
		if n.config(configs.MemoryCheck) != "true" {
			all.add(Warning, "configs", "nothing prevents more partitions than fit into memory",
				"run `troupe cluster config --set "+configs.MemoryCheck+"=true`", n.id)
		}
		if n.report == nil || n.report.Memory == 0 {
			continue
		}
		if has := configs.MemoryForReplicas(n.report.Memory); needed[n.id] > has {
			all.add(Warning, "limits", fmt.Sprintf("the replicas need about %d MiB, and the node has %d MiB for them",
				(needed[n.id]+1<<20-1)>>20, has>>20), "give it more memory, add nodes, or delete topics", n.id)
		}
	}
}
