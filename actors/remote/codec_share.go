package remote

import "github.com/troupe/troupe/actors/msg"

// shareRequests describes the requests about share groups that are sent between nodes.
func shareRequests() []codec {
	return []codec{
		newCodec("LoadShares", 1, toCoordinator, loadedShares, setLoadedShares),
		newCodec("SaveShares", 1, toCoordinator, savedShares, setSavedShares),
		newCodec("DescribeShares", 1, toCoordinator, describedShares, setDescribedShares),
		newCodec("ReadHorizons", 1, toActor(msg.LogsName), func(q *msg.ReadHorizons) []msg.Horizon { return q.Horizons },
			func(q *msg.ReadHorizons, all []msg.Horizon) error {
				q.Horizons = all
				return nil
			}),
	}
}

// loadedShare is the answer for one partition.
type loadedShare struct {
	Owner   uint64         `json:"owner"`
	State   msg.ShareState `json:"state"`
	Fault   *wireError     `json:"fault,omitempty"`
	OwnedBy *msg.NodeID    `json:"ownedBy,omitempty"`
}

func loadedShares(q *msg.LoadShares) []loadedShare {
	all := make([]loadedShare, len(q.Partitions))
	for i, p := range q.Partitions {
		all[i] = loadedShare{p.Owner, p.State, toWireError(p.Err), p.OwnedBy}
	}
	return all
}

func setLoadedShares(q *msg.LoadShares, all []loadedShare) error {
	return setEach(pointersTo(q.Partitions), all, func(p *msg.LoadedShare, a loadedShare) {
		p.Owner, p.State, p.Err, p.OwnedBy = a.Owner, a.State, a.Fault.err(), a.OwnedBy
	})
}

func savedShares(q *msg.SaveShares) []*wireError {
	all := make([]*wireError, len(q.Partitions))
	for i := range q.Partitions {
		all[i] = toWireError(q.Partitions[i].Err)
	}
	return all
}

func setSavedShares(q *msg.SaveShares, all []*wireError) error {
	return setEach(pointersTo(q.Partitions), all, func(p *msg.SavedShare, f *wireError) { p.Err = f.err() })
}

// shareDescription is the answer to a msg.DescribeShares.
type shareDescription struct {
	Members    int                  `json:"members"`
	Workers    int                  `json:"workers"`
	Partitions []msg.DescribedShare `json:"partitions"`
}

func describedShares(q *msg.DescribeShares) shareDescription {
	return shareDescription{q.Members, q.Workers, q.Partitions}
}

func setDescribedShares(q *msg.DescribeShares, a shareDescription) error {
	q.Members, q.Workers, q.Partitions = a.Members, a.Workers, a.Partitions
	return nil
}

func pointersTo[T any](all []T) []*T {
	pointers := make([]*T, len(all))
	for i := range all {
		pointers[i] = &all[i]
	}
	return pointers
}
