package queue

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Settings are a group's configs.
type Settings struct {
	// Lock is how long a member keeps a record, and MaxLocks how many records all members together may hold.
	Lock     time.Duration
	MaxLocks int
	// DeliveryLimit is the number of deliveries after which a record is given up.
	DeliveryLimit int
	// Backoff is the pause after a record's first delivery. It doubles with each further one, up to MaxBackoff.
	Backoff, MaxBackoff time.Duration
	// Ordered delivers the records of a key one after the other. It can't change in the life of a queue.
	Ordered bool
	// DeadLetters keeps a record that is given up until Archive is called for it.
	DeadLetters bool
	// Renews allows members to renew their locks.
	Renews bool
}

const (
	// maxUnfinished limits the records that a queue knows and that are not finished.
	maxUnfinished = 65_536
	// maxRanges is the size of the saved state, in ranges of offsets, from which on no further records are added.
	maxRanges = 4096
	// leastRoom keeps a full queue from having a batch decoded again for each record that is finished.
	leastRoom = 1024
)

type phase uint8

const (
	finished phase = iota
	blocked
	ready
	locked
	delayed
	rejected  // dying
	exhausted // dying
	phases
)

// entry is a record.
type entry struct {
	offset int64
	// until is when the lock or the delay ends, in milliseconds since 1970. A blocked record keeps the delay that it was saved with.
	until      int64
	key        Key
	holder     uint32
	deliveries uint8
	phase      phase
	endsBatch  bool
}

// Queue is the state of a share-partition. It is not safe for concurrent use.
type Queue struct {
	settings Settings
	// entries has the unfinished records before next in the order of their offsets, and some finished ones between them.
	entries []entry
	counts  [phases]int
	// next is the first offset that has not been read, and delivered the offset after the highest that was ever delivered.
	next, delivered int64
	// firstReady is at most the offset of the first ready record, and due at most the earliest until of locked and delayed ones.
	firstReady, due int64

	holders holders
	order   order
	// reasons has what members said about the dying records that they rejected.
	reasons map[int64]string
	// restoring has the saved ranges that have not been read yet.
	restoring []span

	changed bool
	// ranges is the size of the last saved state.
	ranges int
	totals Totals
	tally  Tally
}

// Tally counts what has happened to records.
type Tally struct {
	Delivered, Accepted, Released, Rejected, Expired int64
	// DeadLettered and Dropped count the records that were given up, with and without a dead letter.
	DeadLettered, Dropped int64
}

// Add adds another tally.
func (t *Tally) Add(o Tally) {
	*t = Tally{t.Delivered + o.Delivered, t.Accepted + o.Accepted, t.Released + o.Released, t.Rejected + o.Rejected, t.Expired + o.Expired,
		t.DeadLettered + o.DeadLettered, t.Dropped + o.Dropped}
}

// TakeTally returns the counts since the previous call.
func (q *Queue) TakeTally() Tally {
	t := q.tally
	q.tally = Tally{}
	return t
}

// Counts are the numbers of unfinished records that have been read, by their state.
type Counts struct{ Blocked, Ready, Locked, Delayed, Dying int }

// Counts returns the current numbers.
func (q *Queue) Counts() Counts {
	c := &q.counts
	return Counts{c[blocked], c[ready], c[locked], c[delayed], c[rejected] + c[exhausted]}
}

// Configure changes the settings, except for Ordered. Locks and delays keep their ends.
func (q *Queue) Configure(s Settings) {
	s.Ordered = q.settings.Ordered
	q.settings = s
	q.dropDying()
}

// Next returns the offset at which to read the log.
func (q *Queue) Next() int64 { return q.next }

// Unfinished returns the number of unfinished records that have been read.
func (q *Queue) Unfinished() int { return len(q.entries) - q.counts[finished] }

// Full reports whether no more of the log should be read.
func (q *Queue) Full() bool { return q.Unfinished() > maxUnfinished-leastRoom || q.ranges >= maxRanges }

