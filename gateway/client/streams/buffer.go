package streams

import (
	"slices"
	"strings"

	"github.com/tidwall/btree"
)

// writeBuffer has the writes of a step since the last commit. A nil value is a deletion. Most steps rarely scan, and a hash map with one
// sort per commit is faster for them. So writes move to a tree only at the first scan.
type writeBuffer struct {
	hashed    map[string][]byte
	ordered   btree.Map[string, []byte]
	isOrdered bool
	// expected is the size of hashed at the last commit.
	expected int
}

func (b *writeBuffer) get(key string) (value []byte, buffered bool) {
	if b.isOrdered {
		return b.ordered.Get(key)
	}
	value, buffered = b.hashed[key]
	return value, buffered
}

func (b *writeBuffer) set(key string, value []byte) {
	if b.isOrdered {
		b.ordered.Set(key, value)
		return
	}
	if b.hashed == nil {
		b.hashed = make(map[string][]byte, b.expected)
	}
	b.hashed[key] = value
}

// forget undoes the writes of a key.
func (b *writeBuffer) forget(key string) {
	delete(b.hashed, key)
	b.ordered.Delete(key)
}

// scan returns the first entries with from <= key < to, limit at most.
func (b *writeBuffer) scan(from, to string, limit int) (entries []Entry) {
	if !b.isOrdered {
		for key, value := range b.hashed {
			b.ordered.Set(key, value)
		}
		b.hashed, b.isOrdered = nil, true
	}
	b.ordered.Ascend(from, func(key string, value []byte) bool {
		if key < to && limit > 0 {
			entries = append(entries, Entry{key, value})
		}
		return key < to && len(entries) < limit
	})
	return entries
}

// all returns the entries in order, with room for a checkpoint.
func (b *writeBuffer) all() []Entry {
	entries := make([]Entry, 0, len(b.hashed)+b.ordered.Len()+1)
	for key, value := range b.hashed {
		entries = append(entries, Entry{key, value})
	}
	entries = sorted(entries)
	b.ordered.Scan(func(key string, value []byte) bool {
		entries = append(entries, Entry{key, value})
		return true
	})
	return entries
}

func (b *writeBuffer) clear() { *b = writeBuffer{expected: len(b.hashed)} }

// sorted returns entries in the order of their keys, with the same capacity. Comparing strings misses the CPU's cache, so it sorts numbers
// that have four bytes of a key above the entry's index.
func sorted(entries []Entry) []Entry {
	order := make([]uint64, len(entries))
	for n := range order {
		order[n] = uint64(n)
	}
	sortFrom(0, order, entries)
	result := make([]Entry, len(entries), cap(entries))
	for n, o := range order {
		result[n] = entries[uint32(o)]
	}
	return result
}

// sortFrom sorts entries whose keys are equal up to a length, if short ones are filled up with zeros.
func sortFrom(length int, order []uint64, entries []Entry) {
	if len(order) < 8 || length >= 64 {
		slices.SortFunc(order, func(a, b uint64) int { return strings.Compare(entries[uint32(a)].Key, entries[uint32(b)].Key) })
		return
	}
	for n, o := range order {
		key := entries[uint32(o)].Key
		order[n] = uint64(headOf(key, min(length, len(key))))<<32 | uint64(uint32(o))
	}
	slices.Sort(order)
	for len(order) > 0 {
		equal := 1
		for equal < len(order) && order[equal]>>32 == order[0]>>32 {
			equal++
		}
		sortFrom(length+4, order[:equal], entries)
		order = order[equal:]
	}
}
