package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Backlog is what a group had yet to process of a topic, in a round of the lags.
type Backlog struct {
	Group    string
	Topic    msg.TopicID
	Measured time.Time
	// Records is the lag. Age is that of the oldest of these records, or UnknownAge.
	Records int64
	Age     time.Duration
	// Lost is what retention has recently deleted before the group had committed it. Share groups count that in Losses.
	Lost int64
	// Share is set for a share group. Waiting and Locked are parts of its Records, and Dead counts those that it has ever given up.
	Share                 bool
	Waiting, Locked, Dead int64
	// Members, with workers, and Epoch are those of the whole group. Each rebalance raises the epoch, a classic group's generation.
	Members, Epoch int64
	// Used is when the group last committed for the topic, or when this coordinator last saw it with members or workers.
	Used time.Time
}

// Abandoned reports whether the group had been unused for long when it was measured.
func (b *Backlog) Abandoned() bool { return b.Measured.Sub(b.Used) >= abandonedAfter }

// UnknownAge is less than every other Age.
const UnknownAge time.Duration = -1

const (
	// backlogLife is how long a Backlog counts while it can't be measured again, as when a partition has no leader.
	backlogLife = time.Minute
	// timestampLife is after how long a record is read again if its log has grown. It may have been aborted or compacted.
	timestampLife = 5 * time.Minute
	// unreadSample is how many partitions without an offset count for an Age. With all, small groups would cost as much as their topics.
	unreadSample = 16
)

// backlogs turns each round of the lags into a report. A record's timestamp is remembered while a group stands at it, so groups that
// don't move cost no reads.
type backlogs struct {
	enabled bool
	// measuring has the current round so far. waiting is a complete one, while asked has no answer.
	measuring, waiting []measuredBacklog
	asked              *msg.ReadTimestamps
	timestamps         map[msg.LogOffset]*timestamp
	// report is replaced, and never changed. It is nil before the first round.
	report *[]Backlog
}

// measuredBacklog is a Backlog without its Age. Measured is zero if the end of a log was not known.
type measuredBacklog struct {
	Backlog
	next []*timestamp
}

// timestamp is that of the record at which groups stand in a partition.
type timestamp struct {
	at     msg.LogOffset
	millis int64
	// end is that of the log in round, the last one that needed the record. endWhenRead is the same at read.
	end, endWhenRead int64
	round, read      time.Time
}

// timestampsRead is the answer of all leaders.
type timestampsRead struct{ question *msg.ReadTimestamps }

// Bytes implements msg.Message.
func (timestampsRead) Bytes() int { return 0 }

// measureBacklog adds a group's topic to the round. logs is empty if an end is not known.
func (c *core) measureBacklog(g *group, t *metadata.Topic, logs topicLogs) {
	all := &c.lags.backlogs
	if !all.enabled || c.groups[g.id] != g {
		return
	}
	b := measuredBacklog{Backlog: Backlog{Group: g.id, Topic: t.ID}}
	if logs.ends == nil {
		all.measuring = append(all.measuring, b)
		return
	}
	positions := g.kind.positions(g)[t.Name]
	b.Measured, b.Records = c.now, logs.lag(positions)
	b.Members, b.Epoch = int64(g.kind.size()), int64(g.kind.currentEpoch())
	if !g.kind.empty() {
		g.lastSeenInUse = c.now
	}
	b.Used = g.lastSeenInUse
	standsAt := func(n int32, offset int64) {
		at := msg.LogOffset{ID: msg.TopicPartition{Topic: t.ID, Partition: n}, Offset: max(offset, logs.starts[n])}
		b.next = append(b.next, all.timestampAt(at, logs.ends[n], c.lags.began))
	}
	k, isShare := kindAs[*shared](g)
	if isShare {
		b.Share, b.Waiting, b.Members = true, b.Records, b.Members+int64(k.workerCount())
	}
	for _, n := range slices.Sorted(maps.Keys(positions)) {
		if n < 0 || int(n) >= len(logs.ends) {
			continue
		}
		b.Lost += positions[n].lost().recentAt(c.now)
		b.Used = clock.Later(b.Used, time.UnixMilli(positions[n].committed))
		first := positions[n].offset
		lag := msg.Lag(first, logs.starts[n], logs.ends[n])
		if isShare {
			s := k.states[namedPartition{t.Name, n}]
			first = s.Start
			b.countJobs(s, lag, c.now)
		}
		if lag > 0 {
			standsAt(n, first)
		}
	}
	for i, left := 0, unreadSample; i < len(logs.filled) && left > 0; i++ {
		if _, read := positions[logs.filled[i]]; !read {
			standsAt(logs.filled[i], 0)
			left--
		}
	}
	all.measuring = append(all.measuring, b)
}

