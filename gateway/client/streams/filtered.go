package streams

import (
	"slices"
	"time"
)

// With watermarks, a record that is filtered out must not close windows or fire timers, or it would make other records late. So stream
// time advances only when a record is kept: when it reaches state or a repartition topic.
//
// Later tasks can't wait for ever for one that keeps nothing. Once it has read an idle timeout of records without keeping any, its marks
// say how far those have passed. Other senders may then advance up to there, so a partition that is merely delayed loses nothing.

// noteFilter notes that a step may drop the records of the sources that reach it before any state.
func (t *Topology) noteFilter(n int) {
	for _, in := range t.sourcesOf(n, func(box node) []int {
		if box.source != nil || box.hasState {
			return nil
		}
		return box.inputs
	}) {
		in.isFiltered = true
	}
}

func (p *part) settles() bool {
	return slices.ContainsFunc(p.stores, func(spec *storeSpec) bool { return spec.settle != nil })
}

// approach is reach for the next record of any source. Without a filter, steps settle before the record, where commits are possible.
func (t *task) approach(from *source, s stamp) bool {
	if from.feeder == nil && t.topology.closesByTime {
		t.passed = max(t.passed, s.watermark)
		if from.isFiltered || !t.part.settles() {
			s.watermark = -1
		}
	}
	return t.reach(s)
}

// keep is called before the current record reaches state or a repartition topic. It does all that is due by the record's time.
func (t *task) keep() {
	if !t.watermarks || t.inputTime < 0 {
		return
	}
	t.kept, t.goal = t.now, max(t.goal, min(t.inputTime, t.passed))
	if t.goal <= t.streamTime {
		return
	}
	inputTime := t.inputTime
	t.inputTime = -1
	t.settleNow(nil, func(t *task, _ *state) {
		for t.settleToGoal(); t.unsettled && t.err == nil; {
			t.settleToGoal()
		}
	})
	t.inputTime = inputTime
}

// keepsNothing reports whether filtered records are ahead of stream time, and there were no others for some time before asOf.
func (t *task) keepsNothing(asOf time.Time, d time.Duration) bool {
	return t.passed > t.streamTime && asOf.Sub(t.kept) >= d
}

// holdsBack reports whether the part or a later one may have results that wait for the watermark, and are then repartitioned. They would
// be late if other senders advanced without them, so its watermark follows the filtered records instead.
func (p *part) holdsBack() bool {
	return p.repartitions && (p.settles() ||
		slices.ContainsFunc(p.route, func(to *source) bool { return !p.writes(to) && !slices.Contains(p.sources, to) }))
}

// followFiltered advances the watermark of a task that keeps nothing, if it holds results back or has CloseAfterSilence.
func (t *task) followFiltered(asOf time.Time) {
	if t.keepsNothing(asOf, t.idleTimeout) && t.part.holdsBack() || t.followsClock() && t.keepsNothing(asOf, t.silence) {
		t.goal, t.unsettled = max(t.goal, t.passed), true
	}
}

// caughtUp returns a time at which the task's inputs had no record that it has not processed by now.
func (t *ownedTask) caughtUp() time.Time {
	at := t.now
	for _, in := range t.inputs {
		if in.channels == nil && in.caughtUp.Before(at) {
			at = in.caughtUp
		}
	}
	return at
}
