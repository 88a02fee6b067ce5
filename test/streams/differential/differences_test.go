//go:build e2e

package differential

import (
	"slices"
	"strings"
)

// This file has all the results that the comparison leaves out. gateway/client/streams/doc.go lists each with its reason.

func (t topology) has(step string) bool {
	return t.kind == step || t.kind == "chain" && t.variant == step
}

// dependsOnRetention reports whether what Kafka Streams does with a record depends on what its store has happened to discard.
func (t topology) dependsOnRetention(earlier []input, r input) bool {
	return t.has("streams") && t.hasExpiredPartner(earlier, r) || t.has("sessions") && t.final && t.reopensSession(earlier, r)
}

// advancesOnlyTheWatermark reports whether a record that is dropped for its key would advance time in a topology with watermarks.
func (t topology) advancesOnlyTheWatermark(earlier []input, r input) bool {
	isDropped := r.key == "null" && (t.variant == "windows" || t.variant == "sessions") ||
		t.variant == "rekey" && otherKey(nil, parse(r.value)) == nil
	return t.kind == "chain" && isDropped && r.time > streamTime(earlier)
}

func streamTime(records []input) (latest int64) {
	for _, r := range records {
		latest = max(latest, r.time)
	}
	return latest
}

func (t topology) arePartners(a, b input) bool {
	within := func(l, r input) bool {
		return l.topic == "l" && (r.topic == "r" || t.variant == "self") && l.time-t.first <= r.time && r.time <= l.time+t.second
	}
	return a.key == b.key && a.key != "null" && a.value != "null" && b.value != "null" && (within(a, b) || within(b, a))
}

// hasExpiredPartner reports whether a partner is as old as the join's retention. Each of Kafka's two stores has a stream time of its own.
func (t topology) hasExpiredPartner(earlier []input, r input) bool {
	expired := streamTime(earlier) - t.first - t.second - t.grace
	isExpiredPartner := func(p input) bool { return p.time <= expired && t.arePartners(p, r) }
	return isExpiredPartner(r) || slices.ContainsFunc(earlier, isExpiredPartner)
}

// reopensSession reports whether a record that is not late is near a closed session. For final results Kafka's store must keep those.
func (t topology) reopensSession(earlier []input, r input) bool {
	var latest int64
	var times []int64 // of the key's records that were not late, in order
	endOf := func(time int64) int64 {
		for _, next := range times {
			if next > time && next <= time+t.first {
				time = next
			}
		}
		return time
	}
	isClosed := func(time int64) bool { return endOf(time) < latest-t.first-t.grace }
	for _, p := range earlier {
		if p.key != "null" {
			latest = max(latest, p.time)
		}
		if p.key == r.key && !isClosed(p.time) {
			times = append(times, p.time)
			slices.Sort(times)
		}
	}
	return r.key != "null" && !isClosed(r.time) &&
		slices.ContainsFunc(times, func(time int64) bool { return time <= r.time && r.time <= time+t.first && isClosed(time) })
}

// windowEnd returns the latest time of a partner of a record.
func (t topology) windowEnd(r input) int64 {
	if r.topic == "l" {
		return r.time + t.second
	}
	return r.time + t.first
}

// isBehind reports whether stream time has passed the window of a record when it arrives. Kafka Streams then ignores the grace period,
// and emits it at once if it has no partner yet.
func (t topology) isBehind(inputs []input, n int) bool {
	return t.windowEnd(inputs[n]) < streamTime(inputs[:n])
}

// mayBeAlone reports whether a record may or may not have a result without a partner, besides those with one. That is so if its first
// partner comes after it, and it is behind or its wait has ended: Kafka Streams emits such results at some later time.
func (t topology) mayBeAlone(inputs []input, n int) bool {
	first := slices.IndexFunc(inputs, func(p input) bool { return t.arePartners(p, inputs[n]) })
	return first > n && (t.isBehind(inputs, n) || t.windowEnd(inputs[n])+t.grace < streamTime(inputs[:first]))
}

// aloneOf returns the input record of which a join's result is that without a partner, or -1.
func aloneOf(inputs []input, r result) int {
	value := strings.TrimSuffix(strings.TrimPrefix(r.value, "null+"), "+null")
	return slices.IndexFunc(inputs, func(in input) bool { return in.value == value })
}

// withoutIdleTombstones leaves out tombstones for keys that a table does not have. In a chain of joins, Kafka Streams avoids some
// by calling the function of the first join with the old values too.
func withoutIdleTombstones(results []result) (kept []result) {
	exists := map[string]bool{}
	for _, r := range results {
		if r.value != "null" || exists[r.key] {
			kept = append(kept, r)
		}
		exists[r.key] = r.value != "null"
	}
	return kept
}
