package immutable

import (
	"hash/maphash"
	"iter"
)

// Map is a persistent hash trie. It is a value: Set and Delete don't affect copies that were made before. The zero value is empty.
//
// Its shape depends only on its keys, so reflect.DeepEqual compares contents. The order of iteration differs between processes.
type Map[K comparable, V any] struct {
	root *node[K, V]
	size int
}

// node is an entry, or has children with at least two entries below them. It never changes.
type node[K comparable, V any] struct {
	children *[fanout]*node[K, V]
	key      K
	value    V
}

const (
	digitBits  = 4
	fanout     = 1 << digitBits
	hashDigits = 64 / digitBits
)

// seed is random, since clients choose the keys.
var seed = maphash.MakeSeed()

// path leads from the root to a key.
type path[K comparable] struct {
	key  K
	hash uint64
}

func pathTo[K comparable](key K) path[K] { return path[K]{key, maphash.Comparable(seed, key)} }

// digit returns the child to take at a depth. Keys with the same hash are told apart by further hashes.
func (p *path[K]) digit(depth int) uint64 {
	if depth < hashDigits {
		return p.hash >> (depth * digitBits) % fanout
	}
	return maphash.Comparable(seed, path[K]{p.key, uint64(depth)}) % fanout
}

// Len returns the number of entries.
func (m Map[K, V]) Len() int { return m.size }

// Same reports whether one map is an unchanged copy of the other.
func (m Map[K, V]) Same(other Map[K, V]) bool { return m.root == other.root }

// Get returns the value of a key.
func (m Map[K, V]) Get(key K) (value V, ok bool) {
	n := m.root
	if n != nil && n.children != nil {
		p := pathTo(key)
		for depth := 0; n != nil && n.children != nil; depth++ {
			n = n.children[p.digit(depth)]
		}
	}
	if n == nil || n.key != key {
		return value, false
	}
	return n.value, true
}

// At returns the value of a key, or the zero value.
func (m Map[K, V]) At(key K) V {
	value, _ := m.Get(key)
	return value
}

// Has reports whether there is a key.
func (m Map[K, V]) Has(key K) bool {
	_, ok := m.Get(key)
	return ok
}

// Set adds or replaces an entry.
func (m *Map[K, V]) Set(key K, value V) {
	if !m.Has(key) {
		m.size++
	}
	m.root = m.root.replace(pathTo(key), 0, &node[K, V]{key: key, value: value})
}

// Delete removes a key, if it is there.
func (m *Map[K, V]) Delete(key K) {
	if m.Has(key) {
		m.size--
		m.root = m.root.replace(pathTo(key), 0, nil)
	}
}

// replace returns a trie like n that has entry, which may be nil, at the end of a path.
func (n *node[K, V]) replace(p path[K], depth int, entry *node[K, V]) *node[K, V] {
	if n == nil || n.children == nil && n.key == p.key {
		return entry
	}
	children, at := n.spread(depth), p.digit(depth)
	children[at] = children[at].replace(p, depth+1, entry)
	var last *node[K, V]
	count := 0
	for _, child := range children {
		if child != nil {
			last, count = child, count+1
		}
	}
	if count == 1 && last.children == nil {
		return last
	}
	return &node[K, V]{children: &children}
}

// spread returns a copy of a node's children. An entry counts as its own only child.
func (n *node[K, V]) spread(depth int) (children [fanout]*node[K, V]) {
	if n.children != nil {
		return *n.children
	}
	p := pathTo(n.key)
	children[p.digit(depth)] = n
	return children
}

// Keys iterates over the keys.
func (m Map[K, V]) Keys() iter.Seq[K] { return m.ChangedSince(Map[K, V]{}) }

// Values iterates over the values.
func (m Map[K, V]) Values() iter.Seq[V] {
	return func(yield func(V) bool) {
		walkChanged(m.root, nil, 0, func(n *node[K, V]) bool { return yield(n.value) })
	}
}

// ChangedSince iterates over the keys that only one of the maps has, and those that were set again, even to the same value.
func (m Map[K, V]) ChangedSince(old Map[K, V]) iter.Seq[K] {
	return func(yield func(K) bool) {
		walkChanged(m.root, old.root, 0, func(n *node[K, V]) bool { return yield(n.key) })
	}
}

// walkChanged visits one entry for each key whose entry the tries don't share, until visit returns false.
func walkChanged[K comparable, V any](a, b *node[K, V], depth int, visit func(*node[K, V]) bool) bool {
	if a == nil {
		a, b = b, a
	}
	if a == b {
		return true
	}
	if a.children == nil && (b == nil || b.children == nil && a.key == b.key) {
		return visit(a)
	}
	var others [fanout]*node[K, V]
	if b != nil {
		others = b.spread(depth)
	}
	for i, child := range a.spread(depth) {
		if child != others[i] && !walkChanged(child, others[i], depth+1, visit) {
			return false
		}
	}
	return true
}
