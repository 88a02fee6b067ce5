package orphans

import (
	"cmp"
	"crypto/sha256"
	"maps"
	"slices"
)

// Key is the hash of a record's key.
type Key [16]byte

// KeyOf hashes a key.
func KeyOf(key []byte) Key {
	sum := sha256.Sum256(key)
	return Key(sum[:len(Key{})])
}

// Value is an orphan, with what its finder has to remember of it.
type Value[T any] struct {
	// Offset is the lowest one that it can have had in the other log.
	Offset int64
	Detail T
}

// Set has the orphans among the records so far. These must have keys, and come in the order of their log.
type Set[T any] map[Key]Value[T]

// Add notes a record that the other log lacks.
func (s Set[T]) Add(key Key, offset int64, tombstone bool, detail T) {
	if tombstone {
		s.Replace(key)
	} else {
		s[key] = Value[T]{offset, detail}
	}
}

// Replace notes a record that accounts for the earlier ones with its key.
func (s Set[T]) Replace(key Key) { delete(s, key) }

// Deleted returns the orphans that retention can't have removed, sorted by offset. start is the start of the other log, which must be
// looked up after that log was read.
func (s Set[T]) Deleted(start int64) []Value[T] {
	all := slices.SortedFunc(maps.Values(s), func(a, b Value[T]) int { return cmp.Compare(a.Offset, b.Offset) })
	return slices.DeleteFunc(all, func(v Value[T]) bool { return v.Offset < start })
}
