package node

import (
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/partitions"
)

// applyCleanerConfigs applies the configs of the log cleaner.
func (n *Node) applyCleanerConfigs(i *metadata.Image) {
	c := configs.CleanerOf(n.configs().Broker(i))
	o := partitions.CleanerOptions{
		Threads: c.Threads, MapBytes: n.cleanerMemory(c.MapBytes), BytesPerSecond: c.BytesPerSecond, Pause: c.Pause,
	}
	if !c.Enabled {
		o.Threads = 0
	}
	if o != n.actors.cleaner {
		n.actors.cleaner = o
		n.actors.host.ConfigureCleaner(o)
	}
}

// cleanerMemory reduces the memory for keys to an eighth of the memory that the process has, if that is known.
func (n *Node) cleanerMemory(configured int64) int64 {
	if n.o.Memory == 0 {
		return configured
	}
	return min(configured, n.o.Memory/8)
}
