package kafka

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// ElectLeaders (43) makes the preferred replica of partitions their leader (KIP-183). With leader.racks, that is the first replica in
// the best rack.
//
//	v1    the election type: 0 preferred, 1 unclean (KIP-460); a top-level error
//	v2    flexible
//
// The current leader of a partition transfers its leadership, on whatever node it is. Null topics mean all
// partitions; those that need no election are then left out, as in Kafka. There are no unclean elections, because
// they would lose acknowledged records: a partition without a leader fails with ELIGIBLE_LEADERS_NOT_AVAILABLE.
func init() { register(0, 2, (*Server).electLeaders) }

const uncleanElection = 1

// election is the state of one request.
type election struct {
	server  *Server
	image   *metadata.Image
	unclean bool
	all     bool
	resp    *kmsg.ElectLeadersResponse
	// elected maps the partitions whose leadership was transferred, or is changing anyway, to their preferred leaders.
	elected map[msg.TopicPartition]msg.NodeID
	// overtaken sets the results of the latter, once the new leaders are known.
	overtaken []func()
}

func (s *Server) electLeaders(c *conn.Call, req *kmsg.ElectLeadersRequest) {
	resp := req.ResponseKind().(*kmsg.ElectLeadersResponse)
	if req.ElectionType < 0 || req.ElectionType > uncleanElection {
		rejectElection(resp, req, msg.Errorf(kerr.InvalidRequest, "there is no election type %d", req.ElectionType))
		c.Reply(resp)
		return
	}
	e := &election{server: s, image: s.Image(), unclean: req.ElectionType == uncleanElection, all: req.Topics == nil,
		resp: resp, elected: map[msg.TopicPartition]msg.NodeID{}}
	if e.all {
		req.Topics = allPartitions(e.image)
	}
	deadline := s.Clock.Now().Add(requestTimeout(req.TimeoutMillis))
	g := route.NewGather(s.Clock, requestTimeout(req.TimeoutMillis), func(int) { e.awaitNewLeaders(deadline, func() { e.reply(c) }) })
	for i := range req.Topics {
		e.electTopic(g, &req.Topics[i])
	}
	g.Seal()
}

// rejectElection rejects a whole request. v0 has no top-level error, so every partition that the request names has
// the error, too.
func rejectElection(resp *kmsg.ElectLeadersResponse, req *kmsg.ElectLeadersRequest, err error) {
	resp.ErrorCode = msg.Code(err)
	for _, t := range req.Topics {
		out := kmsg.NewElectLeadersResponseTopic()
		out.Topic = t.Topic
		for _, number := range t.Partitions {
			p := kmsg.NewElectLeadersResponseTopicPartition()
			p.Partition, p.ErrorCode, p.ErrorMessage = number, msg.Code(err), errorText(err)
			out.Partitions = append(out.Partitions, p)
		}
		resp.Topics = append(resp.Topics, out)
	}
}

func allPartitions(image *metadata.Image) []kmsg.ElectLeadersRequestTopic {
	var all []kmsg.ElectLeadersRequestTopic
	for _, t := range image.Topics() {
		topic := kmsg.ElectLeadersRequestTopic{Topic: t.Name}
		for p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, int32(p))
		}
		all = append(all, topic)
	}
	return all
}

// electTopic starts the elections for the partitions of one topic.
func (e *election) electTopic(g *route.Gather, requested *kmsg.ElectLeadersRequestTopic) {
	topic, found := e.image.Topic(requested.Topic)
	out := kmsg.NewElectLeadersResponseTopic()
	out.Topic, out.Partitions = requested.Topic, make([]kmsg.ElectLeadersResponseTopicPartition, len(requested.Partitions))
	e.resp.Topics = append(e.resp.Topics, out)
	for i, number := range requested.Partitions {
		p := &out.Partitions[i]
		p.Partition = number
		p.ErrorCode = kerr.RequestTimedOut.Code // remains if the timeout passes before the partition answers
		set := func(err error) { p.ErrorCode, p.ErrorMessage = msg.Code(err), errorText(err) }
		if !found || !topic.Has(number) {
			set(msg.Errorf(kerr.UnknownTopicOrPartition, "elect a leader of partition %d of topic %q: there is no such partition", number,
				requested.Topic))
			continue
		}
		e.elect(g, topic, number, set)
	}
}

