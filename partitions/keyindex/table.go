package keyindex

import "github.com/troupe/troupe/actors/msg"

// table is a hash table with linear probing. Unlike a map, it tells where a key will be, so a load can wait for the cache misses of many
// keys at once. It doubles when four fifths are in use, and never shrinks. The zero value is empty.
type table struct {
	slots []slot
	count int
}

// slot takes 20 bytes, as all its fields have 32 bits. The zero value is free.
type slot struct {
	key msg.KeyHash
	// next is the key's offset plus one.
	next [2]uint32
}

const leastSlots = 2

// offset returns msg.Absent for a free slot.
func (s *slot) offset() int64 { return (int64(s.next[0]) | int64(s.next[1])<<32) - 1 }
func (s *slot) free() bool    { return s.next == [2]uint32{} }

// home returns the slot at which the search for a key begins. It ascends with the hash, so growing reads and writes in order.
func (t *table) home(key msg.KeyHash) int { return int(uint64(key[1]) * uint64(len(t.slots)) >> 32) }

// wrap returns the index of a slot, or the distance between two, modulo the size.
func (t *table) wrap(i int) int { return i & (len(t.slots) - 1) }

// search returns the slot of a key, or the free one that it would get. The table must have slots.
func (t *table) search(key msg.KeyHash) int {
	i := t.home(key)
	for !t.slots[i].free() && t.slots[i].key != key {
		i = t.wrap(i + 1)
	}
	return i
}

// get returns the offset of a key, or msg.Absent.
func (t *table) get(key msg.KeyHash) int64 {
	if t.count == 0 {
		return msg.Absent
	}
	return t.slots[t.search(key)].offset()
}

// touch reads the memory where a key belongs. The caller has to store the result, or the compiler removes the read.
func (t *table) touch(key msg.KeyHash) uint32 {
	if t.count == 0 {
		return 0
	}
	i := t.home(key)
	return t.slots[i].key[0] + t.slots[t.wrap(i+3)].key[0] // many searches reach the next cache line
}

// set sets the offset of a key, or removes it for msg.Absent.
func (t *table) set(key msg.KeyHash, offset int64) {
	if t.slots == nil {
		t.slots = make([]slot, leastSlots)
	}
	i := t.search(key)
	switch known := !t.slots[i].free(); {
	case offset == msg.Absent && known:
		t.remove(i)
		return
	case offset == msg.Absent:
		return
	case !known:
		if t.count++; t.count*5 > len(t.slots)*4 {
			t.grow()
			i = t.search(key)
		}
	}
	t.slots[i] = slot{key, [2]uint32{uint32(offset + 1), uint32((offset + 1) >> 32)}}
}

func (t *table) grow() {
	old := t.slots
	t.slots = make([]slot, 2*len(old))
	clear(t.slots) // a fresh page that is read before it is written faults twice
	for i := range old {
		if s := &old[i]; !s.free() {
			t.slots[t.search(s.key)] = *s
		}
	}
}

// remove frees a slot, and moves the keys back whose searches would otherwise end there.
func (t *table) remove(hole int) {
	for i := t.wrap(hole + 1); !t.slots[i].free(); i = t.wrap(i + 1) {
		if t.wrap(i-t.home(t.slots[i].key)) >= t.wrap(i-hole) {
			t.slots[hole], hole = t.slots[i], i
		}
	}
	t.slots[hole] = slot{}
	t.count--
}

// removeBefore removes the keys whose offsets are lower than start.
func (t *table) removeBefore(start int64) {
	for i := range t.slots {
		for !t.slots[i].free() && t.slots[i].offset() < start {
			t.remove(i)
		}
	}
}
