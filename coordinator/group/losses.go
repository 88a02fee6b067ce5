package group

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// A group that commits offsets loses records when the start of a log passes its offset. Such a gap is found in one of two ways:
//
//   - The group stands still, and a round of the lags sees its offset before the log start, as it does for share groups.
//   - The group skips the gap before a round has seen it. So after a commit that jumps, the coordinator asks for the log start at once.
//     If that is past the old offset already, the group has not read those records. If it moves only later, the group has.
//
// Then all nodes are asked whether DeleteRecords made the gap, and the result is stored with the offset. A node that does not respond
// counts as having deleted nothing, since a false alert is better than a hidden loss. The exception is a log that begins exactly at the
// new commit, which is how an application leaves it that deletes what it has read.
//
// If retention is shorter than a group's commit interval, it deletes records that the group has read. So the nodes are also asked what
// consumers have fetched. A gap is no loss if one has come past it, and none has requested an offset in it too late. Fetches don't name
// their group, so this excuses only a group that has advanced within slowestCommits, is not reset, and whose members have not all left.

const (
	// abandonedAfter is how long a group must have had no members and no commits for a topic until its gaps are not recorded any more.
	// They are when it returns.
	abandonedAfter = 24 * time.Hour
	// recentLossSpan is how long after the last loss to retention Backlog.Lost reports it.
	recentLossSpan = time.Hour
	// slowestCommits is the longest commit interval of a group that counts as reading.
	slowestCommits = 15 * time.Minute
	// jumpPause is the least time between two questions about jumps.
	jumpPause = 200 * time.Millisecond
)

// loss is what a group has lost of a partition. It is replaced, and never changed.
type loss struct {
	msg.Loss
	// recent is the part that retention has deleted without a pause of recentLossSpan, for the last time at the millisecond at.
	recent, at int64
}

// lost returns the loss of an offset, which is zero for most.
func (v offset) lost() loss {
	if v.loss == nil {
		return loss{}
	}
	return *v.loss
}

func (v offset) firstUncounted() int64 { return max(v.offset, v.lost().To) }

// isScheduler reports whether a group holds the cursors of a scheduler, which deletes the records that it has delivered.
func isScheduler(g *group) bool { return strings.HasPrefix(g.id, msg.DelayGroupPrefix) }

func (l loss) recentAt(now time.Time) int64 {
	if now.Sub(time.UnixMilli(l.at)) >= recentLossSpan {
		return 0
	}
	return l.recent
}

// groupPartition is a partition that a group reads.
type groupPartition struct {
	group string
	namedPartition
}

// gap is a range of offsets that a group may have lost. It is empty if the group only is to be marked as having lost nothing before to.
type gap struct {
	groupPartition
	log      msg.TopicPartition
	from, to int64
	// passed is set if the group has committed to already, and purged if the log begins exactly at that commit.
	passed, purged bool
	// reading is set if the group may have fetched beyond from.
	reading bool
}

// wasFetched reports whether the group seems to have got the gap's records before they were deleted.
func (g gap) wasFetched(f msg.Fetches) bool {
	return g.reading && f.Highest >= g.to && f.MissedTo <= g.from
}

// isReading reports whether a group that has last committed v may be advancing. Some clients repeat their commit while they stand still.
func (c *core) isReading(g *group, at namedPartition, v offset) bool {
	return g.commitRates[at].rate(v) != 0 && c.mayHaveFetched(g, v)
}

// mayHaveFetched reports whether a group may have records in hand that come after its last commit v. One that has never had members may.
func (c *core) mayHaveFetched(g *group, v offset) bool {
	hasStopped := g.kind.empty() && g.kind.protocolTypeName() != ""
	return !hasStopped && c.now.Sub(time.UnixMilli(v.committed)) < slowestCommits
}

// isReset reports whether a tool has replaced a consumer's commit. Without members, both send the same request, but only a consumer knows
// the leader epoch of a record. Some consumers never commit one, so its absence alone tells nothing.
func (g *group) isReset(old, next offset) bool {
	return g.kind.empty() && old.epoch >= 0 && next.epoch < 0
}

// gaps are those that are being examined. Every question is answered, at the latest by a timeout.
type gaps struct {
	// jumps are the commits to ask about, not before nextQuestion.
	jumps        map[groupPartition]gap
	nextQuestion time.Time
	awaitStarts  map[*msg.ReadLogs][]gap
	awaitCauses  map[*msg.ReadDeletions][]gap
}

// deletionsRead is the answer of all nodes. It is partial if one has not responded.
type deletionsRead struct {
	question *msg.ReadDeletions
	fetches  []msg.Fetches
	partial  bool
}

