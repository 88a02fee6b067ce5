package sim_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// dayRules are what every client gets. Rule 0 is what any simulation checks.
var dayRules = []string{
	0: "the broker keeps its own promises",
	1: "no silent skip",
	2: "order, and no more repeats than the operation may cost",
	3: "a commit is true",
	4: "one owner",
	5: "no partition waits for another, or for longer than the operation may cost",
	6: "a passing error does not look final, and a late response spoils no later one",
	7: "a clean stop, like any planned operation, finishes what it began",
	8: "a bounded read reaches its end, or says that it did not",
	9: "what is acknowledged is stored, and a retry with the same id once",
}

// symptom is one way to break a rule. The finer they are, the less an exception hides.
type symptom struct {
	rule int
	text string
}

var (
	breaksSimulation = symptom{0, "ends the simulation"}

	skips           = symptom{1, "skips records"}
	skipsFirst      = symptom{1, "skips the first records of an unused partition"}
	skipsAdded      = symptom{1, "skips the first records of a new partition"}
	skipsDeleted    = symptom{1, "is not told of deleted records"}
	skipsUnread     = symptom{1, "is not told of records that were deleted before its first"}
	skipsWhileAway  = symptom{1, "skips records while it reconnects"}
	skipsInHandover = symptom{1, "skips records while their partition changes its leader"}
	claimsTooMuch   = symptom{1, "is told to continue behind records that it has not got"}
	getsWrong       = symptom{1, "gets a record that it may not read"}

	reorders          = symptom{2, "gets records out of order"}
	repeatsHandled    = symptom{2, "gets records again"}
	repeatsInHandover = symptom{2, "gets records again after their partition has changed its leader"}
	repeatsCommitted  = symptom{2, "gets committed records again"}

	commitsUnreceived = symptom{3, "commits records that it has not received"}
	commitsBeyondEnd  = symptom{3, "commits an offset that the log does not have"}
	losesOutput       = symptom{3, "commits a record without its output"}
	repeatsOutput     = symptom{3, "has two outputs for a record"}
	commitsNothing    = symptom{3, "has a commit succeed that is not stored"}
	sharesOwner       = symptom{4, "has two members work on a partition"}

	starves      = symptom{5, "gives a partition too small a share"}
	starvesQuiet = symptom{5, "lets a quiet partition wait for a backlog"}
	isSilent     = symptom{5, "is silent for too long"}
	stalls       = symptom{5, "never gets the last records"}
	stallsAdded  = symptom{5, "never reads a new partition"}

	givesUp         = symptom{6, "gets an error that looks final"}
	stopsPublishing = symptom{6, "never publishes again"}
	repeatsForEver  = symptom{6, "gets records again and again"}

	waitsForTimer = symptom{7, "waits for a long timer of its own"}
	losesAttempt  = symptom{7, "loses an attempt of a job"}

	endsEarly = symptom{8, "ends a bounded read early"}

	losesConfirmed  = symptom{9, "loses a confirmed record"}
	losesInHandover = symptom{9, "loses a confirmed record while its partition changes its leader"}
	losesForLong    = symptom{9, "loses records for longer than a moment"}
	storesTwice     = symptom{9, "stores a record twice"}
)

// finding is a broken rule.
type finding struct {
	symptom
	way       string
	partition int32
	span
	detail string
	// during are the operations whose periods overlap the span, and after those that began before its end.
	during, after []string
}

func (f finding) String() string {
	where := ""
	if f.partition != anyPartition {
		where = fmt.Sprint(" in partition ", f.partition)
	}
	return fmt.Sprintf("rule %d: %s %s%s, during %s: %s", f.rule, f.way, f.text, where, strings.Join(f.during, " and "), f.detail)
}

// oracle judges a history.
type oracle struct {
	*history
	findings []finding
}

// judge returns the findings of a day in the order of time. Of those that differ only in their partitions and times, it keeps the first.
func judge(h *history) []finding {
	o := &oracle{history: h}
	for _, problem := range h.problems {
		o.find(breaksSimulation, anyPartition, span{0, never}, "%s", problem)
	}
	if len(h.problems) > 0 {
		return o.findings // the day was cut short
	}
	o.matchReceipts()
	for _, l := range h.logs {
		o.checkSkips(l)
		o.checkOrder(l)
		o.checkNexts(l)
		o.checkOutput(l)
	}
	for _, c := range h.clients {
		o.checkErrors(c)
		o.checkAcknowledged(c)
	}
	if !h.plan.isInCrowd {
		o.checkRecovery()
	}
	if !h.plan.isReal() {
		o.checkTimes()
	}
	slices.SortStableFunc(o.findings, func(a, b finding) int { return cmp.Compare(a.to, b.to) })
	return o.findings
}

