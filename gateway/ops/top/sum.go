package top

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/activity"
)

// sum adds up the reports of nodes. Each is converted to rates first, since their windows differ in length.
type sum struct {
	topicByID func(msg.TopicID) (*metadata.Topic, bool)
	samples   []int
	missing   []msg.NodeID
	slow      []SlowNode

	clients            map[Identity]*rates
	inboxes            map[activity.Inbox]*inbox
	topics, partitions map[msg.TopicPartition]*traffic
	// unlisted is the most bytes per second that the reports may have left out for a topic.
	unlisted float64
}

// rates are those of one or more clients.
type rates struct {
	of      [activity.Kinds]float64
	seen    [activity.Kinds]uint8
	targets []map[activity.Target]uint32
	// parts is how many rates were added.
	parts int
}

type inbox struct {
	rates
	owner   *activity.Client
	records int64
}

type traffic struct {
	Partition
	keyed float64
	seen  uint8
	// most is the bytes that Node has appended.
	most int64
}

func newSum(topicByID func(msg.TopicID) (*metadata.Topic, bool)) *sum {
	return &sum{topicByID: topicByID, missing: []msg.NodeID{}, slow: []SlowNode{}, clients: map[Identity]*rates{},
		inboxes: map[activity.Inbox]*inbox{}, topics: map[msg.TopicPartition]*traffic{}, partitions: map[msg.TopicPartition]*traffic{}}
}

// entry returns the value of a key, which is added if it is missing.
func entry[K comparable, V any](m map[K]*V, key K) *V {
	if m[key] == nil {
		m[key] = new(V)
	}
	return m[key]
}

func identify(c *activity.Client) Identity {
	id := Identity{ID: c.ID, User: c.User, Protocol: c.Protocol, Library: c.Library, Version: c.Version}
	if c.Address.IsValid() {
		id.Address = c.Address.String()
	}
	return id
}

func (r *rates) add(o *rates) {
	throttled := max(r.of[activity.QuotaTime], o.of[activity.QuotaTime])
	for what := range r.of {
		r.of[what] += o.of[what]
		r.seen[what] |= o.seen[what]
	}
	r.of[activity.QuotaTime] = throttled
	r.targets = append(r.targets, o.targets...)
	r.parts++
}

func (r *rates) usage() Usage {
	rate := func(what activity.Count) float64 { return round(r.of[what]) }
	u := Usage{
		BytesIn: rate(activity.BytesIn), RecordsIn: rate(activity.Records), BytesOut: rate(activity.BytesOut),
		Requests: rate(activity.Requests), Errors: rate(activity.Errors), Connects: rate(activity.Connections),
		Commits: rate(activity.Commits), Throttled: round(min(r.of[activity.QuotaTime]/float64(time.Second), 1)),
	}
	if batches := r.of[activity.Batches]; batches > 0 {
		u.BatchRecords = round(r.of[activity.Records] / batches)
	}
	return u
}

func round(v float64) float64 { return math.Round(v*100) / 100 }

func (s *sum) add(node msg.NodeID, r *activity.Report) {
	s.samples = append(s.samples, r.Samples)
	if r.Seconds <= 0 {
		return
	}
	for i := range r.Clients {
		s.addUsage(&r.Clients[i], r.Seconds)
	}
	s.addTraffic(s.topics, r.Topics, node, r.Seconds)
	s.addTraffic(s.partitions, r.Partitions, node, r.Seconds)
	s.unlisted += float64(r.Unlisted) / r.Seconds
	if n := float64(r.Node[activity.SlowRequests]); n > 0 {
		average := func(what activity.Count) float64 { return round(float64(r.Node[what]) / n / float64(time.Millisecond)) }
		s.slow = append(s.slow, SlowNode{Node: node, Requests: round(n / r.Seconds), Quota: average(activity.QuotaTime),
			Queue: average(activity.QueueTime), Disk: average(activity.DiskTime), Replication: average(activity.ReplicationTime)})
	}
}

