package metrics

import (
	"cmp"
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/partitions"
)

// trafficMetrics count bytes after compression, and a transaction marker as a record.
var trafficMetrics = table[partitions.Traffic]{
	{newDesc("topic", "in_bytes_total", "Bytes of record batches appended to the partitions of a topic that are led here.", "topic"),
		counter, func(t *partitions.Traffic) float64 { return float64(t.BytesIn) }},
	{newDesc("topic", "in_records_total", "Records appended to the partitions of a topic that are led here.", "topic"),
		counter, func(t *partitions.Traffic) float64 { return float64(t.RecordsIn) }},
	{newDesc("topic", "out_bytes_total", "Bytes of record batches that consumers got from this node, without replication.", "topic"),
		counter, func(t *partitions.Traffic) float64 { return float64(t.BytesOut) }},
	{newDesc("topic", "out_records_total", "Records in the batches that consumers got from this node.", "topic"),
		counter, func(t *partitions.Traffic) float64 { return float64(t.RecordsOut) }},
	{newDesc("topic", "rejected_writes_total", "Kafka batches, NATS messages and HTTP requests for a topic that failed here.", "topic"),
		counter, func(t *partitions.Traffic) float64 { return float64(t.Rejected) }},
}

var topicSizeDesc = newDesc("topic", "size_bytes", "Size on disk of the partitions of a topic that are led here, without followers.",
	"topic")

// hostedTopic is a topic with a replica on this node. size is that of the partitions that it leads.
type hostedTopic struct {
	*metadata.Topic
	leads bool
	size  int64
}

func (s *namedScrape) collectTopics(to chan<- prometheus.Metric) {
	hosted := s.hostedTopics()
	s.m.countTraffic()
	all := s.m.traffic.lifetimes()
	s.collectTraffic(to, hosted, all)
	now := s.m.o.Clock.Now()
	s.collectSizes(to, hosted, func(t hostedTopic) bool { return now.Sub(all[t.ID].active) < quietAfter })
}

// collectTraffic reports the counters that the node has given to topics. A scraper of some topics does not depend on those while its own
// topics fit into the limit.
func (s *namedScrape) collectTraffic(to chan<- prometheus.Metric, hosted []hostedTopic, all map[msg.TopicID]topicTotal) {
	seen, hides := map[msg.TopicID]string{}, false
	look := func(id msg.TopicID) {
		if t, exists := s.image.TopicByID(id); exists && s.SeesTopic(t.Name) {
			seen[id] = t.Name
		} else if exists {
			s.hidden, hides = s.hidden+len(trafficMetrics), true
		}
	}
	for id := range all {
		look(id)
	}
	for _, t := range hosted {
		if _, counted := all[t.ID]; !counted {
			look(t.ID)
		}
	}
	named, rest := s.m.traffic.totals()
	if hides && len(seen) <= s.limit {
		rest = partitions.Traffic{}
		for id := range seen {
			named[id] = all[id].Traffic
		}
	}
	maps.DeleteFunc(named, func(id msg.TopicID, _ partitions.Traffic) bool { return seen[id] == "" })
	for _, t := range hosted {
		// rate() misses what a counter has when it appears, as on a follower that becomes the leader.
		if _, counted := named[t.ID]; !counted && seen[t.ID] != "" && len(named) < s.limit {
			named[t.ID] = partitions.Traffic{}
		}
	}
	for id, traffic := range named {
		trafficMetrics.collect(to, &traffic, seen[id])
	}
	s.overflow += (len(seen) - len(named)) * len(trafficMetrics)
	trafficMetrics.collect(to, &rest, overflowLabel)
}

func (s *namedScrape) hostedTopics() (all []hostedTopic) {
	now := s.m.o.Clock.Now()
	for _, topic := range s.image.Topics() {
		t, hosted := hostedTopic{Topic: topic}, false
		for n := range int32(len(t.Partitions)) {
			p, here := s.m.parts.Host.Partition(msg.TopicPartition{Topic: t.ID, Partition: n})
			if !here {
				continue
			}
			hosted = true
			if state := p.View().State(); state.ServesAsLeader(s.m.o.Node.ID, now) {
				t.leads, t.size = true, t.size+state.Size
			}
		}
		if hosted {
			all = append(all, t)
		}
	}
	return all
}

// collectSizes names the largest topics of each team, those in use first.
func (s *namedScrape) collectSizes(to chan<- prometheus.Metric, hosted []hostedTopic, inUse func(hostedTopic) bool) {
	hosted = slices.DeleteFunc(hosted, func(t hostedTopic) bool { return !t.leads })
	led := len(hosted)
	hosted = slices.DeleteFunc(hosted, func(t hostedTopic) bool { return !s.SeesTopic(t.Name) })
	s.hidden += led - len(hosted)
	if len(hosted) > s.limit {
		slices.SortFunc(hosted, func(a, b hostedTopic) int { return cmp.Or(cmp.Compare(b.size, a.size), cmp.Compare(a.Name, b.Name)) })
		budget.TakeTurns(hosted, func(t hostedTopic) string { return t.Name }, inUse)
	}
	rest := int64(0)
	for i, t := range hosted {
		if i < s.limit {
			to <- prometheus.MustNewConstMetric(topicSizeDesc, gauge, float64(t.size), t.Name)
		} else {
			s.overflow++
			rest += t.size
		}
	}
	to <- prometheus.MustNewConstMetric(topicSizeDesc, gauge, float64(rest), overflowLabel)
}
