package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// Names of guarantees.
const (
	atLeastOnce   = "at-least-once"
	exactlyOnce   = "exactly-once"
	makesProgress = "progress"
	noLag         = "no lag"
)

// finding is a guarantee that an application has violated, for a record or else in an instance.
type finding struct {
	guarantee string
	record    *inputRecord
	instance  string
	// text continues a sentence that begins with the record, if there is one.
	text string
	at   time.Duration
	// other is the id of another record that the story needs, and ending its last line. Both may be "".
	other, ending string
}

func (f finding) String() string {
	if f.record == nil {
		return f.guarantee + " is violated: " + f.text
	}
	return fmt.Sprintf("%s is violated: record %q %s", f.guarantee, f.record.id, f.text)
}

// check waits until all records are processed, and ends the trial if a guarantee is violated. No fault may be in effect. Order is
// checked last, since a lost record looks like one that was overtaken.
func (x *trial) check() {
	waiting := x.stage.awaitProgress()
	_, _, history := x.records.snapshot()
	accepted := withoutDeadLetters(history)
	if len(accepted) == 0 {
		x.abort("%s", x.stage.explainSilence())
	}
	if len(waiting) > 0 {
		x.checkOffsets() // a rewind over the large backlogs looks like a stall
		x.report(x.explainWaiting(waiting, history))
	}
	x.lastCrash.Store(nil) // it explains no later stall
	if x.app.ReadCommitted {
		x.report(x.records.findAborted())
	}
	if x.app.ExactlyOnce && x.app.Output != "" {
		x.report(findDuplicate(history))
	} else if x.app.ExactlyOnce && !x.countsRows {
		x.report(findDuplicate(accepted))
	}
	if !x.app.AnyOrder {
		x.report(findOvertaken(x.stage.inKnownOrder(accepted), x.hints.order))
		x.report(findLateWrite(accepted))
	}
}

// commitTimeout is twice the usual interval of automatic commits.
const commitTimeout = 10 * time.Second

// checkLag ends the trial if the group leaves processed records uncommitted. The last commit may have failed in a rebalance, so the
// application gets more records first. It may also commit rarely, so its instances are stopped in good order before the verdict.
func (x *trial) checkLag() {
	findLag := func() *finding {
		_, _, history := x.records.snapshot()
		return x.findLag(history)
	}
	isCommitted := func() bool { return findLag() == nil }
	if x.await(commitTimeout, isCommitted) {
		return
	}
	x.stage.announce("waiting for the group to commit what it has processed")
	x.publishBacklog()
	x.check()
	if x.await(x.app.ProgressTimeout, isCommitted) {
		return
	}
	stopped := x.stopInstances()
	x.await(commitTimeout/2, isCommitted)
	x.report(findLag())
	x.commitsRarely = true
	for _, i := range stopped {
		x.restart(i)
	}
}

// checkCommitsContinue ends the trial if an application that has committed before the faults no longer does. Unlike checkLag it stops no
// instance, which would cure that. A commit may fail or wait for a number of records, so only those processed until now are owed, and only
// in partitions that get more.
func (x *trial) checkCommitsContinue() {
	if x.app.AllowLag || x.commitsRarely {
		return
	}
	before, _, owed := x.records.snapshot()
	for waited := time.Duration(0); waited < x.app.ProgressTimeout+commitTimeout; waited += commitTimeout {
		if waited > 0 {
			x.publishBacklog()
			x.check()
		}
		if x.await(commitTimeout, func() bool { return x.findLag(owed) == nil }) {
			return
		}
	}
	all, _, _ := x.records.snapshot()
	continued := map[client.TopicPartition]bool{}
	for _, r := range all[len(before):] {
		continued[r.partition] = true
	}
	x.report(x.findLag(slices.DeleteFunc(owed, func(p processing) bool { return !continued[p.record.partition] })))
}

func (x *trial) findLag(owed []processing) *finding {
	at := slices.IndexFunc(owed, func(p processing) bool { return !x.timeline.isCommitted(p.record) })
	if at < 0 {
		return nil
	}
	_, _, history := x.records.snapshot()
	r := owed[at].record
	offset := x.timeline.committedOffset(r.partition)
	text := fmt.Sprintf("was processed and never committed, so each rebalance repeats it (%s)", x.hints.lag)
	ending := fmt.Sprint("never committed: the group's offset is ", offset)
	switch {
	case offset == 0:
		ending = "never committed, like all records of its partition"
	case offset == r.offset && !hasLaterRecord(history, r): // commits that are stuck stop at a record's offset too
		ending += ", and a commit must name the offset after the record's"
	}
	return &finding{guarantee: noLag, record: r, text: text, at: x.timeline.now(), ending: ending}
}

