package http

import (
	"net/http"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/ops/explain"
)

func describePartition(c *admin.Client, q *http.Request) (any, error) {
	topic, id, err := named(c, q)
	if err != nil {
		return nil, err
	}
	led, _ := c.Directory.Leadership(id)
	if led.Leader == msg.NoNode {
		return nil, msg.Errorf(kerr.LeaderNotAvailable,
			"partition %d of %s has no leader, as far as this node knows; `troupe partition describe` shows its replicas", id.Partition,
			topic.Name)
	}
	response := &msg.DescribePartition{}
	if err := askPartition(c, led.Leader, id, response); err != nil {
		return nil, err
	}
	return partition(topic.Name, id.Partition, led.Leader, response, c.Clock.Now()), nil
}

// named returns the partition that the request's path names.
func named(c *admin.Client, q *http.Request) (*metadata.Topic, msg.TopicPartition, error) {
	name := q.PathValue("topic")
	number, err := strconv.ParseInt(q.PathValue("number"), 10, 32)
	topic, found := c.Image().Topic(name)
	if err != nil || !found || !topic.Has(int32(number)) {
		return nil, msg.TopicPartition{}, msg.Errorf(kerr.UnknownTopicOrPartition, "there is no partition %s of topic %q",
			q.PathValue("number"), name)
	}
	return topic, msg.TopicPartition{Topic: topic.ID, Partition: int32(number)}, nil
}

// askPartition sends a request to the replica on a node and waits for the answer.
func askPartition(c *admin.Client, node msg.NodeID, id msg.TopicPartition, q admin.Request) error {
	answered := make(chan error, 2)
	q.Slot().Done = func(err error) { answered <- err }
	timer := c.Clock.AfterFunc(adminTimeout, func() {
		answered <- msg.Errorf(kerr.RequestTimedOut, "node %d did not respond for partition %s within %s", node, id, adminTimeout)
	})
	defer timer.Stop()
	if err := c.At(node, msg.PartitionName(id)).Post(q); err != nil {
		return err
	}
	return <-answered
}

func (a *administration) recoverUnsafe(c *admin.Client, q *http.Request) (any, error) {
	topic, id, err := named(c, q)
	if err != nil {
		return nil, err
	}
	number, err := strconv.ParseInt(q.URL.Query().Get("node"), 10, 32)
	if err != nil {
		return nil, msg.Errorf(kerr.InvalidRequest,
			"recovering partition %d of %s: ?node=%s is not a node id: name the node whose replica becomes the only one", id.Partition,
			topic.Name, q.URL.Query().Get("node"))
	}
	r := adminapi.Recovered{Topic: topic.Name, Partition: id.Partition, Node: msg.NodeID(number), Left: []msg.NodeID{}}
	held := false
	for _, at := range topic.Partitions[id.Partition].Replicas {
		if at.Node == r.Node {
			held = true
		} else {
			r.Left = append(r.Left, at.Node)
		}
	}
	if !held {
		return nil, msg.Errorf(kerr.InvalidRequest, "recovering partition %d of %s: node %d has no replica of it; nodes %v have one",
			id.Partition, topic.Name, r.Node, r.Left)
	}
	if err := checkHasReplica(c.Image(), topic, id.Partition, r.Node); err != nil {
		return nil, err
	}
	i := newInspection(c)
	if _, lost := i.lost(topic, id.Partition); lost { // continuing with a placeholder would leave groups at the offsets of the lost log
		done, err := i.recover(q.Context(), topic, id)
		if done.Node != r.Node {
			r = done
		}
		return r, err
	}
	leads := func(node msg.NodeID) bool { return askPartition(c, node, id, &msg.DescribePartition{}) == nil }
	if err := a.elections.Await(q.Context(), c, id, leads); err != nil {
		return nil, err
	}
	return r, askPartition(c, r.Node, id, &msg.RecoverUnsafe{})
}

func partition(topic string, number int32, leader msg.NodeID, response *msg.DescribePartition, now time.Time) adminapi.Partition {
	p := adminapi.Partition{Topic: topic, Partition: number, Leader: leader, Epoch: response.Epoch, LogStart: response.LogStart,
		HighWatermark: response.HighWatermark, LogEnd: response.LogEnd, Replicas: []adminapi.Replica{}}
	for _, m := range response.Members {
		r := adminapi.Replica{Node: m.Node, RaftID: m.RaftID, Voter: !m.Learner, LogEnd: m.LogEnd, Lag: -1,
			HeardMillis: explain.Ago(now, m.LastFetch), CaughtUpMillis: explain.Ago(now, m.LastCaughtUp), Doing: m.Doing}
		if m.LogEnd >= 0 {
			r.Lag = max(0, response.LogEnd-m.LogEnd)
		}
		p.Replicas = append(p.Replicas, r)
	}
	return p
}
