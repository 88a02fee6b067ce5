package kafka

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// A node that is cut off from its peers knows no leaders, while the others may have elected new ones. A client that keeps asking this node
// stalls until its connection closes (sticksToOneNode). The node can't tell its cut from a failure of the other machines, and may
// still lead partitions with one replica. So it closes only the connections that it keeps telling "no leader", after the response.
//
// A partition can keep its quorum while the controller has none. Each close would then send a working client into a longer backoff. So a
// connection stays open while this node reaches the leader of the last replicated partition that the connection used. Partitions with one
// replica don't count, since they also work on an isolated node.

const (
	// noLeaderPatience is for how long a connection is told "no leader" before it is closed. The next connection of its client gets as
	// long, which bounds how often a client is disconnected.
	noLeaderPatience = 2 * time.Second
	// noLeaderGap is the longest pause of a client that waits for a leader. librdkafka retries every second.
	noLeaderGap = 10 * time.Second
	// unacknowledgedSpan is how long after a record with acks=0 another one may be under way, which a close would lose.
	unacknowledgedSpan = time.Minute
)

// noLeaderSeries is when a connection was first and last told "no leader", and when it last brought records with acks=0. Only the
// connection's current call uses it.
type noLeaderSeries struct {
	first, last, unacknowledged time.Time
	// topic and partition are those of the last noteServed. The topic is empty before.
	topic     string
	partition int32
}

// noteNoLeader must be called before a response that lacks a leader or a coordinator.
func (s *Server) noteNoLeader(c *conn.Call) {
	state, now := stateOf(c.Connection()), s.Clock.Now()
	series := &state.noLeader
	switch {
	case !s.Broker.IsCutOff() || s.Broker.ReachesLeader(series.topic, series.partition):
		series.last = time.Time{}
		return
	case now.Sub(series.last) > noLeaderGap:
		series.first = now
	}
	series.last = now
	if now.Sub(series.first) < noLeaderPatience || now.Sub(series.unacknowledged) < unacknowledgedSpan {
		return
	}
	state.traits.add(keepsAskingForLeader)
	if s.hasQuirk(c.Connection(), sticksToOneNode) {
		c.CloseAfterReply("this node reaches no controller and knows no leader for its client, which should ask another node")
	}
}

// noteUnacknowledgedRecords keeps a connection open while it brings records with acks=0.
func (s *Server) noteUnacknowledgedRecords(c *conn.Call) {
	stateOf(c.Connection()).noLeader.unacknowledged = s.Clock.Now()
}

// noteServed notes that this node has accepted a connection's batch for a partition, or its fetch.
func noteServed(c *conn.Call, topic *metadata.Topic, partition int32) {
	if topic.Has(partition) && len(topic.Partitions[partition].Replicas) > 1 {
		series := &stateOf(c.Connection()).noLeader
		series.topic, series.partition = topic.Name, partition
	}
}

// lacksLeader reports whether a topic has a partition without a leader.
func lacksLeader(t kmsg.MetadataResponseTopic) bool {
	return slices.ContainsFunc(t.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader == msg.NoNode })
}
