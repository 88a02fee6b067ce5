package sim_test

import (
	"maps"
	"slices"
	"time"
)

// checkSilence measures, for each record that came, how long its partition had delivered nothing new while it could be read.
func (o *oracle) checkSilence(l *partitionLog) {
	known := o.consumers()[0].runs.from + startTime
	if l.isAdded {
		known = l.exists.from + o.plan.way.discovery
	}
	var before *receipt
	for _, r := range l.received() {
		got := r.receipts[0]
		wait := span{max(r.readableAt, known), got.from}
		if before != nil {
			wait.from = max(wait.from, before.from)
		}
		// A job that is delivered again has waited for its lock, as the manual says.
		if limit := o.silenceLimit(l, wait); wait.to-wait.from > limit && got.attempt <= 1 {
			if silence := o.excuses(l, before, got).outside(wait); silence > limit {
				o.find(isSilent, l.number, wait, "%v before offset %d, want at most %v", silence.Round(time.Millisecond), r.offset, limit)
			}
		}
		before = got
	}
}

// silenceLimit returns the highest cost of the disturbances that a wait may be due to. One that began later than that after a fault is
// not: by then, clients must have found their way around it.
func (o *oracle) silenceLimit(l *partitionLog, wait span) time.Duration {
	limit := routine.silence
	for _, d := range o.disturbances {
		if wait.overlaps(span{d.at, d.at + d.silence}) && d.mayCost(l.number, o.consumers(), wait.to) {
			limit = max(limit, d.silence)
		}
	}
	return limit + o.plan.way.heartbeat
}

// mayCost reports whether a disturbance concerns a partition, or one of these clients until a time.
func (d disturbance) mayCost(partition int32, clients []*clientHistory, until time.Duration) bool {
	isHit := func(v *nodeVisit) bool { return v.node == d.node && v.overlaps(span{d.at - dayTick, until}) }
	return d.node == 0 || d.hitsCoordinator || slices.Contains(d.partitions, partition) ||
		slices.ContainsFunc(clients, func(c *clientHistory) bool { return slices.ContainsFunc(c.visits, isHit) })
}

// longestGap is for how long plain publishes may be lost one after the other, unless a fault hits their partition or their client.
const longestGap = 500 * time.Millisecond

// checkGaps finds the runs of lost records of a publisher that gets no confirmation. copies counts the stored records by their ids.
func (o *oracle) checkGaps(c *clientHistory, copies map[int]int) {
	gaps := map[int32]span{}
	for _, a := range c.acknowledged {
		gap, isOpen := gaps[a.partition]
		switch {
		case copies[a.id] == 0 && isOpen:
			gaps[a.partition] = span{gap.from, a.to}
		case copies[a.id] == 0:
			gaps[a.partition] = a.span
		case isOpen: // each lost record stands for the time until the next one
			gap.to = min(a.from, gap.to+busyPartitions*publishEvery)
			o.judgeGap(c, a.partition, gap)
			delete(gaps, a.partition)
		}
	}
	for _, partition := range slices.Sorted(maps.Keys(gaps)) {
		o.judgeGap(c, partition, gaps[partition])
	}
}

func (o *oracle) judgeGap(c *clientHistory, partition int32, gap span) {
	limit, excused := longestGap, slices.Concat(o.withoutTopic(), spansOf(c.timers))
	for _, d := range o.disturbances {
		d.hitsCoordinator = false // a publisher has none
		if d.node != 0 && gap.overlaps(span{d.at, d.at + d.silence}) && d.mayCost(partition, []*clientHistory{c}, gap.to) {
			limit = d.silence
		}
	}
	for _, l := range o.logs {
		if l.number == partition {
			excused = append(excused, withBackoff(l.offline)...)
		}
	}
	if length := excused.outside(gap); length > limit {
		o.findIn(c.way, losesForLong, partition, gap, "those of %v, want at most %v", length.Round(time.Millisecond), limit)
	}
}

