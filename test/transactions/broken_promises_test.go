//go:build e2e

package transactions

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

// madeUp returns a history without faults: the transactions a and b of one producer, of which b consumed the token that a
// has written, and c of another producer, which was aborted.
func madeUp() (*history, evidence) {
	h := newHistory()
	begun := time.Now()
	at := func(ms int) time.Time { return begun.Add(time.Duration(ms) * time.Millisecond) }
	h.transactions = map[string]transaction{
		"a": {committed, at(0), at(1), "first", 0}, "b": {committed, at(2), at(3), "first", 1}, "c": {aborted, at(0), at(9), "second", 2},
	}
	none := place{topic: "-"}
	stable := log{
		{accounts, 0, 0}: entry{"a", 0, 3, 5, none}.String(),
		{accounts, 1, 0}: entry{"a", 1, 3, -5, none}.String(),
		{tokens, 0, 0}:   entry{"a", 2, 3, 0, none}.String(),
		{tokens, 0, 2}:   entry{"b", 0, 1, 0, place{tokens, 0, 0}}.String(),
	}
	all := maps.Clone(stable)
	all[place{accounts, 0, 2}] = entry{"c", 0, 1, 7, none}.String()
	h.acked = maps.Clone(all)
	return h, evidence{stable, all, maps.Clone(stable), maps.Clone(all), map[int32]int64{0: 1}, 1}
}

// TestChecksFindBrokenPromises changes a correct history in one place each.
func TestChecksFindBrokenPromises(t *testing.T) {
	if h, e := madeUp(); len(h.check(e)) > 0 {
		t.Fatalf("a correct history is said to break promises: %q", h.check(e))
	}
	b := place{tokens, 0, 2}
	c := place{accounts, 0, 2}
	for _, test := range []struct {
		name, want string
		change     func(h *history, e *evidence)
	}{
		{"part of a transaction", "a has the outcome committed, and 2 of 3 records are visible",
			func(_ *history, e *evidence) { delete(e.stable, place{accounts, 1, 0}) }},
		{"a lost transaction", "b has the outcome committed, and 0 of 0 records are visible",
			func(_ *history, e *evidence) { delete(e.stable, b) }},
		{"an aborted record", "c has the outcome aborted, and 1 of 1 records are visible",
			func(_ *history, e *evidence) { e.stable[c] = e.all[c] }},
		{"a record that is there twice", "record 0 of b is there twice",
			func(_ *history, e *evidence) { e.all[place{tokens, 0, 3}] = e.all[b] }},
		{"an acknowledged record that is gone", "accounts/0/2: acknowledged", func(_ *history, e *evidence) { delete(e.all, c) }},
		{"a consumed record that was aborted", "which holds the uncommitted record", func(_ *history, e *evidence) {
			e.all[place{tokens, 0, 1}] = entry{"c", 1, 2, 0, place{topic: "-"}}.String()
			e.all[b] = entry{"b", 0, 1, 0, place{tokens, 0, 1}}.String()
		}},
		{"a read of an aborted record", "a consumer read", func(_ *history, e *evidence) { e.followedStable[c] = e.all[c] }},
		{"a skipped record", "a consumer skipped", func(_ *history, e *evidence) { delete(e.followedStable, place{tokens, 0, 0}) }},
		{"a wrong sum", "the sum of all accounts is 5", func(_ *history, e *evidence) { delete(e.stable, place{accounts, 1, 0}) }},
		{"an offset before its output", "was written again 1 times, want 0", func(_ *history, e *evidence) { e.offsets[0] = 0 }},
		{"an offset without its output", "was written again 0 times, want 1", func(_ *history, e *evidence) { e.offsets[0] = 3 }},
		{"transactions in the wrong order", "first.0 lies behind first.1", func(_ *history, e *evidence) {
			e.stable[place{tokens, 0, 0}], e.stable[b] = e.stable[b], e.stable[place{tokens, 0, 0}]
		}},
		{"a circle", "depend on each other in a circle", func(_ *history, e *evidence) {
			e.stable[place{tokens, 0, 0}] = entry{"a", 2, 3, 0, b}.String()
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			h, e := madeUp()
			test.change(h, &e)
			got := h.check(e)
			if !slices.ContainsFunc(got, func(broken string) bool { return strings.Contains(broken, test.want) }) {
				t.Errorf("got %q, want one with %q", got, test.want)
			}
		})
	}
}
