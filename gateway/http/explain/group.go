package explain

import (
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/groupclient"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/broker/route"
)

// GroupStory is the response to GET /admin/groups/{group}/why.
type GroupStory struct {
	State string `json:"state"`
	// Events are the events that the coordinator remembers, the oldest first.
	Events []msg.GroupEvent `json:"events"`
	// Partitions are those that the group reads or has committed offsets for, with the reasons for their lag.
	Partitions []GroupPartition `json:"partitions"`
	// Lags are the group's lags in the last hour, as far as the coordinator remembers them, the oldest first.
	Lags []msg.GroupLag `json:"lags,omitempty"`
}

// rateSpan is the time over which the growth of the logs is measured.
const rateSpan = time.Second

// Group returns the events that a group's coordinator remembers, and explains why the group lags. The client must have the right to
// describe the group. Like Kafka's ConsumerGroupDescribe, Group refuses those who may not describe all topics of the group.
func Group(c *admin.Client, authority *auth.Authority, client *auth.Client, name string) (*GroupStory, error) {
	if _, found := c.Image().Topic(msg.OffsetsTopic); !found {
		return nil, msg.Errorf(kerr.GroupIDNotFound, "group %s does not exist: no client has used a consumer group yet", name)
	}
	response := &msg.ExplainGroup{Group: name}
	if err := askCoordinator(c, route.Groups, name, response); err != nil {
		return nil, err
	}
	for _, p := range response.Partitions {
		if !rights.SeeAssignment.Allows(authority, client, p.Topic) {
			return nil, msg.Errorf(rights.SeeAssignment.Code(), "this request needs DESCRIBE on all topics of the group")
		}
	}
	s := &GroupStory{State: response.State, Events: append([]msg.GroupEvent{}, response.Events...), Partitions: []GroupPartition{},
		Lags: response.Lags}
	now := c.Clock.Now()
	for _, p := range response.Partitions {
		s.Partitions = append(s.Partitions, newGroupPartition(p, now))
	}
	s.measure(c, response.Partitions)
	for i := range s.Partitions {
		s.Partitions[i].judge(s.State)
	}
	return s, nil
}

// measure determines the group's lag and, if there is any, how fast the logs grow and what the members fetch.
func (s *GroupStory) measure(c *admin.Client, progress []msg.GroupProgress) {
	before, at := logSpans(c, progress), c.Clock.Now()
	lags := false
	for i := range s.Partitions {
		s.Partitions[i].reach(before[i])
		lags = lags || s.Partitions[i].Lag > 0
	}
	if !lags {
		return
	}
	s.look(c, progress)
	passed := make(chan struct{})
	c.Clock.AfterFunc(rateSpan, func() { close(passed) })
	<-passed
	after := logSpans(c, progress)
	span := c.Clock.Now().Sub(at).Seconds()
	for i := range s.Partitions {
		if before[i].end >= 0 && after[i].end >= before[i].end && span > 0 {
			s.Partitions[i].ProducedRate = float64(after[i].end-before[i].end) / span
		}
	}
}

// logSpan is the start of a log and its high watermark. They are -1 if they are not known.
type logSpan struct{ start, end int64 }

// logSpans asks the nodes that lead the partitions for the spans of their logs.
func logSpans(c *admin.Client, progress []msg.GroupProgress) []logSpan {
	spans, requests, places := make([]logSpan, len(progress)), map[msg.NodeID]*msg.ReadLogs{}, map[msg.NodeID][]int{}
	for i, p := range progress {
		spans[i] = logSpan{-1, -1}
		topic, found := c.Image().Topic(p.Topic)
		if !found {
			continue
		}
		led, _ := c.Directory.Leadership(msg.TopicPartition{Topic: topic.ID, Partition: p.Partition})
		if led.Leader == msg.NoNode {
			continue
		}
		if requests[led.Leader] == nil {
			requests[led.Leader] = &msg.ReadLogs{}
		}
		q := requests[led.Leader]
		q.Logs = append(q.Logs, msg.TopicPartitions{Topic: topic.ID, Partitions: []int32{p.Partition}})
		places[led.Leader] = append(places[led.Leader], i)
	}
	for _, node := range askNodes(c, msg.LogsName, requests) {
		q := requests[node]
		for i, place := range places[node][:min(len(places[node]), len(q.Starts), len(q.Ends))] {
			spans[place] = logSpan{q.Starts[i], q.Ends[i]}
		}
	}
	return spans
}

// fetches reports whether the member that has a partition fetches it with Kafka's protocol. Others read through the nodes, which
// know no host of those that use NATS.
func fetches(p msg.GroupProgress) bool {
	return net.ParseIP(strings.TrimPrefix(p.ClientHost, "/")) != nil && !strings.HasPrefix(p.Member, groupclient.MemberPrefix)
}

// look asks all nodes what the group's members fetch with Kafka's protocol.
func (s *GroupStory) look(c *admin.Client, progress []msg.GroupProgress) {
	var clients []msg.Client
	for _, p := range progress {
		one := msg.Client{ID: p.ClientID, Host: p.ClientHost}
		if fetches(p) && !slices.Contains(clients, one) {
			clients = append(clients, one)
		}
	}
	requests := map[msg.NodeID]*msg.DescribeReaders{}
	for _, n := range c.Image().Nodes() {
		if !n.Fenced {
			requests[n.ID] = &msg.DescribeReaders{Clients: clients}
		}
	}
	answered := askNodes(c, msg.ReadersName, requests)
	all := len(answered) == len(requests) // the member may fetch from a node that is silent
	var readers []msg.Reader
	for _, node := range answered {
		readers = append(readers, requests[node].Readers...)
	}
	for i := range s.Partitions {
		topic, found := c.Image().Topic(progress[i].Topic)
		if !found || !fetches(progress[i]) {
			continue
		}
		s.Partitions[i].watched = all
		for _, r := range readers {
			if r.Client == (msg.Client{ID: progress[i].ClientID, Host: progress[i].ClientHost}) && r.Topic == topic.ID &&
				r.Partition == progress[i].Partition {
				s.Partitions[i].fetched(r, c.Clock.Now())
			}
		}
	}
}
