package streams

import "sync"

// Storage keeps the state of an instance. It is a cache of the changelogs, and may be lost. The default is in memory, and package disk
// has another.
type Storage interface {
	// Open returns the store with a name, which is empty at first. It is called again for the same name, and needs no closing.
	Open(name string) (Store, error)
}

// Store is an ordered map of byte strings. One goroutine writes to it, while others may read. Nobody changes the values that are passed
// or returned.
type Store interface {
	// Get returns nil if there is no such key. An empty value is not nil.
	Get(key string) ([]byte, error)
	// Scan returns the first entries with from <= key < to, limit at most, in order.
	Scan(from, to string, limit int) ([]Entry, error)
	// Write applies entries in order. Readers and a crash see all or none. A crash may lose the latest writes, but not earlier ones alone.
	Write(entries []Entry) error
	// Clear deletes all entries, like one Write.
	Clear() error
}

// Entry is a key with its value. In a write, a nil value deletes the key.
type Entry struct {
	Key   string
	Value []byte
}

// InMemory returns the Storage that an instance has by default.
func InMemory() Storage { return memoryStorage{} }

// memoryStorage is used by one goroutine at a time.
type memoryStorage map[string]*memoryStore

func (m memoryStorage) Open(name string) (Store, error) {
	if m[name] == nil {
		m[name] = &memoryStore{}
	}
	return m[name], nil
}

type memoryStore struct {
	mu      sync.RWMutex
	entries pagedMap
}

func (s *memoryStore) Get(key string) ([]byte, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.entries.get(key), nil
}

func (s *memoryStore) Scan(from, to string, limit int) ([]Entry, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.entries.scan(from, to, limit), nil
}

func (s *memoryStore) Write(entries []Entry) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range entries {
		if e.Value == nil {
			s.entries.delete(e.Key)
		} else {
			s.entries.set(e.Key, e.Value)
		}
	}
	return nil
}

// Bytes returns the memory that the entries take. Package disk bounds its copies with it.
func (s *memoryStore) Bytes() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.entries.bytes
}

func (s *memoryStore) Clear() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.entries = pagedMap{}
	return nil
}
