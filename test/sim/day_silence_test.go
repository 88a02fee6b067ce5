package sim_test

import (
	"cmp"
	"slices"
	"time"
)

// checkSilence measures, for each record that came, how long its partition had delivered nothing new while it could be read.
func (o *oracle) checkSilence(l *partitionLog) {
	received := slices.DeleteFunc(slices.Clone(l.records), func(r *storedRecord) bool { return len(r.receipts) == 0 })
	slices.SortStableFunc(received, func(a, b *storedRecord) int { return cmp.Compare(a.receipts[0].from, b.receipts[0].from) })
	known := o.consumers()[0].runs.from + startTime
	if l.isAdded {
		known = l.exists.from + o.plan.way.discovery
	}
	var before *receipt
	for _, r := range received {
		got := r.receipts[0]
		wait := span{max(r.readableAt, known), got.from}
		if before != nil {
			wait.from = max(wait.from, before.from)
		}
		// A job that is delivered again has waited for its lock, as the manual says.
		if limit := o.silenceLimit(wait); wait.to-wait.from > limit && got.attempt <= 1 {
			if silence := o.excuses(l, before, got).outside(wait); silence > limit {
				o.find(isSilent, l.number, wait, "%v before offset %d, want at most %v", silence.Round(time.Millisecond), r.offset, limit)
			}
		}
		before = got
	}
}

// silenceLimit returns the highest cost of the disturbances that a wait may be due to. One that began later than that after a fault is
// not: by then, clients must have found their way around it.
func (o *oracle) silenceLimit(wait span) time.Duration {
	limit := routine.silence
	for _, d := range o.disturbances {
		if wait.overlaps(span{d.at, d.at + d.silence}) {
			limit = max(limit, d.silence)
		}
	}
	return limit + o.plan.way.heartbeat
}

// offlineBackoff is what a client may add to the time for which a partition was offline, as it asks less and less often.
const offlineBackoff = 2 * time.Second

// excuses returns the times that are no silence: the partition is offline, or its consumer works on other records or waits for a timer of
// its own. If the partition changes hands, that holds for all consumers, since one of them has to finish first.
func (o *oracle) excuses(l *partitionLog, before, got *receipt) spans {
	all := slices.Clone(o.excused)
	for _, offline := range l.offline {
		all = append(all, span{offline.from, offline.to + offlineBackoff})
	}
	changesHands := before == nil || before.client != got.client || spansOf(got.client.joins).overlap(span{before.from, got.from})
	for _, c := range o.consumers() {
		if c == got.client || changesHands || o.plan.way.position == queuePosition {
			all = slices.Concat(all, c.busy, spansOf(c.timers))
		}
	}
	return all
}

const (
	// judgedTurns is how many turns the fastest partition has had when the shares are judged. All still have a backlog then.
	judgedTurns = backlogTurns - 2
	// leastPercent is the part of an even share that each partition must get. Ways that take turns among nodes give less than an even
	// share to the partitions of a node that has more of them.
	leastPercent = 40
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
	if 100*least*len(counts) < leastPercent*total {
		o.find(starves, int32(slices.Index(counts, least)), o.periods[0].span, "got %v records, want %d %% of an even share for each",
			counts, leastPercent)
	}
}
