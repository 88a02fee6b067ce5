package controller

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// autoFactor is the number of replicas of a partition whose topic doesn't specify one.
const autoFactor = 3

// factorConfigs names the configs with the replication factors of internal topics.
var factorConfigs = map[string]string{
	"__consumer_offsets":  "offsets.topic.replication.factor",
	"__transaction_state": "transaction.state.log.replication.factor",
	"__share_group_state": "share.coordinator.state.topic.replication.factor",
}

// factors returns the values of factorConfigs, by topic.
func (r *round) factors() map[string]int {
	factors := map[string]int{}
	for topic, config := range factorConfigs {
		factors[topic], _ = r.brokerNumber(config)
	}
	return factors
}

// wantedReplicas is the number of replicas that a topic's partitions grow to, or 0 if they don't grow.
func wantedReplicas(t *metadata.Topic, factors map[string]int) int {
	if !t.AutoFactor {
		return int(t.WantedFactor)
	}
	return cmp.Or(factors[t.Name], autoFactor)
}

// setReplicationFactor decides SetReplicationFactor. It only records the factor. Plans carry it out, a few partitions at a time.
func (r *round) setReplicationFactor(q *msg.SetReplicationFactor) {
	t, exists := r.image().Topic(q.Topic)
	nodes := r.stayingNodes()
	switch {
	case !exists || t.ID == msg.MetadataTopicID:
		r.refuse(q, unknownTopic(q.Topic))
	case q.Factor < 1 || int(q.Factor) > nodes:
		r.refuse(q, msg.Errorf(kerr.InvalidReplicationFactor,
			"invalid replication factor for topic %s: got %d, want from 1 to %d, the number of nodes", t.Name, q.Factor, nodes))
	case q.Factor != t.WantedFactor:
		if err := r.changeFactor(t, q.Factor); err != nil {
			r.refuse(q, err)
		}
	}
}

func (r *round) changeFactor(t *metadata.Topic, factor int16) error {
	if err := r.checkFactorBounds(t.Name, cmp.Or(int(t.WantedFactor), len(t.Partitions[0].Members())), int(factor)); err != nil {
		return err
	}
	g := growth{topic: t.Name}
	g.addTopic(t, t.WantedFactor, -1)
	g.addTopic(t, factor, 1)
	return r.grow(g, []metadata.Record{metadata.TopicFactorSet{ID: t.ID, Factor: factor}}, false)
}

func (r *round) stayingNodes() (count int) {
	for _, n := range r.image().Nodes() {
		if n.Stays() {
			count++
		}
	}
	return count
}

// keepFactor records the replication factor of a topic whose partition is about to be left with too few nodes, so that it grows
// again when nodes join. A topic whose partitions differ in their factors has none to record.
func (r *round) keepFactor(id msg.TopicID) {
	t, _ := r.image().TopicByID(id)
	factor := len(t.Partitions[0].Members())
	differs := func(p metadata.Partition) bool { return len(p.Members()) != factor }
	if !t.AutoFactor && t.WantedFactor == 0 && !slices.ContainsFunc(t.Partitions, differs) {
		r.must(metadata.TopicFactorSet{ID: id, Factor: int16(factor)})
	}
}

// factorChanged reports whether a topic has got another replication factor since a plan saw it.
func (c *core) factorChanged(planned *metadata.Topic) bool {
	t, exists := c.image.TopicByID(planned.ID)
	return !exists || t.WantedFactor != planned.WantedFactor
}
