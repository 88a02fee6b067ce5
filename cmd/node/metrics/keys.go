package metrics

import "github.com/troupe/troupe/partitions/keyindex"

var misplacedMetrics = table[int64]{
	{newDesc("topic", "misplaced_batches_total", "Batches with a key in the wrong partition (misplaced.keys). The log has the topic."),
		counter, func(n *int64) float64 { return float64(*n) }},
}

var keyMetrics = table[keyindex.Stats]{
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
