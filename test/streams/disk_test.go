//go:build e2e

package streams

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/troupe/troupe/gateway/client/streams"
)

// disk is a Storage that outlasts its instance. It is also the lock of its stores.
type disk struct {
	mu     sync.Mutex
	stores map[string]*store
}

// store has all its writes, of which nil is a Clear.
type store struct {
	disk    *disk
	writes  [][]streams.Entry
	entries map[string][]byte
}

func newDisk() *disk { return &disk{stores: map[string]*store{}} }

func (d *disk) Open(name string) (streams.Store, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stores[name] == nil {
		d.stores[name] = &store{disk: d, entries: map[string][]byte{}}
	}
	return d.stores[name], nil
}

// afterCrash returns a copy in which each store has lost up to so many of its latest writes.
func (d *disk) afterCrash(seed uint64, lost int) *disk {
	d.mu.Lock()
	defer d.mu.Unlock()
	after, random := newDisk(), rand.New(rand.NewPCG(seed, 0))
	for _, name := range slices.Sorted(maps.Keys(d.stores)) {
		writes := d.stores[name].writes
		after.stores[name] = &store{disk: after, entries: map[string][]byte{}}
		for _, entries := range writes[:max(len(writes)-random.IntN(lost+1), 0)] {
			after.stores[name].apply(entries)
		}
	}
	return after
}

func (s *store) apply(entries []streams.Entry) {
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	if s.writes = append(s.writes, entries); entries == nil {
		clear(s.entries)
	}
	for _, e := range entries {
		if s.entries[e.Key] = e.Value; e.Value == nil {
			delete(s.entries, e.Key)
		}
	}
}

func (s *store) Write(entries []streams.Entry) error {
	s.apply(append([]streams.Entry{}, entries...))
	return nil
}

func (s *store) Clear() error {
	s.apply(nil)
	return nil
}

func (s *store) Get(key string) ([]byte, error) {
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	return s.entries[key], nil
}

func (s *store) Scan(from, to string, limit int) (found []streams.Entry, _ error) {
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	var keys []string
	for key := range s.entries {
		if from <= key && key < to {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	for _, key := range keys[:min(len(keys), limit)] {
		found = append(found, streams.Entry{Key: key, Value: s.entries[key]})
	}
	return found, nil
}