func (x *trial) setFinding(f finding) {
	x.exitIfOver()
	x.mu.Lock()
	defer x.mu.Unlock()
	x.found = f
}

// report ends the trial with a finding, unless that is nil.
func (x *trial) report(f *finding) {
	if f == nil {
		return
	}
	x.setFinding(*f)
	r := f.record
	if r == nil {
		x.abort("%s%s", f, x.stage.quoteOutput(f.instance))
	}
	story := x.timeline.story(r, f.other, f.at)
	if f.ending != "" {
		story = append(story, timelineEvent{at: f.at, text: f.ending})
	}
	x.abort("%s\nthe story of record %q (key %q, topic %s, partition %d, offset %d):\n%s",
		f, r.id, r.key, r.partition.Topic, r.partition.Partition, r.offset, formatEvents(story, storyLines))
}

// explainWaiting tells a record that the application has passed over from one that it does not get to.
func (x *trial) explainWaiting(waiting []*inputRecord, history []processing) *finding {
	now := x.timeline.now()
	for _, r := range waiting {
		if x.isPassedOver(r, history) || x.timeline.isSkipped(r) {
			return &finding{guarantee: atLeastOnce, record: r, text: "is lost", at: now, ending: "never processed"}
		}
	}
	text := fmt.Sprintf("and %d more are waiting, and none was processed for %v (%s)",
		len(waiting)-1, x.app.ProgressTimeout, x.hints.progress)
	if crash := x.lastCrash.Load(); crash != nil {
		text += "; " + *crash
	}
	owners := x.timeline.describePartition(waiting[0])
	return &finding{guarantee: makesProgress, record: waiting[0], text: text, at: now, ending: "never processed; " + owners}
}

// isPassedOver reports whether a record is committed, or a later one of its partition is processed.
func (x *trial) isPassedOver(r *inputRecord, history []processing) bool {
	return x.timeline.isCommitted(r) || hasLaterRecord(history, r)
}

func hasLaterRecord(history []processing, r *inputRecord) bool {
	return slices.ContainsFunc(history, func(p processing) bool { return p.record.partition == r.partition && p.record.offset > r.offset })
}

func findDuplicate(history []processing) *finding {
	if repeats := findRepeats(history); len(repeats) > 0 {
		return &finding{guarantee: exactlyOnce, record: repeats[0].record, text: "was processed twice", at: repeats[0].at}
	}
	return nil
}

// keyOrder identifies records whose order is defined.
type keyOrder struct {
	partition       client.TopicPartition
	key             string
	outputPartition int32
}

func (p processing) keyOrder() keyOrder {
	return keyOrder{p.record.partition, string(p.record.key), p.outputPartition}
}

// findOvertaken finds a record that was first processed after a later one with its key. Redeliveries may go back.
func findOvertaken(history []processing, hint string) *finding {
	seen, latest := map[*inputRecord]bool{}, map[keyOrder]*inputRecord{}
	for _, p := range history {
		if seen[p.record] || p.record.key == nil {
			continue
		}
		if later := latest[p.keyOrder()]; later != nil && later.offset > p.record.offset {
			text := fmt.Sprintf("was overtaken by record %q (%s)", later.id, hint)
			return &finding{guarantee: "order per key", record: p.record, text: text, at: p.at, other: later.id}
		}
		seen[p.record], latest[p.keyOrder()] = true, p.record
	}
	return nil
}

// findLateWrite finds a record that an instance has processed after it had given up the partition, and after the next owner had
// processed a later one with its key. Unlike with a redelivery, nothing repeats the later one.
func findLateWrite(history []processing) *finding {
	latest := map[keyOrder]processing{}
	for _, p := range history {
		if p.byOwner && p.record.key != nil {
			latest[p.keyOrder()] = p
		} else if next := latest[p.keyOrder()]; p.revokedAt > 0 && next.at > p.revokedAt && next.instance != p.instance &&
			p.record.key != nil && next.record.offset > p.record.offset {
			text := fmt.Sprintf("was processed by %s after its partition was revoked, and after %s had processed record %q: "+
				"finish or cancel a partition's work before giving it up", p.instance, next.instance, next.record.id)
			return &finding{guarantee: "order per key", record: p.record, text: text, at: p.at, other: next.record.id}
		}
	}
	return nil
}

// checkResults applies App.CheckRecord.
func (x *trial) checkResults() {
	if x.app.CheckRecord != nil {
		x.report(x.findWrongResult())
	}
}

func (x *trial) findWrongResult() *finding {
	x.writing.Lock()
	defer x.writing.Unlock()
	all, _, _ := x.records.snapshot()
	for _, r := range all {
		if err := x.app.CheckRecord(r.id); err != nil {
			return &finding{guarantee: "App.CheckRecord", record: r, text: "has a wrong result: " + err.Error(), at: x.timeline.now()}
		}
	}
	return nil
}
