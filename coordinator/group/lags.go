package group

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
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
	backlogs   backlogs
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
	c.retention.counted, l.backlogs.measuring = 0, nil
	c.measureLags()
}

// measureLags asks for the ends of all logs of the topics that the next groups read.
func (c *core) measureLags() {
	l, seen, logs, topics := &c.lags, 0, 0, map[msg.TopicID]int{}
	for l.asked, l.next = nil, l.end; l.end < len(l.groups) && seen < lagStep; l.end++ {
		g := l.groups[l.end]
		read, assigned := c.existingTopicsRead(g)
		if logs >= lagStep && slices.ContainsFunc(read, func(t *metadata.Topic) bool { return topics[t.ID] == 0 }) {
			break // until then, groups share the logs of a large topic
		}
		for _, t := range read {
			logs += len(t.Partitions) - topics[t.ID]
			topics[t.ID] = len(t.Partitions)
			seen += 1 + len(g.kind.positions(g)[t.Name])
		}
		seen += 1 + g.kind.size() + assigned
	}
	if l.next == l.end { // the round is complete
		c.retention.endRound(l.began)
		c.endBacklogs()
		l.due = clock.Later(l.began.Add(lagInterval), c.now.Add(lagInterval/2))
		return
	}
	l.due = c.now.Add(2 * lagInterval)
	l.asked = &msg.ReadLogs{Logs: allLogs(topics)}
	c.out.Sends = append(c.out.Sends, l.asked)
}

// allLogs lists all partitions of topics, given their numbers, in a fixed order.
func allLogs(topics map[msg.TopicID]int) (all []msg.TopicPartitions) {
	for _, id := range slices.SortedFunc(maps.Keys(topics), func(a, b msg.TopicID) int { return bytes.Compare(a[:], b[:]) }) {
		t := msg.TopicPartitions{Topic: id}
		for n := range int32(topics[id]) {
			t.Partitions = append(t.Partitions, n)
		}
		all = append(all, t)
	}
	return all
}

// topicLogs are the starts and ends of the logs of a topic, by partition. records is what they hold in all, and filled has the
// partitions that hold any.
type topicLogs struct {
	starts, ends []int64
	records      int64
	filled       []int32
}

// lag returns that of a group with these offsets. A partition without one counts from the start of its log.
func (t topicLogs) lag(committed map[int32]offset) int64 {
	lag := t.records
	for n, v := range committed {
		if n >= 0 && int(n) < len(t.ends) {
			lag -= t.ends[n] - t.starts[n] - msg.Lag(v.offset, t.starts[n], t.ends[n])
		}
	}
	return lag
}

// receiveLogs adds the lags of the groups that were asked about to their histories. A group is left out if an end is not known.
func (c *core) receiveLogs(q *msg.ReadLogs) {
	l := &c.lags
	if q != l.asked {
		return // it was given up
	}
	topics, from := map[msg.TopicID]topicLogs{}, 0
	for _, t := range q.Logs {
		to := from + len(t.Partitions)
		if to <= min(len(q.Starts), len(q.Ends)) && !slices.Contains(q.Ends[from:to], -1) {
			logs := topicLogs{starts: q.Starts[from:to], ends: q.Ends[from:to]}
			for n, end := range logs.ends {
				logs.records += end - logs.starts[n]
				if end > logs.starts[n] {
					logs.filled = append(logs.filled, int32(n))
				}
			}
			topics[t.Topic] = logs
		}
		from = to
	}
	var overtaken []gap
	for _, g := range l.groups[l.next:l.end] {
		lag, known := int64(0), true
		read, _ := c.existingTopicsRead(g)
		for _, t := range read {
			logs, found := topics[t.ID]
			known = known && found
			lag += logs.lag(g.kind.positions(g)[t.Name])
			c.markRecordlessEnds(g, t)
			c.measureBacklog(g, t, logs)
			overtaken = append(overtaken, c.standingGaps(g, t, logs.starts)...)
		}
		if known {
			g.lags.add(c.now, lag)
		}
	}
	c.examineGaps(overtaken)
	c.watchRetention(l.groups[l.next:l.end], topics)
	c.measureLags()
}

// existingTopicsRead returns those of topicsRead that exist, or the topic of a queue without a position.
func (c *core) existingTopicsRead(g *group) (all []*metadata.Topic, assigned int) {
	names, assigned := c.topicsRead(g)
	if len(names) == 0 && c.unstartedTopic(g.id) != nil {
		names = []string{g.id}
	}
	for _, name := range names {
		if t, exists := c.image.Topic(name); exists {
			all = append(all, t)
		}
	}
	return all, assigned
}

// topicsRead returns the topics that a group has committed offsets for or whose partitions are assigned, sorted. The number of the
// assigned partitions is a measure of what that has cost.
func (c *core) topicsRead(g *group) (all []string, assigned int) {
	all = slices.Collect(maps.Keys(g.kind.positions(g)))
	for _, m := range g.kind.assignments(c) {
		for _, t := range m.topics {
			all, assigned = append(all, t.topic), assigned+len(t.partitions)
		}
	}
	slices.SortFunc(all, cmp.Compare[string])
	return slices.Compact(all), assigned
}