// checkTimes has the checks that need the exact times of a simulation, or a cluster in which nothing happens but the day's operations.
func (o *oracle) checkTimes() {
	for _, l := range o.logs {
		o.checkRepeats(l)
		o.checkOwners(l)
		o.checkSilence(l)
		o.checkAttempts(l)
		o.checkBoundedReads(l)
		o.checkCommits(l)
		o.checkTurnsOfQuiet(l)
	}
	o.checkShares()
	for _, c := range o.clients {
		o.checkReports(c)
		if o.plan.publisher.isUnconfirmed {
			o.checkGaps(c, o.copies())
		}
	}
}

func (o *oracle) find(s symptom, partition int32, at span, format string, args ...any) {
	o.findIn(o.plan.way.name, s, partition, at, format, args...)
}

func (o *oracle) findIn(way string, s symptom, partition int32, at span, format string, args ...any) {
	f := finding{symptom: s, way: way, partition: partition, span: at, detail: fmt.Sprintf(format, args...)}
	for _, p := range o.periodsIn(span{0, at.to}) {
		f.after = append(f.after, p.names()...)
		if p.overlaps(at) {
			f.during = append(f.during, p.names()...)
		}
	}
	isLike := func(other finding) bool {
		return other.symptom == s && other.way == way && slices.Equal(other.during, f.during) &&
			exceptionFor(other, o.plan) == exceptionFor(f, o.plan)
	}
	if !slices.ContainsFunc(o.findings, isLike) {
		o.findings = append(o.findings, f)
	}
}

// matchReceipts gives each stored record its receipts.
func (o *oracle) matchReceipts() {
	type place struct {
		partition int32
		offset    int64
		id        int
	}
	stored := map[place]*storedRecord{}
	for _, l := range o.logs {
		for _, r := range l.records {
			stored[place{l.number, r.offset, r.id}] = r
		}
	}
	var all []*receipt
	for _, c := range o.clients {
		all = append(all, c.receipts...)
	}
	slices.SortStableFunc(all, func(a, b *receipt) int { return cmp.Compare(a.from, b.from) })
	for _, got := range all {
		switch r := stored[place{got.partition, got.offset, got.id}]; {
		case r == nil:
			o.find(getsWrong, got.partition, got.span, "no log has record %d at offset %d", got.id, got.offset)
		case o.plan.readCommitted && r.isAborted:
			o.find(getsWrong, got.partition, got.span, "offset %d is aborted", got.offset)
		default:
			r.receipts = append(r.receipts, got)
		}
	}
}

// isOwed reports whether the day's consumers must get a record, unless it is deleted first.
func (h *history) isOwed(r *storedRecord) bool {
	switch consumers := h.consumers(); {
	case r.isAborted:
		return false
	case h.plan.isReal(): // checkSkips adds all behind a partition's first receipt
		return h.plan.way.position != noPosition && (!h.plan.latest || r.id > h.lastMorningID)
	case h.plan.way.position == noPosition:
		return slices.ContainsFunc(consumers, func(c *clientHistory) bool {
			return r.storedAt > c.runs.from+subscribeTime+dayTick && r.readableAt < c.runs.to-time.Second && h.hadTimeFor(c, r)
		})
	default:
		return !h.plan.latest || r.storedAt > consumers[0].runs.from+startTime
	}
}

// hadTimeFor reports whether a client was idle between the storing of a record and its own end, so that it did not leave it in a buffer.
func (*history) hadTimeFor(c *clientHistory, r *storedRecord) bool {
	return c.runs.to == never || c.busy.outside(span{r.readableAt, c.runs.to}) > time.Second
}