// countJobs adds a partition of a share group, whose whole lag has counted as waiting so far.
func (b *Backlog) countJobs(s *shareState, lag int64, now time.Time) {
	b.Dead += s.DeadLettered + s.Dropped
	if a := &s.activity; now.Sub(s.reported) < msg.ShareReportLife {
		b.Locked += min(int64(a.Locked), lag)
		b.Waiting -= min(int64(a.Locked+a.Retrying+a.Blocked+a.Dying), lag)
	}
}

func (b *backlogs) timestampAt(at msg.LogOffset, end int64, round time.Time) *timestamp {
	t := b.timestamps[at]
	if t == nil || t.millis == msg.NoTimestamp && t.endWhenRead != end {
		t = &timestamp{at: at, millis: msg.UnknownTimestamp}
		b.timestamps[at] = t
	}
	t.end, t.round = end, round
	return t
}

// endBacklogs asks for the timestamps that a complete round lacks, or reports it.
func (c *core) endBacklogs() {
	b := &c.lags.backlogs
	if !b.enabled {
		return
	}
	if b.asked != nil { // a silent leader must not hold back the other figures
		b.makeReport(c.now)
	}
	b.waiting, b.measuring = b.measuring, nil
	maps.DeleteFunc(b.timestamps, func(_ msg.LogOffset, t *timestamp) bool { return !t.round.Equal(c.lags.began) })
	due := b.dueTimestamps(c.now)
	if len(due) == 0 {
		b.makeReport(c.now)
		return
	}
	b.asked = &msg.ReadTimestamps{Offsets: due}
	c.out.Sends = append(c.out.Sends, b.asked)
}

// dueTimestamps returns the records to read. Leaders may not get to all, so the unknown ones with the largest lags come first.
func (b *backlogs) dueTimestamps(now time.Time) (offsets []msg.LogOffset) {
	var due []*timestamp
	listed := map[*timestamp]bool{}
	for _, m := range b.waiting {
		for _, t := range m.next {
			if t.endWhenRead != t.end && now.Sub(t.read) >= timestampLife && !listed[t] {
				due, listed[t] = append(due, t), true
			}
		}
	}
	slices.SortFunc(due, func(x, y *timestamp) int {
		return cmp.Or(x.read.Compare(y.read), cmp.Compare(y.end-y.at.Offset, x.end-x.at.Offset))
	})
	for _, t := range due[:min(len(due), lagStep)] {
		offsets = append(offsets, t.at)
	}
	return offsets
}

func (b *backlogs) receive(q *msg.ReadTimestamps, now time.Time) {
	if q != b.asked {
		return // it was given up
	}
	for i, millis := range q.Timestamps {
		if t := b.timestamps[q.Offsets[i]]; millis != msg.UnknownTimestamp {
			t.millis, t.endWhenRead, t.read = millis, t.end, now
		}
	}
	b.makeReport(now)
}

// makeReport reports the waiting round. What that could not measure is taken from the previous report.
func (b *backlogs) makeReport(now time.Time) {
	report, unmeasured := make([]Backlog, 0, len(b.waiting)), map[Backlog]bool{}
	for _, m := range b.waiting {
		if m.Measured.IsZero() {
			unmeasured[m.Backlog] = true
			continue
		}
		m.Age = m.age()
		report = append(report, m.Backlog)
	}
	if b.report != nil && len(unmeasured) > 0 {
		for _, old := range *b.report {
			if unmeasured[Backlog{Group: old.Group, Topic: old.Topic}] && now.Sub(old.Measured) < backlogLife {
				report = append(report, old)
			}
		}
	}
	b.report, b.waiting, b.asked = &report, nil, nil
}

// age returns the greatest known age of the next records. It is never 0 while one is unknown.
func (m *measuredBacklog) age() time.Duration {
	age, complete := time.Duration(0), true
	for _, t := range m.next {
		complete = complete && t.millis != msg.UnknownTimestamp
		if t.millis >= 0 {
			age = max(age, m.Measured.Sub(time.UnixMilli(t.millis)))
		}
	}
	if age == 0 && !complete {
		return UnknownAge
	}
	return age
}
