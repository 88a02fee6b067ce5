package sim_test

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// history is all that the oracle knows of a day: what the partitions stored, what the operator did, and what the clients saw.
// Times count from the start of the day.
type history struct {
	plan dayPlan
	// logs has the partitions of the topic, also those from before it was created again.
	logs    []*partitionLog
	clients []*clientHistory
	// periods are the morning, each operation with the recovery from it, and the evening. They leave no gaps.
	periods      []*period
	disturbances []disturbance
	// excused are the times in which no consumer can ask for records, or the manual says that it waits.
	excused spans
	// coordinatorOffline are the times in which the consumers' coordinator, or the output of their transactions, had no majority.
	coordinatorOffline spans
	// output is the partition of outputTopic.
	output *partitionLog
	events []dayEvent
	// problems are those of the simulation, such as a failed checker of the broker.
	problems []string
	ended    time.Duration
	// lastMorningID is the last id from before all partitions of a real day had delivered.
	lastMorningID int
	// stall is a wait of a real day for its consumers that has expired, or nil.
	stall *report
	// isIncomplete is true if retention has deleted records before a real day has seen them, so that it can't be judged.
	isIncomplete bool
}

func newHistory(plan dayPlan) *history { return &history{plan: plan, output: newPartitionLog(0, 0)} }

// never is the time of what has not happened.
const never = time.Duration(math.MaxInt64 / 2)

type span struct{ from, to time.Duration }

func (s span) overlaps(o span) bool { return s.from <= o.to && o.from <= s.to }

// widened returns the span with a margin at both ends.
func (s span) widened(by time.Duration) span { return span{s.from - by, s.to + by} }

func instant(at time.Duration) span { return span{at, at} }

type spans []span

func (all spans) overlap(s span) bool { return slices.ContainsFunc(all, s.overlaps) }

// extend adds a span, as a part of the last one if they touch.
func (all *spans) extend(s span) {
	if n := len(*all); n > 0 && (*all)[n-1].overlaps(s) {
		(*all)[n-1] = span{min((*all)[n-1].from, s.from), max((*all)[n-1].to, s.to)}
		return
	}
	*all = append(*all, s)
}

// within returns the parts of the spans that are in s.
func (all spans) within(s span) (parts spans) {
	for _, o := range all {
		if o.overlaps(s) {
			parts = append(parts, span{max(o.from, s.from), min(o.to, s.to)})
		}
	}
	return parts
}

// outside returns how much of s is in none of the spans.
func (all spans) outside(s span) (left time.Duration) {
	at := s.from
	for _, o := range slices.SortedFunc(slices.Values(all), func(a, b span) int { return cmp.Compare(a.from, b.from) }) {
		if o.overlaps(s) {
			left += max(o.from-at, 0)
			at = max(at, o.to)
		}
	}
	return left + max(s.to-at, 0)
}

// period is a part of the day. Whatever goes wrong in it is put down to its operation.
type period struct {
	*operation
	span
}

// disturbance is a moment from which an operation may cost what its row says.
type disturbance struct {
	at time.Duration
	cost
	// node is set for a fault, which may cost only the clients of that node and these partitions, unless it hits their coordinator.
	node            int
	partitions      []int32
	hitsCoordinator bool
}

type dayEvent struct {
	at   time.Duration
	text string
}

// partitionLog is a partition, as its leaders showed it at each tick.
type partitionLog struct {
	number  int32
	records []*storedRecord
	// exists ends when the topic is deleted. isAdded is false for the partitions with which the day began.
	exists  span
	isAdded bool
	// offline are the times in which it had no majority. handovers are those around a change of its leader.
	offline, handovers spans
	// commits are the group's offsets, each from when it was first seen.
	commits []seenOffset

	// next is the offset to read at the next tick. stable and deleted are the numbers of records before the last stable offset and the
	// log start. open has the records of open transactions, by their producer.
	next            int64
	stable, deleted int
	open            map[int64][]*storedRecord
	epoch           int32
	// startSeenAt is when the log start of a real partition was last known.
	startSeenAt time.Duration
	// owedEnd is the offset up to which the clients of a real day were given time to catch up.
	owedEnd int64
}

func newPartitionLog(number int32, now time.Duration) *partitionLog {
	return &partitionLog{number: number, exists: span{now, never}, open: map[int64][]*storedRecord{}}
}

// lastRecord returns the last record that a consumer can get, or nil.
func (l *partitionLog) lastRecord() *storedRecord {
	for _, r := range slices.Backward(l.records) {
		if !r.isAborted && r.deletedAt == never {
			return r
		}
	}
	return nil
}