// checkSkips finds each run of records that the consumers were owed, and never got.
func (o *oracle) checkSkips(l *partitionLog) {
	var before *storedRecord
	var missed []*storedRecord
	for _, r := range l.records {
		switch {
		case len(r.receipts) > 0:
			if len(missed) > 0 {
				o.judgeSkip(l, before, missed, r)
			}
			before, missed = r, nil
		case o.isOwed(r) || before != nil && !r.isAborted && (o.plan.way.position != noPosition || o.plan.isReal()):
			missed = append(missed, r)
		}
	}
	if o.plan.isReal() { // what was stored while the clients stopped is owed to nobody
		missed = slices.DeleteFunc(missed, func(r *storedRecord) bool { return r.offset >= l.owedEnd })
	}
	missed = slices.DeleteFunc(missed, func(r *storedRecord) bool { return r.deletedAt != never }) // no later record shows a skip
	if len(missed) == 0 || l.exists.to != never {
		return
	}
	s := stalls
	switch {
	case o.missesHandover(l, missed):
		s = skipsInHandover
	case before == nil && l.isAdded:
		s = stallsAdded
	}
	o.find(s, l.number, span{missed[0].storedAt, o.ended}, "%d records from offset %d on", len(missed), missed[0].offset)
}

// judgeSkip names the symptom of missed records. before and after are the received records around them, and before may be nil.
func (o *oracle) judgeSkip(l *partitionLog, before *storedRecord, missed []*storedRecord, after *storedRecord) {
	first, last := missed[0], missed[len(missed)-1]
	stored, at := span{first.storedAt, last.storedAt}, span{first.storedAt - dayTick, after.receipts[0].from}
	if before != nil {
		at.from = min(max(at.from, before.receipts[0].from), at.to)
	}
	if o.plan.way.position == queuePosition && (l.exists.to != never || last.deletedAt != never) {
		return // jobs have no order, so these may have waited until they were deleted, of which no worker is told
	}
	if o.plan.way.isConcurrent && l.exists.to != never {
		return // these may have waited for a slow record with their key until the topic was deleted
	}
	if o.plan.isReal() && o.plan.way.position == noPosition {
		if before.receipts[0].client != after.receipts[0].client {
			return
		}
		stored.to = at.to // a publisher may have retried for that long
	}
	s := skips
	dependsOnCommits := before == nil || o.plan.way.position != ownPosition && isAnotherMember(before.receipts[0], after.receipts[0])
	switch {
	case o.wasNotified(l.number, span{min(at.from, first.deletedAt), at.to + time.Second}) && (first.deletedAt <= at.to || l.isAdded):
		return // a notice of deleted records excuses nothing if the client had got all of those
	case last.deletedAt <= at.to && dependsOnCommits && l.committedAt(first.deletedAt) == 0:
		s = skipsUnread
	case last.deletedAt <= at.to, first.deletedAt <= at.to && before != nil:
		s = skipsDeleted
	case o.plan.way.position == noPosition && spansOf(after.receipts[0].client.timers).overlap(stored.widened(time.Second)):
		s = skipsWhileAway
	case o.missesHandover(l, missed):
		s = skipsInHandover
	case before == nil && l.isAdded:
		s = skipsAdded
	case before == nil, o.plan.latest && o.plan.way.position == groupPosition && l.committedAt(last.storedAt) == 0:
		s = skipsFirst
	}
	o.find(s, l.number, at, "offsets %d to %d", first.offset, last.offset)
}

// missesHandover reports whether a client without a position has missed nothing but records of the moment at which a leader changed.
func (o *oracle) missesHandover(l *partitionLog, missed []*storedRecord) bool {
	return o.plan.way.position == noPosition && !slices.ContainsFunc(missed, func(r *storedRecord) bool {
		return !l.handovers.overlap(instant(r.storedAt).widened(5 * dayTick))
	})
}

func (o *oracle) wasNotified(partition int32, in span) bool {
	return slices.ContainsFunc(o.clients, func(c *clientHistory) bool {
		return slices.ContainsFunc(c.notices, func(n report) bool {
			return (n.partition == partition || n.partition == anyPartition) && n.overlaps(in)
		})
	})
}

// checkOrder compares the first receipts. A repeat may begin anywhere before, and jobs have no order.
func (o *oracle) checkOrder(l *partitionLog) {
	last := map[string]*receipt{}
	for _, r := range l.records {
		if len(r.receipts) == 0 || o.plan.way.position == queuePosition {
			continue
		}
		key := ""
		if o.plan.way.isConcurrent {
			key = r.key
		}
		before, got := last[key], r.receipts[0]
		if before != nil && got.from < before.from && !o.hadTimeToFinish(before.client, got.from) {
			o.find(reorders, l.number, span{got.from, before.from}, "%s got offset %d before %s got %d", got.client.name, got.offset,
				before.client.name, before.offset)
		}
		last[key] = got
	}
}

