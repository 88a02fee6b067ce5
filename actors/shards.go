package actors

import cmap "github.com/orcaman/concurrent-map"

// The process registry of a protoactor system spreads its actors over 1024 of this package's maps, which is enough to avoid contention.
// With one shard in each, a system takes two thousand objects instead of sixty-five thousand.
func init() { cmap.SHARD_COUNT = 1 }
