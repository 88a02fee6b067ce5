//go:build e2e

package transactions

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// evidence is what the checks compare with the history: the logs after everything has ended, what consumers read before,
// and the group's offsets.
type evidence struct {
	stable, all                 log // with read_committed, and with read_uncommitted
	followedStable, followedAll log
	offsets                     map[int32]int64 // of the group, by partition of tokens
	tokens                      int
}

// check returns a description of each broken promise.
func (h *history) check(e evidence) []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	broken := slices.Clone(h.wrong)
	for _, check := range []func(*history, evidence) []string{
		checkOutcomes, checkAcknowledged, checkIsolation, checkFollowers, checkSum, checkTokens, checkOrder, checkCycles,
	} {
		found := check(h, e)
		broken = append(broken, found[:min(len(found), 10)]...)
	}
	return broken
}

// checkOutcomes finds transactions that are visible in part, twice, or against their outcome.
func checkOutcomes(h *history, e evidence) (broken []string) {
	for kind, l := range map[string]log{"read_committed": e.stable, "read_uncommitted": e.all} {
		count := map[string]map[int]int{}
		sizes := map[string]int{}
		for at, value := range l {
			r, err := parse(value)
			if err != nil {
				broken = append(broken, fmt.Sprintf("%v holds %q: %v", at, value, err))
				continue
			}
			if count[r.transaction] == nil {
				count[r.transaction] = map[int]int{}
			}
			if count[r.transaction][r.index]++; count[r.transaction][r.index] == 2 {
				broken = append(broken, fmt.Sprintf("%s: record %d of %s is there twice", kind, r.index, r.transaction))
			}
			sizes[r.transaction] = r.size
		}
		if kind == "read_uncommitted" {
			continue
		}
		for name, t := range h.transactions {
			got, size := len(count[name]), sizes[name]
			if got != size || t.outcome == committed && got == 0 || t.outcome == aborted && got > 0 {
				broken = append(broken, fmt.Sprintf("%s: %s has the outcome %v, and %d of %d records are visible", kind, name, t.outcome,
					got, size))
			}
		}
	}
	return broken
}

// checkAcknowledged finds acknowledged records that are not at their place.
func checkAcknowledged(h *history, e evidence) (broken []string) {
	for at, want := range h.acked {
		if got := e.all[at]; got != want {
			broken = append(broken, fmt.Sprintf("%v: acknowledged %q, found %q", at, want, got))
		}
	}
	return broken
}

// checkIsolation finds transactions that consumed a record of an aborted transaction (G1a).
func checkIsolation(_ *history, e evidence) (broken []string) {
	for at, value := range e.all {
		r, _ := parse(value)
		if at.topic == tokens && r.from.topic == tokens && e.stable[r.from] == "" {
			broken = append(broken, fmt.Sprintf("%v was written from %v, which holds the uncommitted record %q", at, r.from, e.all[r.from]))
		}
	}
	return broken
}

// checkFollowers finds records that a consumer read and that are gone or were aborted (G1a), and records that it skipped
// (G1b: part of a transaction).
func checkFollowers(_ *history, e evidence) (broken []string) {
	for kind, logs := range map[string][2]log{
		"read_committed": {e.followedStable, e.stable}, "read_uncommitted": {e.followedAll, e.all},
	} {
		seen, final := logs[0], logs[1]
		ends := map[place]int64{}
		for at, value := range seen {
			if final[at] != value {
				broken = append(broken, fmt.Sprintf("%s: a consumer read %q at %v, where %q is at the end", kind, value, at, final[at]))
			}
			partition := place{at.topic, at.partition, 0}
			ends[partition] = max(ends[partition], at.offset)
		}
		for at, value := range final {
			if _, read := seen[at]; !read && at.offset < ends[place{at.topic, at.partition, 0}] {
				broken = append(broken, fmt.Sprintf("%s: a consumer skipped %q at %v", kind, value, at))
			}
		}
	}
	return broken
}

