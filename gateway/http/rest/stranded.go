package rest

import "slices"

// nextCutOffRound returns broker.NextCutOffRound, or nil before a stream's headers: an error status would end a browser's stream for good.
func (r *reader) nextCutOffRound() <-chan struct{} {
	if !r.open {
		return nil
	}
	return r.q.api.o.Broker().NextCutOffRound()
}

// endIfStranded returns errStreamEnded if this node reaches no leader of the stream, so that its client may resume at another node.
func (r *reader) endIfStranded() error {
	if slices.ContainsFunc(r.places, func(p Place) bool { return r.q.api.o.Broker().ReachesLeader(p.Topic, p.Partition) }) {
		return nil
	}
	return errStreamEnded
}
