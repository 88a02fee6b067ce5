package streams

import (
	"encoding/binary"
	"slices"
	"sort"

	"github.com/tidwall/btree"
)

// pagedMap is an ordered map that packs its entries into pages. A tree of entries takes twice the memory, has two pointers per entry for
// the garbage collector to follow, and misses the CPU's cache with most comparisons. Keys and values are copied in and out.
type pagedMap struct {
	// pages has each page under the least key that belongs in it. Only the first one, under "", may be empty.
	pages btree.Map[string, *page]
	// bytes is the memory of the pages and their keys.
	bytes int
	// written is the page of the last write. A commit writes in order, so the next key is likely to belong there, too.
	written *page
}

// pageBytes is the size above which a page is split, unless it has only one entry.
const pageBytes = 4 << 10

// pageOf returns the page in which a key belongs. It is nil if nothing was ever written.
func (m *pagedMap) pageOf(key string) (p *page) {
	m.pages.Descend(key, func(_ string, found *page) bool { p = found; return false })
	return p
}

// get returns nil if there is no such key.
func (m *pagedMap) get(key string) []byte {
	if p := m.pageOf(key); p != nil {
		if n, found := p.find(key); found {
			_, value := p.entry(n)
			return slices.Clone(value)
		}
	}
	return nil
}

// scan returns the first entries with from <= key < to, limit at most.
func (m *pagedMap) scan(from, to string, limit int) (entries []Entry) {
	visit := func(p *page) bool {
		for n, _ := p.search(from); n < len(p.slots); n++ {
			key, value := p.entry(n)
			if string(key) >= to || len(entries) >= limit {
				return false
			}
			entries = append(entries, Entry{string(key), slices.Clone(value)})
		}
		return true
	}
	if first := m.pageOf(from); first != nil && visit(first) {
		m.pages.Ascend(first.least, func(_ string, p *page) bool { return p == first || visit(p) })
	}
	return entries
}

// pageToWrite is pageOf for a write. It creates the first page.
func (m *pagedMap) pageToWrite(key string) *page {
	switch p := m.written; {
	case p == nil:
		m.written = m.add(&page{})
	case len(p.slots) == 0 || key < p.least || key > string(p.key(len(p.slots)-1)):
		m.written = m.pageOf(key)
	}
	return m.written
}

func (m *pagedMap) add(p *page) *page {
	m.pages.Set(p.least, p)
	m.bytes += p.bytes()
	return p
}

func (m *pagedMap) set(key string, value []byte) {
	p := m.pageToWrite(key)
	before := p.bytes()
	p.set(key, value)
	m.splitIfFull(p, before)
}

// splitIfFull also counts by how much the page has grown.
func (m *pagedMap) splitIfFull(p *page, bytesBefore int) {
	for len(p.data) > pageBytes && len(p.slots) > 1 {
		upper := m.add(p.split())
		m.splitIfFull(upper, upper.bytes())
	}
	m.bytes += p.bytes() - bytesBefore
}

func (m *pagedMap) delete(key string) {
	p := m.pageToWrite(key)
	n, found := p.find(key)
	if !found {
		return
	}
	m.bytes -= p.bytes()
	p.resize(n, 0)
	p.slots = splice(p.slots, n, n+1, 0)
	if len(p.slots) == 0 && p.least != "" {
		m.pages.Delete(p.least)
		return
	}
	m.bytes += p.bytes()
}

// page has entries in the order of their keys.
type page struct {
	// data has them without gaps, each as the length of its key (a uvarint), the key and the value.
	data  []byte
	slots []slot
	// shared is the length of a prefix that all keys have.
	shared int
	// least is its key in pagedMap.pages.
	least string
}

// bytes returns the memory of the page, with about that of its fields and its place in the tree.
func (p *page) bytes() int { return cap(p.data) + 8*cap(p.slots) + len(p.least) + 128 }

// slot says where an entry begins. head has the four bytes of its key after the shared prefix, which decide most comparisons.
type slot struct{ head, at uint32 }

