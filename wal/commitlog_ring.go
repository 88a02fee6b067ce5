package wal

// cyclePlace is where a cycle of the commit log is, or would be.
type cyclePlace struct {
	number uint64
	offset int64
	total  int64 // bytes that were written or skipped before it since the start
}

// commitRing manages the space of the commit log. Cycles follow each other, and one that would reach beyond the end of the file
// begins at its start. The file may grow at any time.
type commitRing struct {
	size int64
	// The cycles from tail up to but not including head are needed after a crash.
	tail, head cyclePlace
	// gapBefore is the number after that of the last failed write. Replay would end there, so nothing is written until tail has
	// reached it.
	gapBefore uint64
	isFull    bool // the last cycle had no room
	isClosed  bool // no cycle gets room until reset
}

func newCommitRing(size int64) commitRing {
	return commitRing{size: size, tail: cyclePlace{number: 1}, head: cyclePlace{number: 1}}
}

func (r *commitRing) isEmpty() bool { return r.head.number == r.tail.number }

func (r *commitRing) used() int64 { return r.head.total - r.tail.total }

// wrapped reports whether the head has gone back to the start of the file, and the tail not yet.
func (r *commitRing) wrapped() bool { return r.used() > 0 && r.head.offset <= r.tail.offset }

// free returns the bytes that can be written before the head reaches the tail.
func (r *commitRing) free() int64 {
	if r.wrapped() {
		return r.tail.offset - r.head.offset
	}
	return r.size - r.used()
}

// place returns where the next cycle goes, if there is room for its n bytes.
func (r *commitRing) place(n int64) (at cyclePlace, ok bool) {
	at = r.head
	switch {
	case r.isClosed || r.tail.number < r.gapBefore:
	case r.wrapped():
		ok = at.offset+n <= r.tail.offset
	case at.offset+n <= r.size:
		ok = true
	default:
		at.offset, at.total = 0, at.total+r.size-at.offset
		ok = n <= r.tail.offset
	}
	r.isFull = !ok
	return at, ok
}

// advance records that a cycle of n bytes was written where place said.
func (r *commitRing) advance(at cyclePlace, n int64) {
	r.head = cyclePlace{at.number + 1, at.offset + n, at.total + n}
}

// skip records that a write has failed. Its number is not used again, since the disk may have the cycle after all.
func (r *commitRing) skip() {
	r.head.number++
	r.gapBefore, r.isFull = r.head.number, true
}

// reset records that the file of an empty ring has no blocks any more. Replay looks for the next cycle at its start.
func (r *commitRing) reset() {
	r.head.offset = 0
	r.size, r.tail, r.isClosed = 0, r.head, false
}

// release frees the cycles before an earlier head.
func (r *commitRing) release(upTo cyclePlace) { r.tail, r.isFull = upTo, false }