// elect starts the election for one partition, or sets the reason why there is none.
func (e *election) elect(g *route.Gather, t *metadata.Topic, number int32, set func(error)) {
	id := msg.TopicPartition{Topic: t.ID, Partition: number}
	leadership := e.server.Broker.Leadership(id)
	racks := e.server.configs.Node().Topic(e.image, t.Name).LeaderRacks()
	preferred := e.image.LeaderOrder(t.Partitions[number].Replicas, racks)[0].Node
	switch {
	case leadership.Leader != msg.NoNode && (e.unclean || leadership.Leader == preferred):
		set(kerr.ElectionNotNeeded)
	case e.unclean:
		set(msg.Errorf(kerr.EligibleLeadersNotAvailable,
			"partition %d of %s has no leader, and an unclean election could lose acknowledged records", number, t.Name))
	case !e.image.Alive(preferred):
		set(msg.Errorf(kerr.PreferredLeaderNotAvailable, "node %d, the preferred leader of partition %d of %s, is not available", preferred,
			number, t.Name))
	case leadership.Leader == msg.NoNode:
		g.Expect()(func() { e.follow(id, preferred, set) }) // in turn with the results of transfers
	default:
		e.transfer(g, id, leadership.Leader, preferred, set)
	}
}

// transfer asks the leader to transfer its leadership to another node.
func (e *election) transfer(g *route.Gather, id msg.TopicPartition, leader, to msg.NodeID, set func(error)) {
	deliver := g.Expect()
	q := &msg.Transfer{To: to}
	q.Done = func(err error) {
		deliver(func() {
			set(err)
			if err == nil {
				e.elected[id] = to
			} else if errors.Is(err, kerr.NotLeaderForPartition) {
				e.follow(id, to, set)
			}
		})
	}
	if err := e.server.At(leader, msg.PartitionName(id)).Post(q); err != nil {
		q.Refuse(err)
	}
}

// follow handles a partition that is between two leaders. The controller returns leaderships too, as after the end of a drain.
func (e *election) follow(id msg.TopicPartition, preferred msg.NodeID, set func(error)) {
	e.elected[id] = preferred
	e.overtaken = append(e.overtaken, func() {
		if e.server.Broker.Leadership(id).Leader == preferred {
			set(kerr.ElectionNotNeeded)
			return
		}
		t, _ := e.image.TopicByID(id.Topic)
		set(msg.Errorf(kerr.PreferredLeaderNotAvailable, "partition %d of %s has no leader that could transfer its leadership to node %d",
			id.Partition, t.Name, preferred))
	})
}

// awaitNewLeaders runs f when this node knows the new leaders, because the client is likely to request them from this
// node next. It waits until deadline at most, and no longer than broker.LeadersTimeout.
func (e *election) awaitNewLeaders(deadline time.Time, f func()) {
	if limit := e.server.Clock.Now().Add(broker.LeadersTimeout); limit.Before(deadline) {
		deadline = limit
	}
	e.server.Leaders.Await(slices.Collect(maps.Keys(e.elected)), deadline, func(id msg.TopicPartition) bool {
		return e.server.Broker.Leadership(id).Leader == e.elected[id]
	}, f)
}

// reply sends the answer. If all partitions were requested, those that needed no election are left out.
func (e *election) reply(c *conn.Call) {
	for _, conclude := range e.overtaken {
		conclude()
	}
	topics := e.resp.Topics
	e.resp.Topics = nil
	for _, t := range topics {
		e.audit(c, &t)
		kept := t.Partitions[:0]
		for _, p := range t.Partitions {
			c.Failed(p.ErrorCode)
			if !e.all || p.ErrorCode != kerr.ElectionNotNeeded.Code {
				kept = append(kept, p)
			}
		}
		if t.Partitions = kept; len(kept) > 0 || !e.all {
			e.resp.Topics = append(e.resp.Topics, t)
		}
	}
	e.server.replyAfterAudit(c, e.resp)
}

// audit logs the elections of a topic, unless none was needed.
func (e *election) audit(c *conn.Call, t *kmsg.ElectLeadersResponseTopic) {
	change, needed := audit.Change{Action: "elect-leaders", Resource: audit.Topic, Name: t.Topic}, false
	for _, p := range t.Partitions {
		if p.ErrorCode != kerr.ElectionNotNeeded.Code {
			change, needed = change.Part(kerr.ErrorForCode(p.ErrorCode), "partition=%d", p.Partition), true
		}
	}
	if needed {
		e.server.Broker.Audit().Record(c.Client(), change)
	}
}
