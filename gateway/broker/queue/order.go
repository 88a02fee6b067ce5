package queue

import (
	"cmp"
	"hash/fnv"
	"slices"
)

// Key is the hash of a record's key, or 0 for a record without one, which is unordered. Two keys with the same hash wait for each other.
type Key uint64

// KeyOf returns the hash of a key, which is nil for none.
func KeyOf(key []byte) Key {
	if key == nil {
		return 0
	}
	h := fnv.New64a()
	h.Write(key)
	return Key(max(h.Sum64(), 1))
}

// order lets one record of each key through. Keys are not bound to members.
type order struct {
	// chains has an entry for each key that has a record under way.
	chains map[Key]chain
	// freed has the keys whose record is finished, but could come again after a failover. The first saving are in the last Save.
	freed  []Key
	saving int
}

// chain is the records of a key that are in the table.
type chain struct {
	// head is the offset of the one whose turn it is, or a constant below. waiting has those that are blocked, in ascending order.
	head    int64
	waiting []place
}

// headUnsaved means that the key is freed, and headVacant that the record whose turn it is may not be in the table yet.
const headUnsaved, headVacant = -1, -2

// place orders the records of a key. turn is the offset, except for a postponed record.
type place struct{ turn, offset int64 }

func (e *entry) place() place { return place{e.offset + int64(e.postponed), e.offset} }

// countBefore returns how many records wait before a place.
func (c chain) countBefore(p place) int {
	n, _ := slices.BinarySearchFunc(c.waiting, p, func(a, b place) int {
		return cmp.Or(cmp.Compare(a.turn, b.turn), cmp.Compare(a.offset, b.offset))
	})
	return n
}

// countBeforeBacklog returns how many records of a key wait in the table, without those that are postponed behind its backlog's first.
func (q *Queue) countBeforeBacklog(key Key) int {
	c := q.order.chains[key]
	if b := q.backlogs.byKey[key]; b != nil {
		return c.countBefore(place{b.first, b.first})
	}
	return len(c.waiting)
}

// admit adds a record to the table. It gets its phase unless it is postponed, or another record with its key comes first.
func (q *Queue) admit(e entry) *entry {
	to := e.phase
	if !q.settings.Ordered || e.key == 0 {
		e.key, e.postponed = 0, 0
	} else {
		c, busy := q.order.chains[e.key]
		if !busy {
			c.head = headVacant
		}
		switch at := c.countBefore(e.place()); {
		case c.head == headVacant && at == 0 && e.postponed == 0:
			q.order.chains[e.key] = chain{e.offset, c.waiting}
		case to < rejected:
			c.waiting = slices.Insert(c.waiting, at, e.place())
			q.order.chains[e.key], e, to = c, e.unlocked(), blocked
		default: // a dying record is not delivered any more, and needs no turn
			e.key = 0
		}
	}
	e.batch = q.batches
	added := q.insert(e)
	q.set(added, to, e.until)
	return added
}

// fillVacancy gives a vacant turn to the first record that waits, unless an earlier one may have yet to be read.
func (q *Queue) fillVacancy(key Key) {
	switch c := q.order.chains[key]; {
	case c.head != headVacant || q.Restoring():
	case len(c.waiting) == 0:
		delete(q.order.chains, key)
	case q.countBeforeBacklog(key) > 0:
		e := q.find(c.waiting[0].offset)
		q.order.chains[key] = chain{e.offset, c.waiting[1:]}
		if e.postponed > 0 {
			e.postponed = 0
			q.noteChange(e)
		}
		if e.until > 0 {
			q.set(e, delayed, e.until)
		} else {
			q.set(e, ready, 0)
		}
	}
}

// leaveChain is for a record that is finished.
func (q *Queue) leaveChain(e *entry) {
	if e.key == 0 {
		return
	}
	c := q.order.chains[e.key]
	switch at := c.countBefore(e.place()); {
	case c.head == e.offset:
		c.head, q.order.freed = headUnsaved, append(q.order.freed, e.key)
	case at == 0:
		c.waiting = c.waiting[1:]
	default:
		c.waiting = slices.Delete(c.waiting, at, at+1)
	}
	q.order.chains[e.key] = c
	if b := q.backlogs.byKey[e.key]; b != nil && q.isDry(e.key) {
		q.backlogs.wanted[e.key] = b
	}
}

// isDry reports whether the table has no record of a key's chain that comes before its backlog.
func (q *Queue) isDry(key Key) bool {
	c, busy := q.order.chains[key]
	return !busy || c.head < 0 && q.countBeforeBacklog(key) == 0
}

// Saved tells the queue that the last state that was taken is durable.
func (q *Queue) Saved() {
	o := &q.order
	for _, key := range o.freed[:o.saving] {
		o.chains[key] = chain{headVacant, o.chains[key].waiting}
		q.fillVacancy(key)
	}
	o.freed, o.saving = o.freed[:copy(o.freed, o.freed[o.saving:])], 0
	q.journal.unconfirmed = false
}

// Blocker is a record behind which others with its key wait.
type Blocker struct {
	Key    Key
	Offset int64
	// Failures is the number of its deliveries that have failed, and Behind that of the records that are known to wait.
	Failures, Behind int
}

// WorstBlocker returns the record with the most others behind it, or the zero value. It looks at all keys.
func (q *Queue) WorstBlocker() (worst Blocker) {
	if q.Counts().Blocked == 0 {
		return worst
	}
	for key, c := range q.order.chains {
		if c.head < 0 && len(c.waiting) > 0 {
			c = chain{c.waiting[0].offset, c.waiting[1:]}
		}
		behind := len(c.waiting)
		if b := q.backlogs.byKey[key]; b != nil {
			behind += b.records
		}
		if c.head >= 0 && (behind > worst.Behind || behind == worst.Behind && c.head < worst.Offset) {
			worst = Blocker{key, c.head, int(q.find(c.head).unlocked().deliveries), behind}
		}
	}
	return worst
}
