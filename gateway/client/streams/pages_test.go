package streams

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

//troupe:norace
func TestPagedMapEqualsAPlainMap(t *testing.T) {
	same := func(a, b Entry) bool {
		return a.Key == b.Key && bytes.Equal(a.Value, b.Value) && (a.Value == nil) == (b.Value == nil)
	}
	for seed := range uint64(8) {
		random, m, model := rand.New(rand.NewPCG(seed, 1)), &pagedMap{}, map[string][]byte{}
		// Keys are prefixes of each other, end in zeros as a short head does, and differ only after their heads.
		parts := []string{"\x00", "\xff", "a", "b", "aaaaa", strings.Repeat("a", 130)}[:3+seed%4]
		anyKey := func() (key string) {
			for range random.IntN(7) {
				key += parts[random.IntN(len(parts))]
			}
			return key
		}
		for step := range 6000 {
			key, value := anyKey(), fmt.Append(bytes.Repeat([]byte(" "), 2*pageBytes), step)
			if random.IntN(50) > 0 {
				value = value[len(value)-random.IntN(40):]
			}
			if shrinks := step/1500%2 == 1; shrinks && len(model) > 0 {
				for _, e := range m.scan(key, "\xff\xff", 2) {
					m.delete(e.Key)
					delete(model, e.Key)
				}
				m.delete(key)
				delete(model, key)
			} else {
				m.set(key, value)
				model[key] = value
			}
			from, to, limit := anyKey(), anyKey(), random.IntN(300)
			if got, want := (Entry{from, m.get(from)}), (Entry{from, model[from]}); !same(got, want) {
				t.Fatalf("seed %d, step %d: got %q, want %q", seed, step, got, want)
			}
			if step%50 != 0 {
				continue
			}
			bytes := 0
			for _, p := range m.pages.Values() {
				bytes += p.bytes()
			}
			if m.bytes != bytes {
				t.Fatalf("seed %d, step %d: got a count of %d bytes, want %d", seed, step, m.bytes, bytes)
			}
			var want []Entry
			for _, key := range slices.Sorted(maps.Keys(model)) {
				if from <= key && key < to && len(want) < limit {
					want = append(want, Entry{key, model[key]})
				}
			}
			if got := m.scan(from, to, limit); !slices.EqualFunc(got, want, same) {
				t.Fatalf("seed %d, step %d, from %q to %q: got %q, want %q", seed, step, from, to, got, want)
			}
		}
	}
}

//troupe:norace
func TestPagedMapDoesNotChangeWhatItHasReturned(t *testing.T) {
	var m pagedMap
	m.set("a", []byte("old"))
	got, scanned := m.get("a"), m.scan("a", "b", 1)
	if m.set("a", []byte("new")); string(got) != "old" || string(scanned[0].Value) != "old" {
		t.Errorf("got %q and %q, want the old value", got, scanned)
	}
}

//troupe:norace
func TestPagedMapHoldsLittleMoreThanItsEntries(t *testing.T) {
	const entries, entryBytes = 20_000, 48
	var m pagedMap
	key := func(n int) string { return fmt.Sprintf("%016x", uint64(n)*0x9e3779b97f4a7c15) }
	wantAtMost := func(want int) {
		t.Helper()
		got := 0
		for _, p := range m.pages.Values() {
			got += cap(p.data) + 8*cap(p.slots)
		}
		if got > want {
			t.Errorf("got %d bytes in %d pages, want at most %d", got, m.pages.Len(), want)
		}
	}
	for n := range entries {
		m.set(key(n), make([]byte, entryBytes-len(key(n))))
	}
	wantAtMost(entries * entryBytes * 3 / 2)
	for n := entries / 10; n < entries; n++ {
		m.delete(key(n))
	}
	wantAtMost(entries / 10 * entryBytes * 3)
}
