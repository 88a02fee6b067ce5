package overview

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// RackRisk is what would not survive the loss of a rack, since no majority of its replicas is elsewhere.
type RackRisk struct {
	Rack string `json:"rack"`
	// Topics have a partition that would be offline.
	Topics []string `json:"topics"`
	// Metadata means that the metadata log would have no leader.
	Metadata bool `json:"metadata"`
}

// addRackRisks goes by where replicas are placed, not by which are in sync. It needs the voters and the moves. A cluster in one rack has
// no risks to tell apart.
func (v *Cluster) addRackRisks() {
	racks := map[int32]string{}
	var names []string
	for _, n := range v.Nodes {
		racks[n.ID], names = n.Rack, append(names, n.Rack)
	}
	slices.Sort(names)
	if names = slices.Compact(names); len(names) < 2 {
		return
	}
	arriving := map[Replica]bool{}
	for _, m := range v.Moves {
		for _, node := range m.Adding {
			arriving[Replica{m.Topic, m.Partition, node}] = true
			arriving[Replica{"", m.Partition, node}] = true
		}
	}
	for _, rack := range slices.DeleteFunc(names, func(name string) bool { return name == "" }) {
		dependsOnRack := func(nodes []int32) bool {
			elsewhere := slices.DeleteFunc(slices.Clone(nodes), func(id int32) bool { return racks[id] == rack })
			return len(nodes) > 0 && 2*len(elsewhere) <= len(nodes)
		}
		risk := RackRisk{Rack: rack, Topics: []string{}, Metadata: dependsOnRack(v.Voters)}
		for _, t := range v.AllTopics() {
			if slices.ContainsFunc(t.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool {
				return dependsOnRack(slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool {
					if IsHidden(*t.Topic) { // no name leads to its move
						return arriving[Replica{"", p.Partition, id}] && !slices.Contains(p.ISR, id)
					}
					return arriving[Replica{*t.Topic, p.Partition, id}]
				}))
			}) {
				risk.Topics = append(risk.Topics, *t.Topic)
			}
		}
		if risk.Metadata || len(risk.Topics) > 0 {
			v.RackRisks = append(v.RackRisks, risk)
		}
	}
}
