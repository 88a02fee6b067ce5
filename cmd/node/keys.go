package node

import (
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/partitions/keyindex"
)

// maxKeys returns the limit of the node's key indexes, reduced to a fifth of the memory that the process has, if that is known.
func (n *Node) maxKeys() int64 {
	configured := n.intConfig(configs.MaxKeysPerNode)
	if n.o.Memory == 0 {
		return configured
	}
	return min(configured, max(1, n.o.Memory/5/keyindex.BytesPerKey))
}

func (n *Node) keyStats() keyindex.Stats { return n.actors.host.Stats().Keys }

var keyMetrics = metrics[keyindex.Stats]{
	{newDesc("conditions", "conflicts_total", "Conditional writes that were rejected because their condition did not hold."), counter,
		func(s *keyindex.Stats) float64 { return float64(s.Conflicts) }},
	{newDesc("key_index", "keys", "Keys that the key indexes of the partitions led by this node hold memory for."), gauge,
		func(s *keyindex.Stats) float64 { return float64(s.Keys) }},
	{newDesc("key_index", "max_keys", "The number of keys on this node from which on new ones are rejected."), gauge,
		func(s *keyindex.Stats) float64 { return float64(s.MaxKeys) }},
	{newDesc("key_index", "rejected_total", "Appends that were rejected because the key index of the partition or node was full."), counter,
		func(s *keyindex.Stats) float64 { return float64(s.Rejected) }},
	{newDesc("key_index", "lookups_total", "Lookups by key in partitions led by this node."), counter,
		func(s *keyindex.Stats) float64 { return float64(s.Lookups) }},
	{newDesc("key_index", "rebuilds_total", "Key indexes that were rebuilt from their logs."), counter,
		func(s *keyindex.Stats) float64 { return float64(s.Loads) }},
	{newDesc("key_index", "rebuild_seconds_total", "Time for which appends and lookups have waited for key indexes."), counter,
		func(s *keyindex.Stats) float64 { return s.LoadTime.Seconds() }},
}
