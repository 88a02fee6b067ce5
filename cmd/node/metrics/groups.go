package metrics

import (
	"cmp"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/group"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/ops/redrive"
)

// backlogMetrics are the metrics of consumer groups, or of share groups. An age that is not known has no series.
type backlogMetrics struct {
	counts table[group.Backlog]
	age    *prometheus.Desc
}

func (m *backlogMetrics) series() int { return len(m.counts) + 1 }

func (m *backlogMetrics) collect(to chan<- prometheus.Metric, b *group.Backlog, labels ...string) {
	m.counts.collect(to, b, labels...)
	if b.Age != group.UnknownAge {
		to <- prometheus.MustNewConstMetric(m.age, gauge, float64(b.Age.Milliseconds())/1000, labels...)
	}
}

var groupMetrics = &backlogMetrics{
	counts: table[group.Backlog]{
		{newDesc("group", "lag_records", "Offsets of a topic that a group coordinated here has not committed yet.", "group", "topic"),
			gauge, func(b *group.Backlog) float64 { return float64(b.Records) }},
	},
	age: newDesc("group", "lag_seconds", "Age of the oldest record of a topic that a group has not committed yet.", "group", "topic"),
}

var queueMetrics = &backlogMetrics{
	counts: table[group.Backlog]{
		{newDesc("queue", "unfinished_jobs", "Lag of a share group coordinated here: waiting, locked, retrying, blocked and dying jobs.",
			"group", "topic"), gauge, func(b *group.Backlog) float64 { return float64(b.Records) }},
		{newDesc("queue", "waiting_jobs", "Jobs that wait for a worker.", "group", "topic"),
			gauge, func(b *group.Backlog) float64 { return float64(b.Waiting) }},
		{newDesc("queue", "locked_jobs", "Jobs that workers hold.", "group", "topic"),
			gauge, func(b *group.Backlog) float64 { return float64(b.Locked) }},
		{newDesc("queue", "dead_jobs", "Jobs that a share group has given up so far, with or without a dead letter.", "group", "topic"),
			gauge, func(b *group.Backlog) float64 { return float64(b.Dead) }},
	},
	age: newDesc("queue", "oldest_job_age_seconds", "Age of the oldest unfinished job.", "group", "topic"),
}

var membershipMetrics = table[group.Backlog]{
	{newDesc("group", "members", "Members of a consumer, streams or share group that is coordinated here.", "group"), gauge,
		func(b *group.Backlog) float64 { return float64(b.Members) }},
	{newDesc("group", "rebalances_total", "Rebalances of a group: its generation or epoch, which survives a failover.", "group"), counter,
		func(b *group.Backlog) float64 { return float64(b.Epoch) }},
}

var groupLostDesc = newDesc("group", "lost_records",
	"Lower bound of the offsets that retention deleted before a consumer or streams group had committed them, until an hour after the "+
		"last loss.",
	"group", "topic")

type namedBacklog struct {
	*group.Backlog
	topic string
}

// shareSeries orders the backlogs for the limit of series: active groups first, then the most recently stopped ones. By lag alone,
// abandoned groups would win. Teams get fair shares by the prefix of the topic, since tools generate the names of groups.
func (s *namedScrape) shareSeries(all []namedBacklog) {
	if len(all) <= s.limit {
		return
	}
	byLag := func(a, b namedBacklog) int {
		return cmp.Or(cmp.Compare(b.Records, a.Records), strings.Compare(a.Group, b.Group), strings.Compare(a.topic, b.topic))
	}
	topic := func(b namedBacklog) string { return b.topic }
	isStopped := func(b namedBacklog) bool { return b.Members+b.Locked == 0 }
	slices.SortFunc(all, byLag)
	budget.TakeTurns(all, topic, func(b namedBacklog) bool { return !isStopped(b) })
	if first := slices.IndexFunc(all, isStopped); first >= 0 {
		slices.SortFunc(all[first:], func(a, b namedBacklog) int { return cmp.Or(b.Used.Compare(a.Used), byLag(a, b)) })
		budget.TakeTurns(all[first:], topic, func(b namedBacklog) bool { return !b.Abandoned() })
	}
}