// checkSum checks that transfers neither make nor lose money.
func checkSum(_ *history, e evidence) []string {
	sum := 0
	for at, value := range e.stable {
		if r, _ := parse(value); at.topic == accounts {
			sum += r.amount
		}
	}
	if sum != 0 {
		return []string{fmt.Sprintf("the sum of all accounts is %d, want 0", sum)}
	}
	return nil
}

// checkTokens checks that the group's offsets agree with the committed outputs: each token before them was written again
// exactly once, and no token behind them.
func checkTokens(_ *history, e evidence) (broken []string) {
	successors := map[place]int{}
	for _, value := range e.stable {
		if r, _ := parse(value); r.from.topic == tokens {
			successors[r.from]++
		}
	}
	live := 0
	for at, value := range e.stable {
		if at.topic != tokens {
			continue
		}
		want := 0
		if at.offset < e.offsets[at.partition] {
			want = 1
		} else {
			live++
		}
		if got := successors[at]; got != want {
			broken = append(broken, fmt.Sprintf("%q at %v was written again %d times, want %d: the group's offset is %d", value, at, got,
				want,
				e.offsets[at.partition]))
		}
	}
	if live != e.tokens {
		broken = append(broken, fmt.Sprintf("%d tokens are left, want %d", live, e.tokens))
	}
	return broken
}

// checkOrder finds transactions that began after another one was committed, and lie before it in a partition. Transactions
// that overlap in time may be written to two partitions in different orders (G0): Kafka promises no order for them.
func checkOrder(h *history, e evidence) (broken []string) {
	last := map[place]transaction{} // by partition, the transaction with the latest begin so far
	for _, at := range inOrder(e.stable) {
		r, _ := parse(e.stable[at])
		t, partition := h.transactions[r.transaction], place{at.topic, at.partition, 0}
		latest := last[partition]
		if t.outcome == committed && latest.began.After(t.ended) {
			broken = append(broken, fmt.Sprintf("%v: %s.%d lies behind %s.%d, which began %s after the first one was committed", at, t.id,
				t.number, latest.id, latest.number, latest.began.Sub(t.ended).Round(time.Microsecond)))
		}
		if t.began.After(latest.began) {
			last[partition] = t
		}
	}
	return broken
}

func inOrder(l log) []place {
	return slices.SortedFunc(maps.Keys(l), func(a, b place) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition), cmp.Compare(a.offset, b.offset))
	})
}

// checkCycles finds committed transactions that depend on each other in a circle (G1c). One depends on another if it has
// consumed its records, or follows it under the same transactional id.
func checkCycles(h *history, e evidence) (broken []string) {
	before := map[string]map[string]bool{}
	byID := map[string][]string{}
	for _, value := range e.stable {
		r, _ := parse(value)
		if before[r.transaction] == nil {
			before[r.transaction] = map[string]bool{}
			id := h.transactions[r.transaction].id
			byID[id] = append(byID[id], r.transaction)
		}
		if source, known := e.stable[r.from]; known {
			from, _ := parse(source)
			before[r.transaction][from.transaction] = true
		}
	}
	for _, names := range byID {
		slices.SortFunc(names, func(a, b string) int { return cmp.Compare(h.transactions[a].number, h.transactions[b].number) })
		for i := range names[1:] {
			before[names[i+1]][names[i]] = true
		}
	}
	for { // removes those that depend on none of the others, until only circles are left
		removed := 0
		for name, others := range before {
			maps.DeleteFunc(others, func(other string, _ bool) bool { return before[other] == nil })
			if len(others) == 0 {
				delete(before, name)
				removed++
			}
		}
		if removed == 0 {
			break
		}
	}
	if len(before) > 0 {
		broken = append(broken, fmt.Sprintf("%d transactions depend on each other in a circle, or on such: %v", len(before),
			slices.Sorted(maps.Keys(before))[:min(len(before), 10)]))
	}
	return broken
}