// received returns the records that have receipts, in the order of their first ones.
func (l *partitionLog) received() []*storedRecord {
	all := slices.DeleteFunc(slices.Clone(l.records), func(r *storedRecord) bool { return len(r.receipts) == 0 })
	slices.SortStableFunc(all, func(a, b *storedRecord) int { return cmp.Compare(a.receipts[0].from, b.receipts[0].from) })
	return all
}

type seenOffset struct {
	at     time.Duration
	offset int64
	// isBeyondEnd is true if the log was shorter then.
	isBeyondEnd bool
}

// committedAt returns the group's offset at a time, or 0.
func (l *partitionLog) committedAt(at time.Duration) (offset int64) {
	for _, c := range l.commits {
		if c.at <= at {
			offset = c.offset
		}
	}
	return offset
}

// storedRecord is a committed record. Its times are up to a tick late in the simulator, and early on real nodes.
type storedRecord struct {
	id     int
	offset int64
	key    string
	// isAborted is also true while its transaction is open.
	isAborted bool
	// readableAt is later than storedAt if an open transaction holds the day's clients back.
	storedAt, readableAt, deletedAt time.Duration
	// receipts are in the order of their beginnings.
	receipts []*receipt
}

// receipt is a record that a handler has finished.
type receipt struct {
	client    *clientHistory
	partition int32
	offset    int64
	id        int
	// attempt is the delivery count of a job, and otherwise 0.
	attempt int
	span
}

// clientHistory is what one client has reported.
type clientHistory struct {
	name, way string
	// runs ends when the client is told to stop, or is killed.
	runs     span
	receipts []*receipt
	// busy are the times in which a handler ran, and heldUp those in which a commit may have waited for another member's.
	busy, heldUp spans
	// joins are the moments at which it became a new member.
	joins []report
	// timers are the waits for its own timers, and failures the errors that looked final.
	timers, failures []report
	// failedPublishes are those that a library has given up.
	failedPublishes []report
	// notices say that records are left out, ends that a bounded read is complete, and falseCommits that a commit has not been stored.
	notices, ends, falseCommits []report
	acknowledged                []acknowledgement
	// nexts are the offsets at which responses have told it to continue.
	nexts []nextOffset
	// visits are its connections.
	visits []*nodeVisit
}

type nextOffset struct {
	at        time.Duration
	partition int32
	// from is the offset at which the response began.
	from, next int64
}

type nodeVisit struct {
	node int
	span
}

type report struct {
	span
	partition int32
	text      string
}

// anyPartition is the partition of what concerns all of them, or an unknown one.
const anyPartition = -1

type acknowledgement struct {
	id        int
	partition int32
	// span begins with the first attempt.
	span
}

func spansOf(reports []report) (all spans) {
	for _, r := range reports {
		all = append(all, r.span)
	}
	return all
}

// periodsIn returns the periods that overlap a span.
func (h *history) periodsIn(s span) []*period {
	return slices.DeleteFunc(slices.Clone(h.periods), func(p *period) bool { return !p.overlaps(s) })
}

// isPlanned reports whether nothing but planned operations happened in a span.
func (h *history) isPlanned(s span) bool {
	return !slices.ContainsFunc(h.periodsIn(s), func(p *period) bool { return !p.planned })
}

// hasReceipt reports whether a handler has begun a record of a partition since a time.
func (h *history) hasReceipt(partition int32, since time.Duration) bool {
	return slices.ContainsFunc(h.clients, func(c *clientHistory) bool {
		return slices.ContainsFunc(c.receipts, func(r *receipt) bool { return r.partition == partition && r.from > since })
	})
}

// hasPublished reports whether a record has been acknowledged since a time.
func (h *history) hasPublished(since time.Duration) bool {
	return slices.ContainsFunc(h.clients, func(c *clientHistory) bool {
		return len(c.acknowledged) > 0 && c.acknowledged[len(c.acknowledged)-1].to >= since
	})
}

// hasStoredSince also wants that record stored, which a plain publish need not be.
func (h *history) hasStoredSince(since time.Duration) bool {
	copies := h.copies()
	return slices.ContainsFunc(h.clients, func(c *clientHistory) bool {
		return slices.ContainsFunc(c.acknowledged, func(a acknowledgement) bool { return a.to >= since && copies[a.id] > 0 })
	})
}

// lacksCommits reports whether the consumers have a group that has never stored an offset of the first partition.
func (h *history) lacksCommits() bool {
	return h.plan.way.position.isCommitted() && len(h.logs[0].commits) == 0
}

// copies counts the stored records by their ids.
func (h *history) copies() map[int]int {
	counts := map[int]int{}
	for _, l := range h.logs {
		for _, r := range l.records {
			counts[r.id]++
		}
	}
	return counts
}

// consumers returns the clients other than the publisher.
func (h *history) consumers() []*clientHistory {
	return slices.DeleteFunc(slices.Clone(h.clients), func(c *clientHistory) bool { return c.way != h.plan.way.name })
}
