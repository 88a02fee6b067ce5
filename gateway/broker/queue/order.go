package queue

import "hash/fnv"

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
	// behind has an entry for each key that has a record under way, with the offsets of those that are blocked.
	behind map[Key][]int64
	// freed has the keys whose record is finished, but could come again after a failover. The first saving are in the last Save.
	freed  []Key
	saving int
}

func (o *order) finish(key Key) {
	if key != 0 {
		o.freed = append(o.freed, key)
	}
}

// admit gives a new entry its key and its first phase, unless an earlier record with that key is under way.
func (q *Queue) admit(e *entry, key Key, to phase) {
	q.counts[e.phase]++
	if key != 0 && q.settings.Ordered {
		switch waiting, busy := q.order.behind[key]; {
		case !busy:
			e.key, q.order.behind[key] = key, nil
		case to < rejected: // a dying record is not delivered any more, and needs no turn
			e.key, q.order.behind[key], to = key, append(waiting, e.offset), blocked
		}
	}
	q.set(e, to, e.until)
}

// Saved tells the queue that the result of the last Save is durable.
func (q *Queue) Saved() {
	o := &q.order
	for _, key := range o.freed[:o.saving] {
		waiting := o.behind[key]
		if len(waiting) == 0 {
			delete(o.behind, key)
			continue
		}
		o.behind[key] = waiting[1:]
		if e := q.find(waiting[0]); e.until > 0 {
			q.set(e, delayed, e.until)
		} else {
			q.set(e, ready, 0)
		}
	}
	o.freed, o.saving = o.freed[:copy(o.freed, o.freed[o.saving:])], 0
}
