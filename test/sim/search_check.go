package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// finding is a guarantee that an application has violated for a record.
type finding struct {
	guarantee string
	record    *inputRecord
	// text continues a sentence that begins with the record.
	text string
	at   time.Duration
	// other is the id of another record that the story needs, and ending its last line. Both may be "".
	other, ending string
}

// check waits until all records are processed, and ends the trial if a guarantee is violated. No fault may be in effect. Order is
// checked last, since a lost record looks like one that was overtaken.
func (x *trial) check() {
	x.awaitProgress()
	_, waiting, history := x.records.snapshot()
	if len(history) == 0 {
		x.abort("no record was processed in %v: %s", x.app.ProgressTimeout, x.explainSilence())
	}
	if len(waiting) > 0 {
		x.report(x.explainWaiting(waiting, history))
	}
	if x.app.ExactlyOnce {
		x.report(findDuplicate(history))
	}
	if !x.app.AnyOrder {
		x.report(findOvertaken(history))
		x.report(findLateWrite(history))
	}
}

// awaitProgress waits for as long as the number of waiting records falls.
func (x *trial) awaitProgress() {
	countWaiting := func() int {
		_, waiting, _ := x.records.snapshot()
		return len(waiting)
	}
	for n := countWaiting(); n > 0 && x.await(x.app.ProgressTimeout, func() bool { return countWaiting() < n }); {
		n = countWaiting()
	}
}

// report ends the trial with a finding, unless that is nil.
func (x *trial) report(f *finding) {
	if f == nil {
		return
	}
	x.scenario.exitIfOver()
	x.mu.Lock()
	x.broken = f.guarantee
	x.mu.Unlock()
	r := f.record
	story := x.scenario.timeline.story(r, f.other, f.at)
	if f.ending != "" {
		story = append(story, timelineEvent{at: f.at, text: f.ending})
	}
	x.abort("%s is violated: record %q %s\nthe story of record %q (key %q, topic %s, partition %d, offset %d):\n%s",
		f.guarantee, r.id, f.text, r.id, r.key, r.partition.Topic, r.partition.Partition, r.offset, formatEvents(story, storyLines))
}

// explainSilence names the likely mistake of a test in which nothing is processed.
func (x *trial) explainSilence() string {
	if crash := x.lastCrash.Load(); crash != nil {
		return *crash
	}
	remedy := "call sim.Process for each, with the context that Run or its handler was given"
	if x.app.Output != "" {
		remedy = fmt.Sprintf("publish a result for each to %s, and commit it if it is in a transaction", x.app.Output)
	}
	if x.delivered.Load() {
		return "the application receives records, and must " + remedy
	}
	return fmt.Sprintf("no delivery was seen. The application must read the records of %s from the beginning, through the client or "+
		"Endpoint that it was given, and %s", x.app.Topic, remedy)
}

// explainWaiting tells a record that the application has passed over from one that it does not get to.
func (x *trial) explainWaiting(waiting []*inputRecord, history []processing) *finding {
	now := time.Since(epoch)
	for _, r := range waiting {
		isLater := func(p processing) bool { return p.record.partition == r.partition && p.record.offset > r.offset }
		if _, committed := x.scenario.timeline.describePartition(r); committed || slices.ContainsFunc(history, isLater) {
			return &finding{guarantee: "at-least-once", record: r, text: "is lost", at: now, ending: "never processed"}
		}
	}
	text := fmt.Sprintf("and %d more are waiting, and none was processed for %v (App.ProgressTimeout)",
		len(waiting)-1, x.app.ProgressTimeout)
	if crash := x.lastCrash.Load(); crash != nil {
		text += "; " + *crash
	}
	owners, _ := x.scenario.timeline.describePartition(waiting[0])
	return &finding{guarantee: "progress", record: waiting[0], text: text, at: now, ending: "never processed; " + owners}
}

func findDuplicate(history []processing) *finding {
	seen := map[*inputRecord]bool{}
	for _, p := range history {
		if seen[p.record] {
			return &finding{guarantee: "exactly-once", record: p.record, text: "was processed twice", at: p.at}
		}
		seen[p.record] = true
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
func findOvertaken(history []processing) *finding {
	seen, latest := map[*inputRecord]bool{}, map[keyOrder]*inputRecord{}
	for _, p := range history {
		if seen[p.record] || p.record.key == nil {
			continue
		}
		if later := latest[p.keyOrder()]; later != nil && later.offset > p.record.offset {
			text := fmt.Sprintf("was overtaken by record %q (App.AnyOrder allows that)", later.id)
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

// findWrongResult applies App.CheckRecord.
func (x *trial) findWrongResult() *finding {
	x.writing.Lock()
	defer x.writing.Unlock()
	all, _, _ := x.records.snapshot()
	for _, r := range all {
		if err := x.app.CheckRecord(r.id); err != nil {
			return &finding{guarantee: "App.CheckRecord", record: r, text: "has a wrong result: " + err.Error(), at: time.Since(epoch)}
		}
	}
	return nil
}