// Bytes implements msg.Message.
func (deletionsRead) Bytes() int { return 0 }

// unplaced is gap.from for a first commit, and for one that goes back. What was deleted before it was not the group's to read.
const unplaced = math.MaxInt64

// noteJump is called before v becomes a group's committed offset. Commits at the group's usual pace cost no question, unless it
// has lost records lately: the pace of a group that retention keeps overtaking includes its skips.
func (c *core) noteJump(g *group, at namedPartition, v offset) {
	old, some := g.offsets.get(at)
	key, from := groupPartition{g.id, at}, old.firstUncounted()
	switch {
	case !c.lags.enabled, isScheduler(g):
		return
	case !some || old.offset < 0 || v.offset < old.offset:
		from = unplaced
	case v.offset-from <= 1, v.offset-from <= 2*g.commitRates[at].expected(old, c.now) && old.lost().recentAt(c.now) == 0:
		return
	}
	if earlier, waits := c.gaps.jumps[key]; waits && from != unplaced {
		from = earlier.from
	}
	c.gaps.jumps[key] = gap{groupPartition: key, log: msg.TopicPartition{Topic: v.topic, Partition: at.partition}, from: from, to: v.offset,
		passed: true, reading: c.mayHaveFetched(g, old) && !g.isReset(old, v)}
}

// notePendingJumps is noteJump for the offsets of a transaction that is about to commit.
func (c *core) notePendingJumps(producer int64) {
	for id := range c.producerOf(producer).groups {
		g := c.groups[id]
		for topic, partitions := range g.pending[producer] {
			for n, v := range partitions {
				c.noteJump(g, namedPartition{topic, n}, v)
			}
		}
	}
}

// deadline returns when askAboutJumps has something to do, zero for never.
func (s *gaps) deadline(now time.Time) time.Time {
	if len(s.jumps) == 0 {
		return time.Time{}
	}
	return clock.Later(s.nextQuestion, now)
}

func (c *core) askAboutJumps() {
	s := &c.gaps
	if len(s.jumps) == 0 || c.now.Before(s.nextQuestion) {
		return
	}
	q := &msg.ReadLogs{}
	all := slices.SortedFunc(maps.Values(s.jumps), func(a, b gap) int {
		return cmp.Or(a.log.Compare(b.log), cmp.Compare(a.group, b.group))
	})
	for _, j := range all {
		q.Logs = appendLog(q.Logs, j.log.Topic, j.log.Partition)
	}
	s.awaitStarts[q], s.jumps, s.nextQuestion = all, map[groupPartition]gap{}, c.now.Add(jumpPause)
	c.out.Sends = append(c.out.Sends, q)
}

func (c *core) receiveJumpLogs(q *msg.ReadLogs) {
	var found []gap
	for i, j := range c.gaps.awaitStarts[q] {
		switch start := q.Starts[i]; {
		case j.from == unplaced && j.to < start:
			j.from, j.to = start, start
			c.recordGap(j, 0)
		case j.from < start:
			j.to, j.purged = min(j.to, start), j.to == start
			found = append(found, j)
		}
	}
	delete(c.gaps.awaitStarts, q)
	c.examineGaps(found)
}

// standingGaps returns where a group stands before the starts of a topic's logs.
func (c *core) standingGaps(g *group, t *metadata.Topic, starts []int64) (found []gap) {
	lastCommit := int64(0)
	for n, v := range g.offsets[t.Name] {
		lastCommit = max(lastCommit, v.committed)
		if n < 0 || int(n) >= len(starts) || v.offset < 0 || v.firstUncounted() >= starts[n] {
			continue
		}
		at := namedPartition{t.Name, n}
		if g.commitRates[at].rate(v) != 0 && c.now.Sub(time.UnixMilli(v.committed)) < lagInterval {
			continue // it may be working through what it has fetched, and its jump tells what it has lost
		}
		log := msg.TopicPartition{Topic: t.ID, Partition: n}
		found = append(found, gap{groupPartition: groupPartition{g.id, at}, log: log, from: v.firstUncounted(), to: starts[n],
			reading: c.isReading(g, at, v)})
	}
	if len(found) == 0 || isScheduler(g) || c.hasAbandoned(g, t.Name, time.UnixMilli(lastCommit)) {
		return nil
	}
	slices.SortFunc(found, func(a, b gap) int { return cmp.Compare(a.partition, b.partition) })
	return found
}