// offlineBackoff is what a client may add to the time for which a partition was offline, as it asks less and less often.
const offlineBackoff = 2 * time.Second

func withBackoff(offline spans) (all spans) {
	for _, s := range offline {
		all = append(all, span{s.from, s.to + offlineBackoff})
	}
	return all
}

// excuses returns the times that are no silence: the partition is offline, or its consumer works on other records or waits for a timer of
// its own. If the partition changes hands, that holds for all consumers, since one of them has to finish first.
func (o *oracle) excuses(l *partitionLog, before, got *receipt) spans {
	all := slices.Concat(o.excused, withBackoff(l.offline), withBackoff(o.coordinatorOffline))
	changesHands := before == nil || isAnotherMember(before, got) ||
		slices.ContainsFunc(o.consumers(), func(c *clientHistory) bool { // it may go to another member, and come back
			return c.runs.to > before.from && c.runs.to < got.from
		})
	for _, c := range o.consumers() {
		if c == got.client || changesHands || o.plan.way.position == queuePosition {
			all = slices.Concat(all, c.busy, spansOf(c.timers))
		}
		for _, held := range got.client.heldUp {
			all = append(all, c.busy.within(held)...)
		}
	}
	return all
}

// isAnotherMember reports whether a later receipt is that of another client, or of one that has joined its group again meanwhile.
func isAnotherMember(before, got *receipt) bool {
	return before.client != got.client || spansOf(got.client.joins).overlap(span{before.from, got.from})
}

const (
	// judgedTurns is how many turns the fastest partition has had when the shares are judged. All still have a backlog then.
	judgedTurns = backlogTurns - 2
	// leastPercent is the part of an even share that each partition must get. Ways that take turns among nodes give less than an even
	// share to the partitions of a node that has more of them.
	leastPercent = 40
	// leastPercentOfStream is higher, since a stream takes turns among partitions.
	leastPercentOfStream = 75
)

// sharesOf returns how many records of each busy partition the first client had handled when one had had judgedTurns, or nil before that.
func sharesOf(h *history) []int {
	counts := make([]int, busyPartitions)
	for _, r := range h.clients[0].receipts {
		if r.partition >= busyPartitions {
			continue
		}
		counts[r.partition]++
		if counts[r.partition] == judgedTurns*turnRecords {
			return counts
		}
	}
	return nil
}

func (o *oracle) checkShares() {
	counts := sharesOf(o.history)
	if !o.plan.hasBacklog || o.plan.way.isBounded || counts == nil {
		return // a client that never got that far has stalled
	}
	total, least := 0, slices.Min(counts)
	for _, n := range counts {
		total += n
	}
	want := leastPercent
	if o.plan.way.name == "HTTP stream" {
		want = leastPercentOfStream
	}
	if 100*least*len(counts) < want*total {
		o.find(starves, int32(slices.Index(counts, least)), o.periods[0].span, "got %v records, want %d %% of an even share for each",
			counts, want)
	}
}

// checkTurnsOfQuiet finds a record of a quiet partition that has waited while the first client handled half of the whole backlog. That is
// no silence, since the client was busy.
func (o *oracle) checkTurnsOfQuiet(l *partitionLog) {
	const half = busyPartitions * backlogTurns * turnRecords / 2
	if !o.plan.hasBacklog || o.plan.way.isBounded || o.plan.way.position == assignedPosition || l.number != quietPartition || l.isAdded {
		return
	}
	first, since := o.clients[0], time.Duration(0)
	for _, r := range l.records {
		if len(r.receipts) == 0 {
			continue
		}
		wait, others := span{max(r.readableAt, since), min(r.receipts[0].from, o.periods[0].to)}, 0
		for _, got := range first.receipts {
			if got.from > wait.from && got.from < wait.to && got.offset < backlogTurns*turnRecords {
				others++
			}
		}
		if others > half {
			o.find(starvesQuiet, l.number, wait, "%d records of the backlog came before offset %d", others, r.offset)
		}
		since = r.receipts[0].from
	}
}
