package explain

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/broker/route"
)

// GroupStory is the response to GET /admin/groups/{group}/why.
type GroupStory struct {
	State   string   `json:"state"`
	Verdict *Verdict `json:"verdict,omitempty"`
	// Events are the events that the coordinator remembers, the oldest first.
	Events []msg.GroupEvent `json:"events"`
	// Partitions are all those of the topics that the group reads or has committed offsets for, with the reasons for their lag.
	Partitions []GroupPartition `json:"partitions"`
	// Lags are the group's lags in the last hour, as far as the coordinator remembers them, the oldest first.
	Lags []msg.GroupLag `json:"lags,omitempty"`
	// Partial means that topics are left out for lack of permission, and with them the events, the history and the reasons.
	Partial bool `json:"partial,omitempty"`
	// Queue is set for a share group. The committed offsets of Partitions are its start offsets then.
	Queue *Queue `json:"queue,omitempty"`

	fullDisk fullDisk
}

// rateSpan is the time over which the growth of the logs is measured.
const rateSpan = time.Second

// Group returns the events that a group's coordinator remembers, and explains why the group lags. The client must have permission to
// describe the group. Like Kafka's ConsumerGroupDescribe, Group rejects clients that can't describe all topics of the group.
func Group(c *admin.Client, authority *auth.Authority, client *auth.Client, name string) (*GroupStory, error) {
	g, err := report(c, name)
	if err != nil {
		return nil, err
	}
	for _, p := range g.Partitions {
		if !rights.SeeAssignment.Allows(authority, client, p.Topic) {
			return nil, msg.Errorf(rights.SeeAssignment.Code(), "this request needs DESCRIBE on all topics of the group")
		}
	}
	return inquiry{c, authority, client}.story(g)
}

// VisibleGroup is like Group, but a client that can't describe all topics of the group gets the offsets and lags in the others, as it
// does from Kafka's OffsetFetch.
func VisibleGroup(c *admin.Client, authority *auth.Authority, client *auth.Client, name string) (*GroupStory, error) {
	g, err := report(c, name)
	if err != nil {
		return nil, err
	}
	in := inquiry{c, authority, client}
	if s, err := in.queueStory(g); s != nil || err != nil {
		return s, err
	}
	visible := slices.DeleteFunc(slices.Clone(g.Partitions), func(p msg.GroupProgress) bool {
		return !rights.ListedTopic.Shows(authority, client, p.Topic)
	})
	if len(visible) == len(g.Partitions) {
		return in.explain(g), nil
	}
	s := &GroupStory{State: g.State, Events: []msg.GroupEvent{}, Partitions: []GroupPartition{}, Partial: true}
	var places []place
	for _, p := range in.allPartitions(visible) {
		s.Partitions, places = append(s.Partitions, newGroupPartition(p, in.Clock.Now())), append(places, place{p.Topic, p.Partition})
	}
	for i, log := range in.logSpans(places) {
		p := &s.Partitions[i]
		p.Member, p.Client, p.Host, p.HeardMillis = "", "", "", -1 // ConsumerGroupDescribe does not show these to such a client
		if p.reach(log); p.Lag != 0 {
			p.Why = "not known without permission to describe all topics of the group"
		}
	}
	s.Verdict = sum(s.Partitions)
	s.Verdict.Reason, s.Verdict.Why = lagUnknown, "has topics that you have no permission to describe: the figures leave them out, and "+
		"the cause of its lag is not known"+LossClause(s.Verdict.Lost)
	return s, nil
}

// report returns what its coordinator knows of a group.
func report(c *admin.Client, name string) (*msg.ExplainGroup, error) {
	if _, found := c.Image().Topic(msg.OffsetsTopic); !found {
		return nil, msg.Errorf(kerr.GroupIDNotFound, "group %s does not exist: no client has used a consumer group yet", name)
	}
	response := &msg.ExplainGroup{Group: name}
	if err := askCoordinator(c, route.Groups, name, response); err != nil {
		return nil, err
	}
	return response, nil
}

// explain completes what a coordinator has reported of a group. It takes rateSpan if the group lags.
func (in inquiry) explain(g *msg.ExplainGroup) *GroupStory {
	s := &GroupStory{State: g.State, Events: append([]msg.GroupEvent{}, g.Events...), Partitions: []GroupPartition{}, Lags: g.Lags}
	now, progress := in.Clock.Now(), in.allPartitions(g.Partitions)
	newCoordinator := tookOver(g, now)
	for _, p := range progress {
		one := newGroupPartition(p, now)
		one.newCoordinator, one.fencedReplica = newCoordinator, in.hasFencedReplica(place{p.Topic, p.Partition})
		s.Partitions = append(s.Partitions, one)
	}
	if s.measure(in, progress) {
		s.findPending(in, g)
	}
	read, arriving := sum(s.Partitions).CommittedRate, -1.0
	t := trendOf(s.Lags, read, now)
	if (t.grows || t.shrinks) && read > 0 {
		arriving = s.arrivals(in, t.since, now)
	}
	s.fullDisk = in.fullDiskOf(g.Group)
	s.judge(t, arriving)
	return s
}

