package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// lagStep is about how many partitions of groups one step of the coordinator looks at, which takes it a few milliseconds.
const lagStep = 5000

// lags measures the lags of all groups, in rounds that begin every lagInterval. A round takes as many steps as the number of
// partitions needs: each asks for the ends of some logs, and the answer leads to the next one.
type lags struct {
	// enabled is set if the ends of logs can be asked for.
	enabled bool
	// groups are all groups, in the order of their creation. Deleted ones are removed when a round begins.
	groups []*group
	// Those from next to end are being measured.
	next, end int
	asked     *msg.ReadLogs // the question about them, nil if there is none
	// began is when the round began, and due when something is to be done: the next round, or giving up a question.
	began, due time.Time
}

// logsRead is the answer to a question about the ends of logs.
type logsRead struct{ question *msg.ReadLogs }

// Bytes implements msg.Message.
func (logsRead) Bytes() int { return 0 }

// firstLag is the delay until a coordinator without groups measures its first one.
const firstLag = time.Second

// follow begins to measure a new group.
func (l *lags) follow(g *group, now time.Time) {
	if !l.enabled {
		return
	}
	if len(l.groups) == 0 {
		l.due = now.Add(firstLag)
	}
	l.groups = append(l.groups, g)
}

// deadline returns when tickLags has something to do, zero for never.
func (l *lags) deadline() time.Time {
	if len(l.groups) == 0 {
		return time.Time{}
	}
	return l.due
}

// tickLags begins a round if it is due. That gives up the previous one if an answer is missing.
func (c *core) tickLags() {
	l := &c.lags
	if len(l.groups) == 0 || c.now.Before(l.due) {
		return
	}
	l.groups = slices.DeleteFunc(l.groups, func(g *group) bool { return c.groups[g.id] != g })
	l.next, l.end, l.began = 0, 0, c.now
	c.measureLags()
}

// measureLags asks for the ends of the logs that the next groups read.
func (c *core) measureLags() {
	l, seen, logs := &c.lags, 0, map[msg.TopicPartition]bool{}
	for l.asked, l.next = nil, l.end; l.end < len(l.groups) && seen < lagStep; l.end++ {
		c.eachRead(l.groups[l.end], func(at msg.TopicPartition, _ int64) {
			seen++
			logs[at] = true
		})
		seen++
	}
	if l.next == l.end { // the round is complete
		l.due = latest(l.began.Add(lagInterval), c.now.Add(lagInterval/2))
		return
	}
	l.due = c.now.Add(2 * lagInterval)
	l.asked = &msg.ReadLogs{Logs: byTopic(slices.SortedFunc(maps.Keys(logs), msg.TopicPartition.Compare))}
	c.out.Sends = append(c.out.Sends, l.asked)
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// byTopic arranges sorted partitions by their topics.
func byTopic(sorted []msg.TopicPartition) []msg.TopicPartitions {
	var all []msg.TopicPartitions
	for _, p := range sorted {
		if last := len(all) - 1; last < 0 || all[last].Topic != p.Topic {
			all = append(all, msg.TopicPartitions{Topic: p.Topic})
		}
		t := &all[len(all)-1]
		t.Partitions = append(t.Partitions, p.Partition)
	}
	return all
}

// receiveLogs adds the lags of the groups that were asked about to their histories. A group is left out if an end is not known.
func (c *core) receiveLogs(q *msg.ReadLogs) {
	l := &c.lags
	if q != l.asked {
		return // it was given up
	}
	type span struct{ start, end int64 }
	logs, i := map[msg.TopicPartition]span{}, 0
	for _, t := range q.Logs {
		for _, p := range t.Partitions {
			if i < min(len(q.Starts), len(q.Ends)) && q.Ends[i] >= 0 {
				logs[msg.TopicPartition{Topic: t.Topic, Partition: p}] = span{q.Starts[i], q.Ends[i]}
			}
			i++
		}
	}
	for _, g := range l.groups[l.next:l.end] {
		lag, known := int64(0), true
		c.eachRead(g, func(at msg.TopicPartition, committed int64) {
			log, found := logs[at]
			known = known && found
			lag += msg.Lag(committed, log.start, log.end)
		})
		if known {
			g.lags.add(c.now, lag)
		}
	}
	c.measureLags()
}

// eachRead calls f, in any order, for the partitions that a group has committed or that are assigned to a member, as far as they
// exist. committed is -1 for those without an offset.
func (c *core) eachRead(g *group, f func(at msg.TopicPartition, committed int64)) {
	for name, partitions := range g.offsets {
		if topic, exists := c.image.Topic(name); exists {
			for n, v := range partitions {
				f(msg.TopicPartition{Topic: topic.ID, Partition: n}, v.offset)
			}
		}
	}
	for _, m := range g.kind.assignments(c) {
		for _, t := range m.topics {
			topic, exists := c.image.Topic(t.topic)
			for _, n := range t.partitions {
				if _, committed := g.offsets[t.topic][n]; exists && !committed {
					f(msg.TopicPartition{Topic: topic.ID, Partition: n}, -1)
				}
			}
		}
	}
}

// topicsRead returns the topics that a group has committed offsets for or whose partitions are assigned, sorted.
func (c *core) topicsRead(g *group) []string {
	all := slices.Collect(maps.Keys(g.offsets))
	for _, m := range g.kind.assignments(c) {
		for _, t := range m.topics {
			all = append(all, t.topic)
		}
	}
	slices.SortFunc(all, cmp.Compare[string])
	return slices.Compact(all)
}
