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
	slices.SortFunc(entries, func(a, b Entry) int { return strings.Compare(a.Key, b.Key) })
	b.ordered.Scan(func(key string, value []byte) bool {
		entries = append(entries, Entry{key, value})
		return true
	})
	return entries
}

func (b *writeBuffer) clear() { *b = writeBuffer{expected: len(b.hashed)} }
