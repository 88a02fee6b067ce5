package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

// The coordinator watches what retention does to share groups, since one without workers has no owner that could.

const (
	// expiringShare is how much of its retention, by time or by size, an unfinished record has used when it counts as expiring.
	expiringShare = 0.75
	// The age of a log's records is looked up ageLookups times within its retention, and at least every ageInterval. That reads the log,
	// so one step of the lags has at most ageLookupsAtOnce.
	ageLookups, ageLookupsAtOnce = 20, 100
	ageInterval                  = 10 * time.Minute
)

// retention is what the rounds of lags have found.
type retention struct {
	// horizons has the logs in which share groups have a lag.
	horizons map[msg.TopicPartition]*horizon
	// lost counts the offsets that this core has found lost. expiring is the sum of the last round, and counted that of the current one.
	lost, expiring, counted int64
}

// horizon is before which offsets the records of a log are expiring.
type horizon struct {
	msg.Horizon
	// round is the last one that needed it. ByTime was read at looked, for the retention keeps.
	round, looked time.Time
	keeps         time.Duration
}

// horizonsRead is the answer of one node.
type horizonsRead struct{ question *msg.ReadHorizons }

// Bytes implements msg.Message.
func (horizonsRead) Bytes() int { return 0 }

func (s *shareState) lost() int64 { return s.Lost + s.presumedLost }

// presumeLost counts the offsets that a state without an active owner has lost for certain. The next owner finds the exact number.
func (c *core) presumeLost(g *group, k *shared, at namedPartition, s *shareState, logStart int64) {
	more := logStart - s.Start - s.Finished - s.presumedLost
	if more <= 0 || c.now.Sub(s.reported) < msg.ShareReportLife || c.now.Before(k.allReported) {
		return
	}
	if c.topicConfig(at.topic).StoredBatches {
		return // a copy is trimmed before the states of its source arrive
	}
	s.presumedLost += more
	c.retention.lost += more
	c.writeShareParts(g, k, at, s)
}

// expiringIn estimates a state's unfinished offsets before the horizon of its log. It assumes that the finished ones are the oldest.
func (r *retention) expiringIn(id msg.TopicPartition, s *shareState, logStart int64) int64 {
	h := r.horizons[id]
	if h == nil || max(h.ByTime, h.BySize) <= max(s.Start, logStart) {
		return 0
	}
	return max(max(h.ByTime, h.BySize)-max(s.Start, logStart)-s.Finished, 1)
}

func (c *core) describeRetention(group string, p *msg.DescribedShare, logStart int64) {
	g, k, err := c.shareGroup(group, false)
	if err != nil {
		return
	}
	at := namedPartition{p.Topic, p.Partition}
	if s := k.stateOf(at, p.TopicID); s != nil {
		c.presumeLost(g, k, at, s, logStart)
		p.Lost, p.Expiring = s.lost(), c.retention.expiringIn(msg.TopicPartition{Topic: p.TopicID, Partition: p.Partition}, s, logStart)
	}
}

// watchRetention is part of a step of the lags.
func (c *core) watchRetention(groups []*group, topics map[msg.TopicID]topicLogs) {
	var behind []msg.TopicPartition
	for _, g := range groups {
		k, is := kindAs[*shared](g)
		if !is || c.groups[g.id] != g {
			continue
		}
		c.adoptAddedPartitions(g, k)
		for _, at := range k.progress.partitions(nil) {
			s, id := k.states[at], msg.TopicPartition{Topic: k.progress[at.topic][at.partition].topic, Partition: at.partition}
			logs := topics[id.Topic]
			if int(at.partition) >= len(logs.starts) {
				continue
			}
			c.presumeLost(g, k, at, s, logs.starts[at.partition])
			if msg.Lag(s.Start+s.Finished, logs.starts[at.partition], logs.ends[at.partition]) > 0 {
				c.retention.counted += c.retention.expiringIn(id, s, logs.starts[at.partition])
				behind = append(behind, id)
			}
		}
	}
	c.askForHorizons(&c.retention, c.lags.began, behind)
}

// adoptAddedPartitions gives a state to the partitions that were added since a group began to read their topics. Otherwise their lag, and
// what retention deletes of it, would be unknown until a worker asks for them. A copy gets the states of its source.
func (c *core) adoptAddedPartitions(g *group, k *shared) {
	for _, name := range slices.Sorted(maps.Keys(k.progress)) {
		t, exists := c.image.Topic(name)
		if !exists || len(k.progress[name]) >= len(t.Partitions) || c.topicConfig(name).StoredBatches {
			continue
		}
		for at := (namedPartition{name, k.fewestPartitions(t)}); t.Has(at.partition); at.partition++ {
			if k.stateOf(at, t.ID) != nil {
				continue
			}
			s, err := c.newShareState(g, t)
			if err != nil {
				return // a worker's request gets this error too
			}
			c.storeShareState(g, k, at, t.ID, s)
		}
	}
}

func (c *core) askForHorizons(r *retention, round time.Time, logs []msg.TopicPartition) {
	q, lookups, limits := &msg.ReadHorizons{}, 0, map[msg.TopicID]msg.TopicConfig{}
	looked := func(id msg.TopicPartition) time.Time { return cmp.Or(r.horizons[id], &horizon{}).looked }
	slices.SortStableFunc(logs, func(a, b msg.TopicPartition) int { return looked(a).Compare(looked(b)) })
	for _, id := range logs {
		config, known := limits[id.Topic]
		if t, exists := c.image.TopicByID(id.Topic); exists && !known {
			config = c.topicConfig(t.Name)
			limits[id.Topic] = config
		}
		h := r.horizons[id]
		if !config.Delete || h != nil && h.round.Equal(round) {
			continue
		}
		if h == nil || h.keeps != config.RetentionTime {
			h = &horizon{keeps: config.RetentionTime}
			r.horizons[id] = h
		}
		h.round = round
		l := msg.LogLimits{ID: id, Time: -1, Bytes: -1}
		if h.keeps >= 0 && lookups < ageLookupsAtOnce && c.now.Sub(h.looked) >= min(h.keeps/ageLookups, ageInterval) {
			l.Time = max(c.now.UnixMilli()-int64(expiringShare*float64(h.keeps.Milliseconds())), 0)
			lookups++
		}
		if config.RetentionBytes >= 0 {
			l.Bytes = int64(expiringShare * float64(config.RetentionBytes))
		} else {
			h.BySize = 0
		}
		if l.Time >= 0 || l.Bytes >= 0 {
			q.Logs = append(q.Logs, l)
		}
	}
	if q.Logs != nil {
		c.out.Sends = append(c.out.Sends, q)
	}
}

func (c *core) topicConfig(name string) msg.TopicConfig {
	layers := c.settings.layers
	layers.Own = c.image.Overrides(msg.TopicResource, name)
	return configs.Topic(layers)
}

func (r *retention) receiveHorizons(q *msg.ReadHorizons, now time.Time) {
	for i, got := range q.Horizons[:min(len(q.Horizons), len(q.Logs))] {
		h := r.horizons[q.Logs[i].ID]
		if h != nil && got.ByTime >= 0 {
			h.ByTime, h.looked = got.ByTime, now
		}
		if h != nil && got.BySize >= 0 {
			h.BySize = got.BySize
		}
	}
}

func (r *retention) endRound(began time.Time) {
	r.expiring = r.counted
	maps.DeleteFunc(r.horizons, func(_ msg.TopicPartition, h *horizon) bool { return !h.round.Equal(began) })
}
