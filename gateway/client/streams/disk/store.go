package disk

import (
	"encoding/binary"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/troupe/troupe/gateway/client/streams"
)

// Open implements streams.Storage.
func (s *Storage) Open(name string) (streams.Store, error) {
	s.copies.mu.Lock()
	defer s.copies.mu.Unlock()
	opened := s.copies.stores[name]
	if opened == nil {
		opened = &store{storage: s, name: string(binary.AppendUvarint(nil, uint64(len(name)))) + name}
		s.copies.stores[name] = opened
		s.copies.load(opened)
	}
	return opened, nil
}

// store has the keys that consist of its name, a zero and the application's key. As the name follows its length, no other begins with it.
type store struct {
	storage *Storage
	name    string
	// copy has all entries, or is nil. copyBytes is its memory.
	copy      atomic.Pointer[memoryCopy]
	copyBytes int
}

func (s *store) appendKey(to []byte, key string) []byte {
	return append(append(append(slices.Grow(to, len(s.name)+1+len(key)), s.name...), 0), key...)
}

// end returns the key after all of the store's.
func (s *store) end() []byte { return []byte(s.name + "\x01") }

// usableCopy returns nil if the store has no copy, or if the storage has failed.
func (s *store) usableCopy() memoryCopy {
	if inMemory := s.copy.Load(); inMemory != nil && s.storage.damage.Load() == nil && s.storage.logFailure.Load() == nil {
		return *inMemory
	}
	return nil
}

func (s *store) Get(key string) (value []byte, _ error) {
	if inMemory := s.usableCopy(); inMemory != nil {
		return inMemory.Get(key)
	}
	err := s.storage.use(func(db *pebble.DB) error {
		found, closer, err := db.Get(s.appendKey(nil, key))
		if err == pebble.ErrNotFound {
			return nil
		} else if err != nil {
			return err
		}
		value = append([]byte{}, found...)
		return closer.Close()
	})
	return value, err
}

func (s *store) Scan(from, to string, limit int) (entries []streams.Entry, _ error) {
	if inMemory := s.usableCopy(); inMemory != nil {
		return inMemory.Scan(from, to, limit)
	}
	err := s.visit(s.appendKey(nil, from), s.appendKey(nil, max(from, to)), func(e streams.Entry) bool {
		if limit > 0 {
			entries = append(entries, e)
		}
		return len(entries) < limit
	})
	if err != nil {
		return nil, err
	}
	return entries, nil
}

// visit yields the entries between two keys of the database.
func (s *store) visit(from, to []byte, yield func(streams.Entry) bool) error {
	return s.storage.use(func(db *pebble.DB) error {
		it, err := db.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: to})
		if err != nil {
			return err
		}
		for more := it.First(); more; {
			more = yield(streams.Entry{Key: string(it.Key()[len(s.name)+1:]), Value: append([]byte{}, it.Value()...)}) && it.Next()
		}
		return it.Close() // also returns the error that has ended the loop
	})
}

func (s *store) Write(entries []streams.Entry) error {
	return s.change(func(db *pebble.DB) (err error) {
		batch := db.NewBatch()
		defer batch.Close()
		var key []byte
		for _, e := range entries {
			if key = s.appendKey(key[:0], e.Key); e.Value == nil {
				err = batch.Delete(key, nil)
			} else {
				err = batch.Set(key, e.Value, nil)
			}
			if err != nil {
				return err
			}
		}
		return batch.Commit(pebble.NoSync)
	}, func(c *copies) { c.update(s, entries) })
}

func (s *store) Clear() error {
	return s.change(func(db *pebble.DB) error { return db.DeleteRange(s.appendKey(nil, ""), s.end(), pebble.NoSync) },
		func(c *copies) { c.reset(s) })
}

// change changes the database, and then the copy.
func (s *store) change(onDisk func(*pebble.DB) error, inMemory func(*copies)) error {
	c := s.storage.copies
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := s.storage.use(onDisk); err != nil {
		c.drop(s) // the change may have happened
		return err
	}
	inMemory(c)
	c.reserve()
	return nil
}
