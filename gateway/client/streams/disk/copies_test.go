//go:build e2e

package disk

import (
	"fmt"
	"math"
	"testing"

	"github.com/troupe/troupe/gateway/client/streams"
)

func rows(from, to, valueBytes int) (entries []streams.Entry) {
	for n := from; n < to; n++ {
		entries = append(entries, streams.Entry{Key: fmt.Sprintf("%08d", n), Value: make([]byte, valueBytes)})
	}
	return entries
}

// readsBlocks reports whether reading a store, which must have that many entries, needs blocks of the database.
func readsBlocks(t *testing.T, storage *Storage, name string, want int) bool {
	t.Helper()
	must(t, storage.db.Flush())
	lookups := func() int64 { m := storage.db.Metrics().BlockCache; return m.Hits + m.Misses }
	store := storeOf(t, storage, name)
	const reads = 2000 // more than compactions in the background can look up
	before := lookups()
	for range reads {
		_, err := store.Get(fmt.Sprintf("%08d", 0))
		must(t, err)
	}
	used := lookups() - before
	got, err := store.Scan("", "\xff", math.MaxInt)
	must(t, err)
	if len(got) != want {
		t.Fatalf("store %s: got %d entries, want %d", name, len(got), want)
	}
	return used >= reads
}

func TestOnlyAStoreThatFitsIsReadFromMemory(t *testing.T) {
	dir := t.TempDir()
	storage := openSmall(t, dir)
	check := func(when string, large int, wantBlocks bool) {
		t.Helper()
		if got := readsBlocks(t, storage, "large", large); got != wantBlocks {
			t.Errorf("%s, the large store reads blocks: got %v, want %v", when, got, wantBlocks)
		}
		if readsBlocks(t, storage, "small", 10) {
			t.Errorf("%s: got reads of blocks for the small store, want none", when)
		}
	}
	must(t, storeOf(t, storage, "small").Write(rows(0, 10, 100)))
	must(t, storeOf(t, storage, "large").Write(rows(0, 1000, 100)))
	check("at first", 1000, false)
	for n := 1000; n < 5000; n += 100 {
		must(t, storeOf(t, storage, "large").Write(rows(n, n+100, 100)))
	}
	check("after growing", 5000, true)
	must(t, storage.Close())
	storage = openSmall(t, dir)
	check("after a restart", 5000, true)
	must(t, storeOf(t, storage, "large").Clear())
	must(t, storeOf(t, storage, "large").Write(rows(0, 5, 100)))
	check("after Clear", 5, false)
}

func TestCopiesStayWithinTheirShareOfTheCache(t *testing.T) {
	for name, c := range map[string]struct{ stores, entries, valueBytes int }{
		"many stores": {300, 30, 100}, "large values": {4, 3, 100 << 10}, "a value larger than the cache": {1, 1, 2 * leastCacheBytes},
	} {
		storage := openSmall(t, t.TempDir())
		for n := range c.stores {
			must(t, storeOf(t, storage, fmt.Sprint(n)).Write(rows(0, c.entries, c.valueBytes)))
			got := 0
			for _, s := range storage.copies.stores {
				if s.usableCopy() != nil {
					got += c.entries * c.valueBytes
				}
			}
			if want := leastCacheBytes / 4; got > want {
				t.Fatalf("%s, after store %d: got values of %d bytes in copies, want at most %d", name, n, got, want)
			}
		}
	}
}
