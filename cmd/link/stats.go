package link

import "github.com/troupe/troupe/actors/msg"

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
	LagRecords    int64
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
				own.Failed = own.Failed || c.Failure != ""
			}
		}
		for source := range report.Failures {
			of(source).Failed = true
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
