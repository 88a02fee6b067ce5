package rest

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
)

var errStrandedTake error = msg.Errorf(kerr.BrokerNotAvailable, "the node is cut off from the topics' leaders: ask another node")

// nextCutOffRound returns broker.NextCutOffRound, or nil before a stream's headers: an error status would end a browser's stream for good.
func (r *reader) nextCutOffRound() <-chan struct{} {
	if !r.open {
		return nil
	}
	return r.q.api.o.Broker().NextCutOffRound()
}

// endIfStranded returns errStreamEnded if this node reaches the leaders of fewer than half of the stream's partitions, so that its client
// may resume at another node.
func (r *reader) endIfStranded() error {
	partitions := func(yield func(string, int32) bool) {
		for _, p := range r.places {
			if !yield(p.Topic, p.Partition) {
				return
			}
		}
	}
	if r.q.api.o.Broker().IsInMinority(partitions) {
		return errStreamEnded
	}
	return nil
}

// excludeIfStranded ends the consumer's membership if the node has had a round of being cut off since the last call, and can serve it
// nothing. The group removes such a member, which would deliver the records of its former partitions when the cut ends.
func (c *consumer) excludeIfStranded() {
	m := c.member()
	if m == nil {
		return
	}
	select {
	case <-m.cutOffRound:
		m.cutOffRound = c.broker.NextCutOffRound()
	default:
		return
	}
	isReached := func(t model.Partitions) bool {
		return slices.ContainsFunc(t.Partitions, func(partition int32) bool { return c.broker.ReachesLeader(t.Topic, partition) })
	}
	if c.broker.ReachesCoordinator(c.id.group) || slices.ContainsFunc(m.Assignment(), isReached) {
		return
	}
	if m.excluded.CompareAndSwap(false, true) {
		go c.leave(m)
	}
}
