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
