package group

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// rateInterval is the approximate time over which commit rates are measured.
const rateInterval = 30 * time.Second

// commitRate holds two commits of a partition, from which its commit rate is computed. The later one replaces the
// earlier one when it is rateInterval old. Times are in milliseconds.
type commitRate struct {
	offset, at           int64
	laterOffset, laterAt int64
}

// measureCommit records a commit. If the offset goes back, for example after a reset, the measurement restarts.
func (g *group) measureCommit(at namedPartition, v offset) {
	if g.commitRates == nil {
		g.commitRates = map[namedPartition]commitRate{}
	}
	p, known := g.commitRates[at]
	switch {
	case !known, v.offset < p.laterOffset:
		p = commitRate{v.offset, v.committed, v.offset, v.committed}
	case v.committed-p.laterAt >= rateInterval.Milliseconds():
		p = commitRate{p.laterOffset, p.laterAt, v.offset, v.committed}
	default:
		return
	}
	g.commitRates[at] = p
}

// rate is the recent number of committed records per second, or -1 if unknown.
func (p commitRate) rate(v offset) float64 {
	if v.committed <= p.at || p.at == 0 {
		return -1
	}
	return float64(v.offset-p.offset) / (float64(v.committed-p.at) / 1000)
}

// expected returns how many records the group has read since its commit v, if it has kept its pace. The time since then counts towards
// that pace, so a burst before a long pause explains no jump.
func (p commitRate) expected(v offset, now time.Time) int64 {
	span := now.UnixMilli() - p.at
	if span <= 0 || p.at == 0 {
		return 0
	}
	return int64(float64(v.offset-p.offset) * float64(now.UnixMilli()-v.committed) / float64(span))
}

// progress describes every partition that the group has committed or that is assigned to a member, sorted.
func (c *core) progress(g *group) []msg.GroupProgress {
	all := map[namedPartition]msg.GroupProgress{}
	positions := g.kind.positions(g)
	for _, at := range positions.partitions(nil) {
		v, _ := positions.get(at)
		all[at] = msg.GroupProgress{Topic: at.topic, Partition: at.partition, Committed: v.offset, At: time.UnixMilli(v.committed),
			Rate: g.commitRates[at].rate(v), Loss: v.lost().Loss}
	}
	for _, m := range g.kind.assignments(c) {
		for _, t := range m.topics {
			for _, n := range t.partitions {
				p, known := all[namedPartition{t.topic, n}]
				if !known {
					p = msg.GroupProgress{Topic: t.topic, Partition: n, Committed: -1, Rate: -1}
				}
				p.Member, p.ClientID, p.ClientHost, p.Heard = m.id, m.clientID, m.clientHost, m.lastSeen
				all[namedPartition{t.topic, n}] = p
			}
		}
	}
	order := slices.SortedFunc(maps.Keys(all), namedPartition.compare)
	list := make([]msg.GroupProgress, len(order))
	for i, at := range order {
		list[i] = all[at]
	}
	return list
}