func (s *sum) addUsage(u *activity.Usage, seconds float64) {
	one := rates{seen: u.Seen}
	for what, n := range u.Counts {
		one.of[what] = float64(n) / seconds
	}
	if len(u.Targets) > 0 {
		one.targets = append(one.targets, u.Targets)
	}
	if u.Inbox == 0 {
		entry(s.clients, identify(u.Client)).add(&one)
		return
	}
	in := entry(s.inboxes, u.Inbox)
	in.add(&one)
	in.owner = cmp.Or(in.owner, u.Client)
	in.records += u.Counts[activity.Records]
}

func (s *sum) addTraffic(to map[msg.TopicPartition]*traffic, all []activity.Traffic, node msg.NodeID, seconds float64) {
	for _, t := range all {
		topic, exists := s.topicByID(t.ID.Topic)
		if !exists {
			continue
		}
		sum := entry(to, t.ID)
		sum.Topic.Topic, sum.Partition.Partition = topic.Name, t.ID.Partition
		add := func(to *float64, n int64) { *to = round(*to + float64(n)/seconds) }
		add(&sum.BytesIn, t.BytesIn)
		add(&sum.RecordsIn, t.RecordsIn)
		add(&sum.BytesOut, t.BytesOut)
		add(&sum.RecordsOut, t.RecordsOut)
		add(&sum.keyed, t.Keyed)
		sum.seen |= t.Seen
		if t.BytesIn >= sum.most {
			sum.Node, sum.most = node, t.BytesIn
		}
	}
}

// joinInboxes adds what was counted for the inboxes of NATS clients to their owners.
func (s *sum) joinInboxes() {
	for _, in := range s.inboxes {
		if in.records != 1 {
			in.of[activity.SingleUses], in.seen[activity.SingleUses] = 0, 0
		}
		if in.owner != nil && in.of != [activity.Kinds]float64{} {
			entry(s.clients, identify(in.owner)).add(&in.rates)
		}
	}
}

// snapshot can be called once, after the last report.
func (s *sum) snapshot(q Query) *Snapshot {
	s.joinInboxes()
	out := &Snapshot{Missing: s.missing, Slow: s.slow, Findings: s.findings(), ActiveClients: len(s.clients)}
	if len(s.samples) > 0 {
		out.Seconds = slices.Min(s.samples)
	}
	out.Ready = out.Seconds >= activity.Window
	var total rates
	users := map[string]*rates{}
	for id, r := range s.clients {
		out.Clients = append(out.Clients, Client{id, r.usage()})
		entry(users, id.User).add(r)
		total.add(r)
	}
	for name, r := range users {
		out.Users = append(out.Users, User{name, r.parts, r.usage()})
	}
	for _, t := range s.topics {
		out.Topics = append(out.Topics, t.Topic)
	}
	for _, p := range s.partitions {
		out.Partitions = append(out.Partitions, p.Partition)
	}
	out.Total = total.usage()
	out.Clients, out.Users = busiest(q, out.Clients), busiest(q, out.Users)
	out.Topics, out.Partitions = busiest(q, out.Topics), busiest(q, out.Partitions)
	return out
}

func (c Client) rank() (Usage, string) { return c.Usage, c.ID }
func (u User) rank() (Usage, string)   { return u.Usage, u.User }
func (t Topic) rank() (Usage, string) {
	return Usage{BytesIn: t.BytesIn, RecordsIn: t.RecordsIn, BytesOut: t.BytesOut}, t.Topic
}

// busiest returns the rows that a query selects, never nil.
func busiest[R interface{ rank() (Usage, string) }](q Query, rows []R) []R {
	weight, bytes := orders[q.Sort], orders["bytes"]
	slices.SortFunc(rows, func(x, y R) int {
		a, aName := x.rank()
		b, bName := y.rank()
		return cmp.Or(cmp.Compare(weight(b), weight(a)), cmp.Compare(bytes(b), bytes(a)), cmp.Compare(aName, bName))
	})
	return append([]R{}, rows[:min(len(rows), q.Rows)]...)
}