func headOf[T string | []byte](key T, shared int) uint32 {
	var head [4]byte
	copy(head[:], key[shared:])
	return binary.BigEndian.Uint32(head[:])
}

// start returns where an entry begins, or the end of the data if n is the number of entries.
func (p *page) start(n int) int {
	if n == len(p.slots) {
		return len(p.data)
	}
	return int(p.slots[n].at)
}

func (p *page) entry(n int) (key, value []byte) {
	data := p.data[p.start(n):p.start(n+1)]
	length, at := binary.Uvarint(data)
	return data[at:][:length], data[at:][length:]
}

func (p *page) key(n int) []byte {
	key, _ := p.entry(n)
	return key
}

// fits reports whether the page has entries, and a key has their prefix.
func (p *page) fits(key string) bool {
	return len(p.slots) > 0 && len(key) >= p.shared && key[:p.shared] == string(p.key(0)[:p.shared])
}

// search returns the number of entries before a key, and whether the next one has that key.
func (p *page) search(key string) (n int, found bool) {
	switch {
	case p.fits(key):
		return p.find(key)
	case len(p.slots) > 0 && key > string(p.key(0)):
		return len(p.slots), false
	}
	return 0, false
}

// find is search, except that n means nothing for a key that does not fit. It usually reads no other entry than the one that it finds.
func (p *page) find(key string) (n int, found bool) {
	if len(key) < p.shared {
		return 0, false
	}
	head := headOf(key, p.shared)
	n = sort.Search(len(p.slots), func(n int) bool {
		other := p.slots[n].head
		return other > head || other == head && string(p.key(n)) >= key
	})
	return n, n < len(p.slots) && p.slots[n].head == head && string(p.key(n)) == key
}

func (p *page) set(key string, value []byte) {
	n, found := p.search(key)
	fits := found || p.fits(key)
	if !found {
		at := p.start(n)
		p.slots = splice(p.slots, n, n, 1)
		p.slots[n].at = uint32(at)
	}
	length := binary.AppendUvarint(make([]byte, 0, binary.MaxVarintLen64), uint64(len(key)))
	p.resize(n, len(length)+len(key)+len(value))
	data := p.data[p.start(n):]
	data = data[copy(data, length):]
	copy(data[copy(data, key):], value)
	if fits {
		p.slots[n].head = headOf(key, p.shared)
	} else {
		p.findPrefix()
	}
}

// resize gives an entry another size, and leaves its bytes undefined.
func (p *page) resize(n, size int) {
	from, to := p.start(n), p.start(n+1)
	if size == to-from {
		return
	}
	p.data = splice(p.data, from, to, size)
	later := p.slots[n+1:]
	for i := range later {
		later[i].at += uint32(size - (to - from))
	}
}

// findPrefix makes the shared prefix as long as it can be.
func (p *page) findPrefix() {
	first, last := p.key(0), p.key(len(p.slots)-1)
	for p.shared = 0; p.shared < min(len(first), len(last)) && first[p.shared] == last[p.shared]; {
		p.shared++
	}
	for n := range p.slots {
		p.slots[n].head = headOf(p.key(n), p.shared)
	}
}

// split moves the upper half of the entries to a new page.
func (p *page) split() *page {
	n := len(p.slots) / 2
	at := p.start(n)
	upper := &page{data: slices.Clone(p.data[at:]), slots: slices.Clone(p.slots[n:]), least: string(p.key(n))}
	for i := range upper.slots {
		upper.slots[i].at -= uint32(at)
	}
	p.data, p.slots = slices.Clone(p.data[:at]), slices.Clone(p.slots[:n])
	p.findPrefix()
	upper.findPrefix()
	return upper
}

// splice replaces s[from:to] by n undefined elements. It leaves less capacity unused than append does, and gives it back as s shrinks.
func splice[T any](s []T, from, to, n int) []T {
	size, result := len(s)-(to-from)+n, s
	if size > cap(s) || size < cap(s)/2 {
		result = append(slices.Grow([]T(nil), size+size/4), s[:from]...)
	}
	result = result[:size]
	copy(result[from+n:], s[to:])
	return result
}