// maxReceipts is how often a record may come in all: once, and again for each node of a rolling restart and for each other operation.
func (p dayPlan) maxReceipts() int { return p.nodes() + operationsPerDay }

func (o *oracle) checkRepeats(l *partitionLog) {
	for _, r := range l.records {
		if n := len(r.receipts); n > o.plan.maxReceipts() {
			o.find(repeatsForEver, l.number, span{r.receipts[0].from, r.receipts[n-1].from}, "offset %d came %d times", r.offset, n)
			continue
		}
		for i := 1; i < len(r.receipts); i++ {
			o.judgeRepeat(l, r, r.receipts[i-1], r.receipts[i])
		}
	}
}

func (o *oracle) judgeRepeat(l *partitionLog, r *storedRecord, before, again *receipt) {
	between := span{before.from, again.from}
	periods := o.periodsIn(between)
	cause := slices.IndexFunc(periods, func(p *period) bool { return p.repeats })
	detail := fmt.Sprintf("%s got offset %d after %s", again.client.name, again.offset, before.client.name)
	hasMoved := l.handovers.overlap(span{r.storedAt, again.from}.widened(dayTick))
	switch position := o.plan.way.position; {
	case spansOf(before.client.failures).overlap(between): // which is a finding already
	case (cause < 0 && position == queuePosition || position == noPosition) && hasMoved:
		o.find(repeatsInHandover, l.number, between, "%s", detail)
	case cause < 0 || position == ownPosition || position == noPosition:
		o.find(repeatsHandled, l.number, between, "%s", detail)
	case again.offset < l.committedAt(periods[cause].from):
		o.find(repeatsCommitted, l.number, between, "%s", detail)
	}
}

// checkOwners finds a handler that begins while that of another member works on the same partition.
func (o *oracle) checkOwners(l *partitionLog) {
	if o.plan.way.position == queuePosition {
		return
	}
	var all []*receipt
	for _, r := range l.records {
		all = append(all, r.receipts...)
	}
	slices.SortStableFunc(all, func(a, b *receipt) int { return cmp.Compare(a.from, b.from) })
	var last *receipt // the one that ends last
	for _, got := range all {
		if last != nil && got.client != last.client && got.from < last.to && !o.hadTimeToFinish(last.client, got.from) &&
			!o.hadTimeToFinish(got.client, got.from) {
			o.find(sharesOwner, l.number, instant(got.from), "%s began offset %d while %s worked on %d", got.client.name, got.offset,
				last.client.name, last.offset)
		}
		if last == nil || got.to > last.to {
			last = got
		}
	}
}

// hadTimeToFinish reports whether a client has by then been working without a break for as long as the manual allows.
func (o *oracle) hadTimeToFinish(c *clientHistory, at time.Duration) bool {
	limit := o.plan.way.timeToFinish
	return limit > 0 && c.busy.outside(span{at - limit, at}) < dayTick
}

// checkAttempts finds jobs whose delivery count is higher than the number of times that a handler got them.
func (o *oracle) checkAttempts(l *partitionLog) {
	const lock = 30 * time.Second
	for _, r := range l.records {
		if len(r.receipts) == 0 {
			continue
		}
		got := r.receipts[0]
		if got.attempt > 1 && o.isPlanned(span{r.storedAt - dayTick, got.from}) {
			o.find(losesAttempt, l.number, span{max(r.storedAt-dayTick, got.from-lock-restTime), got.from},
				"the first handler of offset %d got attempt %d", r.offset, got.attempt)
		}
	}
}

// checkBoundedReads finds a read that has ended without a record that was stored before it began.
func (o *oracle) checkBoundedReads(l *partitionLog) {
	for _, c := range o.clients {
		for _, read := range c.ends {
			i := slices.IndexFunc(l.records, func(r *storedRecord) bool {
				isMissing := len(r.receipts) == 0 || r.receipts[0].from > read.to
				return isMissing && r.storedAt < read.from && r.deletedAt > read.to && o.isOwed(r)
			})
			if i < 0 || l.exists.to < read.to+time.Second || o.wasNotified(l.number, read.span) {
				continue
			}
			why := ""
			switch {
			case l.records[i].readableAt > read.from:
				why = ", at an open transaction"
			case o.plan.impatient && c.busy.outside(read.span) >= impatientTimeout:
				why = ", at its deadline"
			}
			o.find(endsEarly, l.number, read.span, "after %v, before offset %d%s", read.to-read.from, l.records[i].offset, why)
		}
	}
}

