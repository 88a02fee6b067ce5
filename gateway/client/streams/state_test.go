package streams

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

const SweepBudget = sweepBudget

// StoredKeys returns the keys in the stores of all tasks, except for their headers.
func (d *Driver) StoredKeys() (keys []string) {
	for _, t := range d.tasks {
		for _, spec := range t.part.stores {
			entries, _ := t.states[spec.index].store.Scan("", "\xff", math.MaxInt)
			for _, e := range entries {
				if e.Key != tagHeader {
					keys = append(keys, e.Key)
				}
			}
		}
	}
	return keys
}

func emptyState(t *testing.T) *state {
	task := newTask(&environment{topology: NewTopology("app")}, &part{}, 0, 1)
	s, err := openState(task, &storeSpec{}, &memoryStore{})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestScanSeesTheBufferOverTheStore(t *testing.T) {
	for seed := range uint64(20) {
		random, s, model := rand.New(rand.NewPCG(seed, 1)), emptyState(t), map[string]string{}
		// Some keys directly follow others, as the start of a page does.
		anyKey := func() string { return fmt.Sprint(tagData, random.IntN(10<<(seed%5)), "\x00"[:random.IntN(2)]) }
		for step := range 600 {
			key, value := anyKey(), fmt.Sprint(step)[:random.IntN(2)]
			if model[key] = value; random.IntN(4) < int(seed%4) {
				delete(model, key)
				s.put(key, nil)
			} else {
				s.put(key, []byte(value))
			}
			if random.IntN(100) == 0 {
				s.check(s.apply(s.changes()))
			}
			if step%10 != 0 {
				continue
			}
			from, to := anyKey(), anyKey()
			var got, want []string
			for key, value := range s.scan(from, to) {
				got = append(got, key+"="+string(value))
			}
			for _, key := range slices.Sorted(maps.Keys(model)) {
				if from <= key && key < to {
					want = append(want, key+"="+model[key])
				}
			}
			if !slices.Equal(got, want) || s.task.err != nil {
				t.Fatalf("seed %d, step %d, from %q to %q: got %q and %v, want %q", seed, step, from, to, got, s.task.err, want)
			}
		}
	}
}

func TestChangesAreInTheOrderOfTheirKeys(t *testing.T) {
	random, s, keys := rand.New(rand.NewPCG(1, 1)), emptyState(t), map[string]bool{tagHeader: true}
	// Keys are prefixes of each other, end in zeros, and have long prefixes in common.
	parts := []string{"\x00", "\x00\x00\x00\x00", "\xff", "a", "aaaaa", strings.Repeat("a", 70)}
	for range 3000 {
		key := ""
		for range random.IntN(6) {
			key += parts[random.IntN(len(parts))]
		}
		keys[key] = true
		s.put(key, present)
	}
	var got []string
	for _, e := range s.changes() {
		got = append(got, e.Key)
	}
	if want := slices.Sorted(maps.Keys(keys)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDeletingACommittedEntryThatWasWrittenAgainLeavesTombstones(t *testing.T) {
	s := emptyState(t)
	write := func() { s.put("k1", present); s.put("t1", present) }
	write()
	s.check(s.apply(s.changes()))
	write()
	s.delete("k1", "t1")
	s.check(s.apply(s.changes()))
	if got, _ := s.store.Scan(tagData, "\xff", 2); len(got) > 0 {
		t.Errorf("got %q, want no entries", got)
	}
}

func TestSweepStopsAtItsBudgetAndGoesOnThere(t *testing.T) {
	s := emptyState(t)
	for at := range int64(6) {
		s.putIndexed(byEventTime, byEventTime.key(at, "a"), present)
	}
	for _, want := range []string{"[0 1] true", "[2 3] true", "[4] false", "[] false"} {
		var visited []int64
		s.task.budget, s.task.unsettled = 2, false
		s.sweep(byEventTime, 4, func(at int64, _ string, _ []byte) { visited = append(visited, at) })
		if got := fmt.Sprint(visited, s.task.unsettled); got != want {
			t.Fatalf("visited times, and whether more are due: got %s, want %s", got, want)
		}
	}
}