// markRecordlessEnds stores that a group has nothing to lose in the markers and aborted records at the ends of a topic's logs. The next
// coordinator may find them deleted. A single offset counts as a marker anyway.
func (c *core) markRecordlessEnds(g *group, t *metadata.Topic) {
	var ends []gap
	for n, v := range g.offsets[t.Name] {
		log := msg.TopicPartition{Topic: t.ID, Partition: n}
		next := c.lags.backlogs.timestamps[msg.LogOffset{ID: log, Offset: v.offset}]
		if next != nil && next.millis == msg.NoTimestamp && next.endWhenRead-v.firstUncounted() > 1 && !isScheduler(g) {
			at := groupPartition{g.id, namedPartition{t.Name, n}}
			ends = append(ends, gap{groupPartition: at, log: log, from: next.endWhenRead, to: next.endWhenRead})
		}
	}
	slices.SortFunc(ends, func(a, b gap) int { return cmp.Compare(a.partition, b.partition) })
	for _, end := range ends {
		c.recordGap(end, 0)
	}
}

// lossAfter returns the loss that a commit of the offset next takes over from v. A group that goes back can lose those records anew.
func (v offset) lossAfter(next int64) *loss {
	if v.loss == nil || next >= min(v.offset, v.loss.To) {
		return v.loss
	}
	l := *v.loss
	l.To = max(next, 0)
	return &l
}

func (c *core) hasAbandoned(g *group, topic string, lastCommit time.Time) bool {
	since, unread := g.kind.expiryBase(c, topic, lastCommit)
	if k, isClassic := g.kind.(*classic); isClassic && k.state != empty && k.state != stable {
		since, unread = lastCommit, !k.topics[topic] // a rebalance suspends expiry, but does not show that the group has returned
	}
	return unread && c.now.Sub(since) >= abandonedAfter
}

// examineGaps takes the offsets without records out of gaps, and asks for the causes of the rest. Clients don't commit past the markers
// and aborted records at the end of a log. The lag in seconds has found out about those while they existed.
func (c *core) examineGaps(found []gap) {
	q, open := &msg.ReadDeletions{}, []gap(nil)
	for _, one := range found {
		next := cmp.Or(c.lags.backlogs.timestamps[msg.LogOffset{ID: one.log, Offset: one.from}], &timestamp{millis: msg.UnknownTimestamp})
		if one.to-one.from == 1 && (next.millis < 0 || next.endWhenRead != one.to) {
			continue // a single offset is a marker, unless it is known to be a record
		}
		if next.millis == msg.NoTimestamp {
			one.from = min(next.endWhenRead, one.to)
		}
		q.Logs, open = append(q.Logs, one.log), append(open, one)
	}
	if open != nil {
		c.gaps.awaitCauses[q], c.out.Sends = open, append(c.out.Sends, q)
	}
}

func (c *core) receiveDeletions(read deletionsRead) {
	q := read.question
	for i, one := range c.gaps.awaitCauses[q] {
		if one.purged && read.partial {
			continue
		}
		if one.wasFetched(read.fetches[i]) && !(one.passed && read.partial) { // a gap that the group has not passed is examined again
			continue
		}
		if one.passed { // applications such as Kafka Streams delete what they have committed, and may be faster than the question
			one.from = max(one.from, q.Before[i])
		}
		if !one.passed || one.from < one.to {
			c.recordGap(one, q.Before[i])
		}
	}
	delete(c.gaps.awaitCauses, q)
}

// recordGap adds a gap to a group's loss. DeleteRecords has removed the offsets before deletedTo.
func (c *core) recordGap(one gap, deletedTo int64) {
	g, exists := c.find(one.group)
	if !exists {
		return
	}
	v, some := g.offsets.get(one.namedPartition)
	l := v.lost()
	if !some || one.to <= l.To || v.topic != one.log.Topic && v.topic != (msg.TopicID{}) {
		return
	}
	from := max(one.from, l.To)
	if c.topicConfig(one.topic).StoredBatches { // a copy is trimmed before the offsets of its source arrive
		from = one.to
	}
	l.Offsets, l.To = l.Offsets+one.to-from, one.to
	if expired := one.to - max(from, deletedTo); expired > 0 {
		l.recent, l.at = l.recentAt(c.now)+expired, c.now.UnixMilli()
	}
	for _, s := range c.stored(g, one.namedPartition) {
		s.loss = &l
		if s.producer == nil {
			g.offsets.set(s.at, s.offset)
		} else {
			g.pending[s.producer.id].set(s.at, s.offset)
		}
	}
	c.rewriteOffsets(g, []namedPartition{one.namedPartition})
}
