package link

import (
	"cmp"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Stats describe this node's part of a link, for metrics.
type Stats struct {
	Name     string
	Paused   bool
	Problems int
	// Topics are by their name here.
	Topics map[string]*TopicStats
}

// TopicStats describe the partitions of a topic that this node leads. The coordinator adds what concerns the whole topic.
type TopicStats struct {
	// LagRecords means nothing if LagUnknown is set.
	LagRecords    int64
	LagUnknown    bool
	LagSeconds    float64
	Failed        bool
	SourceWritten bool
}

// Stats returns those of all links.
func (m *Manager) Stats() (all []Stats) {
	image, runners := m.image(), *m.runners.Load()
	for _, link := range image.Links() {
		r := runners[link.Name]
		if r == nil {
			continue
		}
		report := r.report()
		s := Stats{Name: link.Name, Paused: link.Paused, Problems: len(report.Problems), Topics: map[string]*TopicStats{}}
		of := func(source string) *TopicStats {
			name := link.Settings.Prefix + source
			if s.Topics[name] == nil {
				s.Topics[name] = &TopicStats{}
			}
			return s.Topics[name]
		}
		for _, c := range report.Partitions {
			t, exists := image.Topic(link.Settings.Prefix + c.Topic)
			if exists && linkOf(image, t.Name) == link.Name &&
				m.leaderOf(msg.TopicPartition{Topic: t.ID, Partition: c.Partition}) == m.o.Node {
				own := of(c.Topic)
				own.LagRecords, own.LagSeconds = own.LagRecords+lagOf(&c), max(own.LagSeconds, c.Behind.Seconds())
				own.Failed, own.LagUnknown = own.Failed || c.Failure != "", own.LagUnknown || !isLagKnown(&c)
			}
		}
		for source, since := range r.unknownLags(image, link, report.Partitions) {
			of(source).LagSeconds = max(of(source).LagSeconds, m.clock.Now().Sub(since).Seconds())
			of(source).LagUnknown = true
		}
		for source := range report.Failures {
			of(source).Failed, of(source).LagUnknown = true, true
		}
		for source, t := range report.Returned {
			if stateOf(image, link, link.Settings.Prefix+source) == msg.TopicFailedOver {
				of(source).SourceWritten = t.Written
			}
		}
		all = append(all, s)
	}
	return all
}

// unknownLags returns since when the lag of topics has been found unknown, as after a restart while the source is down. They are at least
// that far behind, and an alert on the lag must not clear.
func (r *runner) unknownLags(image *metadata.Image, link *msg.ClusterLink, partitions []msg.CopyProgress) map[string]time.Time {
	known := map[place]bool{}
	for _, c := range partitions {
		known[place{c.Topic, c.Partition}] = c.Behind >= 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	unknown := map[string]time.Time{}
	for _, t := range copiesOf(image, link) {
		source := strings.TrimPrefix(t.Name, r.prefix)
		for p := range int32(len(t.Partitions)) {
			if !known[place{source, p}] && r.manager.leaderOf(msg.TopicPartition{Topic: t.ID, Partition: p}) == r.manager.o.Node {
				unknown[source] = cmp.Or(r.unknownSince[source], r.manager.clock.Now())
			}
		}
	}
	r.unknownSince = unknown
	return unknown
}
