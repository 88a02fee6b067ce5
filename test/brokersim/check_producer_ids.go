package brokersim

// producerIDs checks that no producer id is given to two clients. The broker would take the second for the first, and
// drop its batches as duplicates.
type producerIDs struct {
	cluster *Cluster
	given   map[int64]bool
}

// gave is called with each id that a client receives.
func (k *producerIDs) gave(id int64) {
	if k.given[id] {
		k.cluster.violated("producer ids", "producer id %d was given to two clients", id)
	}
	k.given[id] = true
}
