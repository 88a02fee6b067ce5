package group

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// backlogReports has the latest report of each coordinator of a node, unless that is empty.
type backlogReports struct {
	mu  sync.Mutex
	all map[*cores][]Backlog
}

func (r *backlogReports) set(c *cores, report *[]Backlog) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.all, c)
	if report != nil && len(*report) > 0 {
		r.all[c] = *report
	}
}

// Backlogs returns those of the groups that this node coordinates, in any order. It needs the leader's lease for that, so no two nodes
// return a group at the same time. It is safe for concurrent use, and waits for no actor.
func (s *Coordinators) Backlogs(now time.Time) (all []Backlog) {
	offsets, exists := s.Options.Image().Topic(msg.OffsetsTopic)
	if !exists {
		return nil
	}
	s.reports.mu.Lock()
	reports := maps.Clone(s.reports.all)
	s.reports.mu.Unlock()
	for _, report := range reports {
		partition := msg.GroupPartition(report[0].Group, len(offsets.Partitions))
		p, hosted := s.Options.Directory.Partition(msg.TopicPartition{Topic: offsets.ID, Partition: partition})
		if hosted && p.View().State().ServesAsLeader(s.Options.Node, now) {
			all = append(all, report...)
		}
	}
	return slices.DeleteFunc(all, func(b Backlog) bool { return now.Sub(b.Measured) >= backlogLife })
}

func (c *logCore) publishBacklogs() {
	if report := c.lags.backlogs.report; report != c.report {
		c.cores.reports.set(c.cores, report)
		c.report = report
	}
}

// readTimestamps asks the leaders of logs, and posts a timestampsRead to results when all have answered.
func (o Options) readTimestamps(q *msg.ReadTimestamps, results msg.Target) {
	q.Timestamps = slices.Repeat([]int64{msg.UnknownTimestamp}, len(q.Offsets))
	places := map[msg.NodeID][]int{}
	for i, at := range q.Offsets {
		if led, known := o.Directory.Leadership(at.ID); known && led.Leader != msg.NoNode {
			places[led.Leader] = append(places[led.Leader], i)
		}
	}
	var answers atomic.Int64
	answered := func() {
		if answers.Add(1) == int64(len(places))+1 {
			_ = results.Post(timestampsRead{q}) // a coordinator that has stopped measures nothing
		}
	}
	for _, node := range slices.Sorted(maps.Keys(places)) {
		part := &msg.ReadTimestamps{}
		for _, place := range places[node] {
			part.Offsets = append(part.Offsets, q.Offsets[place])
		}
		part.Done = func(err error) {
			if err == nil && len(part.Timestamps) == len(part.Offsets) {
				for i, place := range places[node] {
					q.Timestamps[place] = part.Timestamps[i]
				}
			}
			answered()
		}
		if err := o.At(node, msg.TimestampsName).Post(part); err != nil {
			part.Refuse(err)
		}
	}
	answered()
}