// arrivals returns the records per second that have arrived between two times according to their timestamps, or -1. It notes the
// part of each partition.
func (s *GroupStory) arrivals(in inquiry, since, now time.Time) float64 {
	ends := map[place]int64{}
	for _, p := range s.Partitions {
		if p.Lag != 0 || p.committedWithin(now.Sub(since)) { // the others got no records, and their logs may be idle
			ends[place{p.Topic, p.Partition}] = p.End
		}
	}
	firsts, arrived := in.listOffsets(slices.Collect(maps.Keys(ends)), since.UnixMilli(), msg.ReadUncommitted), 0.0
	if len(firsts) < len(ends) || !now.After(since) {
		return -1
	}
	for i := range s.Partitions {
		p := &s.Partitions[i]
		if first, asked := firsts[place{p.Topic, p.Partition}]; asked && first >= 0 {
			p.arrived = float64(max(p.End-first, 0)) / now.Sub(since).Seconds()
			arrived += p.arrived
		}
	}
	return arrived
}

// allPartitions adds the partitions that the coordinator leaves out, as they have neither a committed offset nor a member. The next
// consumer that subscribes to their topic reads them, too.
func (in inquiry) allPartitions(reported []msg.GroupProgress) []msg.GroupProgress {
	all, known, topics := slices.Clone(reported), map[place]bool{}, map[string]bool{}
	for _, p := range reported {
		known[place{p.Topic, p.Partition}], topics[p.Topic] = true, true
	}
	for name := range topics {
		topic, found := in.Image().Topic(name)
		for n := int32(0); found && int(n) < len(topic.Partitions); n++ {
			if !known[place{name, n}] {
				all = append(all, msg.GroupProgress{Topic: name, Partition: n, Committed: -1, Rate: -1})
			}
		}
	}
	slices.SortFunc(all, func(a, b msg.GroupProgress) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return all
}

// measure determines the group's lag and reports whether there is any. If so, it also determines how fast the logs grow, what the
// members fetch, and which transactions stay open meanwhile.
func (s *GroupStory) measure(in inquiry, progress []msg.GroupProgress) (lags bool) {
	var all, lagging []place
	for _, p := range progress {
		all = append(all, place{p.Topic, p.Partition})
	}
	before, at := in.logSpans(all), in.Clock.Now()
	for i := range s.Partitions {
		if s.Partitions[i].reach(before[i]); s.Partitions[i].Lag > 0 {
			lagging = append(lagging, all[i])
		}
	}
	if len(lagging) == 0 {
		return false
	}
	stable := in.stableOffsets(lagging)
	clock.Sleep(context.Background(), in.Clock, rateSpan)
	after := in.logSpans(all)
	span := in.Clock.Now().Sub(at).Seconds()
	s.look(in.Client, progress)
	held := map[place]int64{}
	for i := range s.Partitions {
		p := &s.Partitions[i]
		if before[i].end >= 0 && after[i].end >= before[i].end && span > 0 {
			p.ProducedRate = float64(after[i].end-before[i].end) / span
		}
		if offset, known := stable[all[i]]; known {
			if p.LastStable = min(offset, p.End); offset < p.End {
				held[all[i]] = offset
			}
		}
	}
	blockers := in.findBlockers(held)
	for i := range s.Partitions {
		s.Partitions[i].blocker = blockers[all[i]]
	}
	return true
}

// findPending notes the transactions in which offsets of the group wait to be committed. A new member asks for all its offsets at once,
// so one that is pending keeps it from fetching its other partitions, too.
func (s *GroupStory) findPending(in inquiry, g *msg.ExplainGroup) {
	blockers, waiting := in.pendingBlockers(g), map[string]*Blocker{}
	for i := range s.Partitions {
		p := &s.Partitions[i]
		if p.pending = blockers[place{p.Topic, p.Partition}]; p.pending != nil && p.silent() {
			waiting[p.Member] = p.pending
		}
	}
	for i := range s.Partitions {
		if p := &s.Partitions[i]; p.pending == nil && p.watched && p.FetchedMillis < 0 {
			p.pending = waiting[p.Member]
		}
	}
}

// fetches reports whether the member that has a partition fetches it with Kafka's protocol. Others read through the nodes, which
// know no host of those that use NATS.
func fetches(p msg.GroupProgress) bool {
	return net.ParseIP(strings.TrimPrefix(p.ClientHost, "/")) != nil && !strings.HasPrefix(p.Member, msg.HTTPMemberPrefix)
}

// look asks all nodes what the group's members fetch with Kafka's protocol.
func (s *GroupStory) look(c *admin.Client, progress []msg.GroupProgress) {
	type reading struct {
		client msg.Client
		at     msg.TopicPartition
	}
	var clients []msg.Client
	image, listed, owned := c.Image(), map[msg.Client]bool{}, map[reading]*GroupPartition{}
	for i, p := range progress {
		topic, found := image.Topic(p.Topic)
		if !found || !fetches(p) {
			continue
		}
		one := msg.Client{ID: p.ClientID, Host: p.ClientHost}
		if !listed[one] {
			clients, listed[one] = append(clients, one), true
		}
		owned[reading{one, msg.TopicPartition{Topic: topic.ID, Partition: p.Partition}}] = &s.Partitions[i]
	}
	if len(owned) == 0 {
		return
	}
	requests := map[msg.NodeID]*msg.DescribeReaders{}
	for _, n := range image.Nodes() {
		if !n.Fenced {
			requests[n.ID] = &msg.DescribeReaders{Clients: clients}
		}
	}
	answered := askNodes(c, msg.ReadersName, requests)
	for _, p := range owned {
		p.watched = len(answered) == len(requests) // the member may fetch from a node that is silent
	}
	for _, node := range answered {
		for _, r := range requests[node].Readers {
			if p := owned[reading{r.Client, msg.TopicPartition{Topic: r.Topic, Partition: r.Partition}}]; p != nil {
				p.fetched(r, c.Clock.Now())
			}
		}
	}
}