func (s *namedScrape) collectBacklogs(to chan<- prometheus.Metric, all []group.Backlog) {
	shown := map[*backlogMetrics][]namedBacklog{groupMetrics: nil, queueMetrics: nil}
	var hiddenLost int64
	for i := range all {
		b, kind := &all[i], groupMetrics
		if b.Share {
			kind = queueMetrics
		}
		switch t, exists := s.image.TopicByID(b.Topic); {
		case !exists:
		case strings.HasPrefix(b.Group, redrive.GroupPrefix), strings.HasPrefix(b.Group, msg.DelayGroupPrefix): // they lag by design
		case s.SeesGroup(b.Group) && s.SeesTopic(t.Name):
			shown[kind] = append(shown[kind], namedBacklog{b, t.Name})
		default:
			s.hidden, hiddenLost = s.hidden+kind.series(), hiddenLost+b.Lost
		}
	}
	for kind, list := range shown {
		s.collectKind(to, kind, list)
	}
	s.collectMemberships(to, shown[groupMetrics], shown[queueMetrics])
	s.collectLosses(to, shown[groupMetrics], hiddenLost)
}

// collectLosses names only groups with a loss. The overflow series also has those that the scraper may not see, so that the alert fires
// whatever its permissions are, as that of share groups does.
func (s *namedScrape) collectLosses(to chan<- prometheus.Metric, all []namedBacklog, rest int64) {
	named := 0
	for _, b := range all {
		switch {
		case b.Lost == 0:
		case named < s.limit:
			to <- prometheus.MustNewConstMetric(groupLostDesc, gauge, float64(b.Lost), groupLabel(b.Group), b.topic)
			named++
		default:
			rest += b.Lost
			s.overflow++
		}
	}
	to <- prometheus.MustNewConstMetric(groupLostDesc, gauge, float64(rest), overflowLabel, overflowLabel)
}

// collectMemberships names the groups whose backlogs come first. The overflow series has the sums of the others.
func (s *namedScrape) collectMemberships(to chan<- prometheus.Metric, lists ...[]namedBacklog) {
	all := slices.Concat(lists...)
	s.shareSeries(all)
	latest := make(map[string]*group.Backlog, len(all)) // a topic without a leader keeps an earlier measurement
	for _, b := range all {
		if known := latest[b.Group]; known == nil || b.Measured.After(known.Measured) {
			latest[b.Group] = b.Backlog
		}
	}
	rest, named := group.Backlog{}, 0
	for _, one := range all {
		b := latest[one.Group]
		delete(latest, one.Group)
		switch {
		case b == nil:
		case named < s.limit && b.Group != overflowLabel: // a group can have that name, and a duplicate would fail the scrape
			membershipMetrics.collect(to, b, groupLabel(b.Group))
			named++
		default:
			rest.Members += b.Members
			rest.Epoch += b.Epoch
			s.overflow += len(membershipMetrics)
		}
	}
	membershipMetrics.collect(to, &rest, overflowLabel)
}

// collectKind names the backlogs that come first. The overflow series has the sums of the others, and their greatest age.
func (s *namedScrape) collectKind(to chan<- prometheus.Metric, kind *backlogMetrics, all []namedBacklog) {
	s.shareSeries(all)
	var rest group.Backlog
	for i, b := range all {
		if i < s.limit {
			kind.collect(to, b.Backlog, groupLabel(b.Group), b.topic)
			continue
		}
		rest.Records += b.Records
		rest.Waiting += b.Waiting
		rest.Locked += b.Locked
		rest.Dead += b.Dead
		rest.Age = max(rest.Age, b.Age)
		s.overflow += kind.series()
	}
	kind.collect(to, &rest, overflowLabel, overflowLabel)
}