// longTimer is the shortest wait that a planned operation must not cause.
const longTimer = 3 * time.Second

// checkErrors finds those that end a client. A topic that is deleted takes its offsets with it, and that error is final.
func (o *oracle) checkErrors(c *clientHistory) {
	for _, r := range c.failures {
		if !o.meetsDeletion(c, r.span) {
			o.findIn(c.way, givesUp, r.partition, r.span, "%s %s", c.name, r.text)
		}
	}
	for _, r := range c.failedPublishes {
		mayBeSlow := o.plan.isReal() && r.to-r.from >= handshakeTimeout // a busy machine can reach a library's timeout
		if o.isPlanned(r.span) && !mayBeSlow {
			o.findIn(c.way, givesUp, r.partition, r.span, "%s %s", c.name, r.text)
		}
	}
}

// checkReports judges what else a client has noticed itself.
func (o *oracle) checkReports(c *clientHistory) {
	for _, r := range c.falseCommits {
		if !o.withoutTopic().overlap(r.span) { // the deletion takes the offset away before the day has seen it
			o.findIn(c.way, commitsNothing, r.partition, r.span, "%s %s", c.name, r.text)
		}
	}
	for _, r := range c.timers {
		if r.to-r.from >= longTimer && o.isPlanned(r.span) {
			o.findIn(c.way, waitsForTimer, r.partition, r.span, "%s %s", c.name, r.text)
		}
	}
}

// withoutTopic returns the times from each deletion of the topic to its new start.
func (o *oracle) withoutTopic() (all spans) {
	var deletedAt time.Duration
	for _, l := range o.logs {
		if l.number == 0 && l.isAdded {
			all = append(all, span{deletedAt, l.exists.from}.widened(dayTick))
		}
		deletedAt = l.exists.to
	}
	return all
}

// meetsDeletion reports whether an error of a client may be due to the topic's deletion.
func (o *oracle) meetsDeletion(c *clientHistory, at span) bool {
	return o.withoutTopic().overlap(span{at.from - restTime, at.to}) || o.worksOnDeletedTopic(c, at.from)
}

// worksOnDeletedTopic reports whether the last record that a client had handled by then is of a topic that was deleted meanwhile. A slow
// client learns of the deletion only after its records in hand.
func (o *oracle) worksOnDeletedTopic(c *clientHistory, at time.Duration) bool {
	var last *receipt
	for _, got := range c.receipts {
		if got.to <= at {
			last = got
		}
	}
	return slices.ContainsFunc(o.logs, func(l *partitionLog) bool {
		return l.exists.to < at && slices.ContainsFunc(l.records, func(r *storedRecord) bool { return slices.Contains(r.receipts, last) })
	})
}

// checkRecovery finds a publisher that gets nothing through after the last operation, and what a real day has waited for in vain.
func (o *oracle) checkRecovery() {
	last := o.periods[len(o.periods)-1].span
	hasPublished := o.hasPublished
	if o.plan.isReal() {
		hasPublished = o.hasStoredSince
	}
	if !hasPublished(last.from) {
		o.findIn(o.plan.publisher.name, stopsPublishing, anyPartition, last, "no record got through in the evening")
	}
	switch {
	case o.stall != nil:
		o.find(stalls, o.stall.partition, o.stall.span, "%s", o.stall.text)
	case o.plan.isReal() && o.lacksCommits():
		o.find(commitsNothing, 0, last, "the group has no offset")
	}
}

func (o *oracle) checkAcknowledged(c *clientHistory) {
	copies := o.copies()
	for _, a := range c.acknowledged {
		inHandover := func(l *partitionLog) bool {
			return l.number == a.partition && (l.handovers.overlap(a.widened(dayTick)) || l.offline.overlap(a.widened(dayTick)))
		}
		switch n := copies[a.id]; {
		case n == 0 && o.plan.publisher.isUnconfirmed, o.withoutTopic().overlap(a.span):
		case n == 0 && slices.ContainsFunc(o.logs, inHandover):
			o.findIn(c.way, losesInHandover, a.partition, a.span, "record %d", a.id)
		case n == 0:
			o.findIn(c.way, losesConfirmed, a.partition, a.span, "record %d", a.id)
		case n > 1 && o.plan.publisher.storesOnce:
			o.findIn(c.way, storesTwice, a.partition, a.span, "record %d is stored %d times", a.id, n)
		}
	}
}
