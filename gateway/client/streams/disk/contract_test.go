//go:build e2e

package disk

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/troupe/troupe/gateway/client/streams"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// openSmall opens a storage whose write buffers are full after 256 KiB.
func openSmall(t *testing.T, dir string, opts ...Option) *Storage {
	t.Helper()
	s, err := Open(dir, append(opts, CacheBytes(leastCacheBytes))...)
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

func storeOf(t *testing.T, s streams.Storage, name string) streams.Store {
	t.Helper()
	store, err := s.Open(name)
	must(t, err)
	return store
}

// withoutCopies reads all stores from the database, as if they were large.
type withoutCopies struct{ *Storage }

func (s withoutCopies) Open(name string) (streams.Store, error) {
	opened, err := s.Storage.Open(name)
	s.copies.drop(opened.(*store))
	return opened, err
}

func inMemoryAndOnDisk(t *testing.T, test func(*testing.T, streams.Storage)) {
	t.Run("memory", func(t *testing.T) { test(t, streams.InMemory()) })
	t.Run("disk", func(t *testing.T) { test(t, openSmall(t, t.TempDir())) })
	t.Run("disk without copies", func(t *testing.T) { test(t, withoutCopies{openSmall(t, t.TempDir())}) })
}

func TestStoresAreSeparateOrderedMaps(t *testing.T) {
	inMemoryAndOnDisk(t, func(t *testing.T, storage streams.Storage) {
		random := rand.New(rand.NewPCG(1, 2))
		text := func() (s string) { // names and keys are prefixes of each other, and have the least and the greatest byte
			for range random.IntN(3) {
				s += []string{"\x00", "\x01", "a", "\xff"}[random.IntN(4)]
			}
			return s
		}
		models := map[string]map[string][]byte{}
		for step := range 3000 {
			name := text()
			store := storeOf(t, storage, name)
			if models[name] == nil {
				models[name] = map[string][]byte{}
			}
			if random.IntN(30) == 0 {
				must(t, store.Clear())
				clear(models[name])
			}
			var entries []streams.Entry
			for range random.IntN(5) {
				e := streams.Entry{Key: text(), Value: [][]byte{nil, {}, fmt.Appendf(nil, "%400d", step)}[random.IntN(3)]}
				entries, models[name][e.Key] = append(entries, e), e.Value
			}
			must(t, store.Write(entries))
			wantModel(t, store, models[name], text(), text(), random.IntN(6))
		}
	})
}

func wantModel(t *testing.T, store streams.Store, model map[string][]byte, from, to string, limit int) {
	t.Helper()
	value, err := store.Get(from)
	if want := model[from]; err != nil || string(value) != string(want) || (value == nil) != (want == nil) {
		t.Fatalf("Get(%q): got %#v, %v, want %#v", from, value, err, want)
	}
	var want []streams.Entry
	for _, key := range slices.Sorted(maps.Keys(model)) {
		if from <= key && key < to && model[key] != nil && len(want) < limit {
			want = append(want, streams.Entry{Key: key, Value: model[key]})
		}
	}
	got, err := store.Scan(from, to, limit)
	same := func(a, b streams.Entry) bool {
		return a.Key == b.Key && a.Value != nil && string(a.Value) == string(b.Value)
	}
	if err != nil || !slices.EqualFunc(got, want, same) {
		t.Fatalf("Scan(%q, %q, %d): got %q, %v, want %q", from, to, limit, got, err, want)
	}
}

func TestReadersSeeAWriteWhollyOrNotAtAll(t *testing.T) {
	inMemoryAndOnDisk(t, func(t *testing.T, storage streams.Storage) {
		store := storeOf(t, storage, "s")
		var writer sync.WaitGroup
		defer writer.Wait()
		writer.Go(func() {
			for n := range 200 {
				if err := store.Write(numbered(n)); err != nil {
					t.Error(err)
				}
			}
		})
		for range 200 {
			wantPrefix(t, store)
		}
	})
}