// Add takes note of a record of the log, and of the fact that there is none between Next and it. An offset before Next is ignored.
// key matters only with key order. endsBatch is set for the last record of a batch. Add returns false if the queue has no room.
func (q *Queue) Add(offset int64, key Key, endsBatch bool) bool {
	if q.advance(offset); offset != q.next {
		return true
	}
	e, to := entry{offset: offset, endsBatch: endsBatch}, ready
	if q.Restoring() {
		saved := &q.restoring[0]
		e.deliveries, e.until, to = saved.deliveries, saved.until, saved.phase
	} else if q.Unfinished() >= maxUnfinished {
		return false
	}
	q.entries = append(q.entries, e)
	added := &q.entries[len(q.entries)-1]
	q.admit(added, key, to)
	if q.advance(offset + 1); to >= rejected && !q.settings.DeadLetters {
		q.giveUp(added, to)
		q.tidy()
	}
	return true
}

// Skip takes note that the log has no record to deliver between Next and an offset.
func (q *Queue) Skip(to int64) {
	if to > q.next {
		q.advance(to)
		q.changed = q.changed || q.counts[ready]+q.counts[blocked] == 0 // or the lag would never reach 0 behind a marker
	}
}

// Deadline returns when Tick may have something to do, or the zero time.
func (q *Queue) Deadline() time.Time {
	if q.counts[locked]+q.counts[delayed] == 0 {
		return time.Time{}
	}
	return time.UnixMilli(q.due)
}

// Tick ends the locks and the delays that are over.
func (q *Queue) Tick(now time.Time) {
	ms := now.UnixMilli()
	if ms < q.due {
		return
	}
	q.due = math.MaxInt64
	for i := range q.entries {
		switch e := &q.entries[i]; {
		case e.phase != locked && e.phase != delayed:
		case e.until > ms:
			q.due = min(q.due, e.until)
		case e.phase == delayed:
			q.set(e, ready, 0)
		default:
			q.tally.Expired++
			q.retry(e, now, q.backoff(e))
		}
	}
	q.tidy()
}

// set moves a record to a phase.
func (q *Queue) set(e *entry, to phase, until int64) {
	if e.phase == locked && to != locked {
		q.holders.release(e.holder)
	}
	q.counts[e.phase]--
	q.counts[to]++
	e.phase, e.until = to, until
	switch to {
	case ready:
		q.firstReady = min(q.firstReady, e.offset)
	case locked, delayed:
		q.due = min(q.due, until)
	case finished:
		q.order.finish(e.key)
		q.changed = true
	}
}

// after returns the first millisecond that is at least d after now.
func after(now time.Time, d time.Duration) int64 {
	return now.Add(d + time.Millisecond - 1).UnixMilli()
}

// search returns the index of the first entry at or after an offset.
func (q *Queue) search(offset int64) int {
	at, _ := slices.BinarySearchFunc(q.entries, offset, func(e entry, offset int64) int { return cmp.Compare(e.offset, offset) })
	return at
}

// find returns an unfinished record, or nil.
func (q *Queue) find(offset int64) *entry {
	if at := q.search(offset); at < len(q.entries) && q.entries[at].offset == offset && q.entries[at].phase != finished {
		return &q.entries[at]
	}
	return nil
}

// start returns the offset before which all records are finished.
func (q *Queue) start() int64 {
	if len(q.entries) > 0 {
		return q.entries[0].offset
	}
	return q.next
}

// tidy removes finished entries: those at the front always, and the others once they are the majority.
func (q *Queue) tidy() {
	for len(q.entries) > 0 && q.entries[0].phase == finished {
		q.entries = q.entries[1:]
		q.counts[finished]--
	}
	if len(q.entries) == 0 {
		q.entries = nil
	} else if q.counts[finished] > len(q.entries)/2 {
		q.entries = slices.DeleteFunc(q.entries, func(e entry) bool { return e.phase == finished })
		q.counts[finished] = 0
	}
}
