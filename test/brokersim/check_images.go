package brokersim

import (
	"encoding/json"
	"fmt"
	"hash/fnv"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// images checks that all nodes that have applied the metadata log up to the same offset have the same image of the
// cluster, and that a node's image never goes back while its process runs.
type images struct {
	cluster *Cluster
	at      map[int64]uint64 // a checksum of the image, by its offset
	last    map[msg.NodeID]*metadata.Image
}

func (k *images) saw(n *node) {
	i := n.inside.Image()
	before := k.last[n.id]
	if i == before || i.ClusterID() == "" {
		return
	}
	k.last[n.id] = i
	if before != nil && i.Offset() < before.Offset() {
		k.cluster.violated("images", "node %d: the image went back from offset %d to %d", n.id, before.Offset(), i.Offset())
	}
	sum := fnv.New64a()
	for _, r := range i.Snapshot() {
		fields, _ := json.Marshal(r) // the metadata log encodes them likewise
		fmt.Fprintf(sum, "%T %s\n", r, fields)
	}
	is := sum.Sum64()
	if was, known := k.at[i.Offset()]; known && was != is {
		k.cluster.violated("images", "node %d: the image at offset %d is another one than that of another node", n.id, i.Offset())
	}
	k.at[i.Offset()] = is
	k.cluster.trace.event(k.cluster.Now(), 'i', int64(n.id), i.Offset(), int64(is))
}

// reopened forgets the image of a process that has ended.
func (k *images) reopened(n *node) { delete(k.last, n.id) }
