package sim_test

import (
	"slices"
	"time"
)

// A committed offset, and one at which a response says to continue, both claim that the client has had the records before it.

// checkCommits finds a commit that is ahead of the client. A record that never comes is a skip, so this looks for one that came later.
func (o *oracle) checkCommits(l *partitionLog) {
	var before int64
	for _, c := range l.commits {
		if c.isBeyondEnd && !o.withoutTopic().overlap(instant(c.at)) {
			o.find(commitsBeyondEnd, l.number, instant(c.at), "offset %d", c.offset)
		}
		for _, r := range l.between(before, c.offset) {
			if len(r.receipts) > 0 && r.receipts[0].from > c.at && o.isOwed(r) {
				o.find(commitsUnreceived, l.number, span{c.at, r.receipts[0].from}, "offset %d, before it got %d", c.offset, r.offset)
				break
			}
		}
		before = c.offset
	}
}

// checkNexts finds a response whose status names a next offset behind a record that it lacked.
func (o *oracle) checkNexts(l *partitionLog) {
	for _, c := range o.clients {
		for _, claim := range c.nexts {
			if claim.partition != l.number || !l.exists.overlaps(instant(claim.at)) || o.meetsDeletion(c, instant(claim.at)) {
				continue
			}
			for _, r := range l.between(claim.from, claim.next) {
				if o.isOwed(r) && r.storedAt <= claim.at+dayTick && (len(r.receipts) == 0 || r.receipts[0].from > claim.at) {
					o.find(claimsTooMuch, l.number, instant(claim.at), "at offset %d, without %d", claim.next, r.offset)
					break
				}
			}
		}
	}
}

// between returns the records from one offset up to another.
func (l *partitionLog) between(from, to int64) []*storedRecord {
	index := func(offset int64) int {
		i, _ := slices.BinarySearchFunc(l.records, offset, func(r *storedRecord, offset int64) int { return int(r.offset - offset) })
		return i
	}
	return l.records[index(from):index(max(from, to))]
}

// markerTime is how long the marker of a transaction may reach its output later than its group's offsets.
const markerTime = time.Second

// checkOutput wants one committed output for each record that was handled and committed, and never two.
func (o *oracle) checkOutput(l *partitionLog) {
	if !o.plan.way.hasOutput {
		return
	}
	outputs := map[int][]*storedRecord{}
	for _, r := range o.output.records {
		if !r.isAborted {
			outputs[r.id] = append(outputs[r.id], r)
		}
	}
	committed := l.committedAt(min(o.ended, l.exists.to) - markerTime)
	for _, r := range l.records {
		switch all := outputs[r.id]; {
		case len(all) > 1:
			o.find(repeatsOutput, l.number, span{all[0].storedAt, all[1].storedAt}, "offset %d", r.offset)
		case len(all) > 0 || len(r.receipts) == 0 || r.offset >= committed || !o.isOwed(r):
		case r.deletedAt > l.passedAt(r.offset): // otherwise it was deleted after an abort
			o.find(losesOutput, l.number, r.receipts[len(r.receipts)-1].span, "offset %d", r.offset)
		}
	}
}

// passedAt returns when the group first committed an offset behind this one.
func (l *partitionLog) passedAt(offset int64) time.Duration {
	return l.commits[slices.IndexFunc(l.commits, func(c seenOffset) bool { return c.offset > offset })].at
}
