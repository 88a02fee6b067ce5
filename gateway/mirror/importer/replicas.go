package importer

import (
	"cmp"
	"context"
	"strconv"
)

// A link without a replication factor of its own creates copies with the cluster's default. A copy may have more replicas, as the former
// original of a reversed link does. The ledger keeps that number, so that a copy which is deleted to be copied anew gets it again.
const replicasKind = "replicas"

// keepReplicas records the copies with more replicas than the default, and gives their number to the plans of those that are missing.
func (i *Importer) keepReplicas(ctx context.Context, plans []plan) error {
	if i.Link == nil || i.ReplicationFactor > 0 || !i.coordinates() {
		return nil
	}
	prefix := rulePrefix(replicasKind, i.sourceCluster)
	entries, err := i.ledger.below(ctx, prefix)
	if err != nil {
		return err
	}
	changes := map[string]string{}
	for n := range plans {
		p, name := &plans[n], i.here(plans[n].name)
		recorded, _ := strconv.Atoi(entries[name]) // 0 without an entry
		switch replicas := p.fewestReplicas(); {
		case p.state == Missing && recorded > int(p.replicas):
			nodes, err := i.target.BrokerMetadata(ctx)
			if err != nil {
				return err
			}
			p.keptReplicas = max(p.replicas, int16(min(recorded, len(nodes.Brokers))))
		case p.state != Importing:
		case replicas > int(p.replicas) && replicas != recorded:
			changes[prefix+name] = strconv.Itoa(replicas)
		case replicas <= int(p.replicas) && recorded > 0:
			changes[prefix+name] = ""
		}
	}
	return i.ledger.store(ctx, changes)
}

// fewestReplicas is the replication factor of the copy. A partition that is being reassigned lists more.
func (p *plan) fewestReplicas() (fewest int) {
	for _, partition := range p.to.Partitions {
		fewest = min(cmp.Or(fewest, len(partition.Replicas)), len(partition.Replicas))
	}
	return fewest
}
