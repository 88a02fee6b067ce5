package groupclient

import (
	"bytes"

	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/budget"
)

// delivery is a copy of a run of batches.
type delivery struct {
	fetch.Batches
	offset int64 // of the first record that is wanted
	number int64
}

// deliveries collects those of one pull. They arrive on an actor, which must not wait, so it keeps as many as there is memory for at once.
// The others are not acknowledged, and so are repeated.
type deliveries struct {
	all []delivery
	// dropped is the size of the first one that was not kept, or 0.
	dropped int
	// memory is reserved for them. credit is how many more bytes the request's own reservation covers.
	memory budget.Reservation
	credit int
}

// starved reports whether there was no memory even for the first delivery.
func (ds *deliveries) starved() bool { return len(ds.all) == 0 && ds.dropped > 0 }

func (ds *deliveries) add(d *member.Deliver) {
	switch size := len(d.Run.Bytes); {
	case ds.dropped > 0:
		return
	case size <= ds.credit:
		ds.credit -= size
	case !ds.memory.TryGrow(size):
		ds.dropped = size
		return
	}
	copied := fetch.Batches{Topic: d.Place.Topic, Partition: d.Place.Partition, Bytes: bytes.Clone(d.Run.Bytes)}
	ds.all = append(ds.all, delivery{copied, d.Run.Offset, d.Number})
}
