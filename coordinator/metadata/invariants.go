package metadata

import (
	"github.com/troupe/troupe/wal/invariants"
)

// assertConsistent checks what the comment of Image states. A record that would break it is an error, so only a bug in
// applying records can. Every node applies the same records, so it needs the build tag.
func (i *Image) assertConsistent() {
	invariants.Check(i.byName.Len() == len(i.Topics()) && i.byID.Len() == len(i.Topics()), "the indexes of an image list its topics")
	partitions := 0
	for at, t := range i.Topics() {
		invariants.Check(i.byName.At(t.Name) == t && i.byID.At(t.ID) == t, "the indexes of an image list its topics")
		invariants.Check(at == 0 || i.Topics()[at-1].Name < t.Name, "topics are sorted by name")
		for n := range t.Partitions {
			i.assertPlaced(t.Partitions[n].Replicas)
			i.assertPlaced(t.Partitions[n].Target)
		}
		partitions += len(t.Partitions)
	}
	invariants.Equal(i.partitions, partitions, "an image counts its partitions")
}

func (i *Image) assertPlaced(replicas []Replica) {
	for _, r := range replicas {
		_, registered := i.Node(r.Node)
		invariants.Check(registered, "a replica's node is registered")
		invariants.AtMost(r.RaftID, i.nextRaftID-1, "a replica's raft id was issued")
	}
}
