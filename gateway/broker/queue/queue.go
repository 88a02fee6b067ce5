package queue

import (
	"math"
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
	maxUnfinished = 131_072
	// leastRoom keeps a full queue from having a batch decoded again for each record that is finished.
	leastRoom = 1024
)

// phase is stored as its number.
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
	until int64
	key   Key
	// holder is the number of a locked record's member. After its lock has expired, it is that member's lapsedMark until the next delivery.
	holder uint32
	// batch is the same for neighbours from one batch.
	batch      uint32
	deliveries uint8
	phase      phase
	// released is set if members have released it after each of its failed deliveries, so it has crashed none. It is not saved.
	released bool
	// postponed is by how many offsets a reopened record's place among those of its key is moved back. It is 0 once it has the turn.
	postponed uint32
}

// Queue is the state of a share-partition. It is not safe for concurrent use.
type Queue struct {
	settings Settings
	// table has the unfinished records before next, except for those in backlogs.
	table
	// next is the first offset that has not been read. Nothing that has to be saved has happened to the records from touched on.
	next, touched int64
	logStart      int64
	// due is at most the earliest until of locked and delayed records.
	due     int64
	batches uint32
	// checked is where CheckRetries continues.
	checked int64

	holders  holders
	order    order
	backlogs backlogs
	// depth is keyDepth, except in tests.
	depth int
	// reasons has what members said about the dying records that they rejected.
	reasons map[int64]string
	// restoring has the saved records that have not been read yet. Their holders are indexes of savedHolders.
	restoring    []entry
	savedHolders []string
	// handedOver is when the locks were saved, by the clock of their node.
	handedOver int64

	journal journal
	totals  Totals
	tally   Tally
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
	return Counts{c[blocked] + q.backlogs.records, c[ready], c[locked], c[delayed], c[rejected] + c[exhausted]}
}

// Configure changes the settings, except for Ordered. Locks and delays keep their ends.
func (q *Queue) Configure(s Settings) {
	s.Ordered = q.settings.Ordered
	q.settings = s
	q.dropDying()
}

// Next returns the offset at which to read the log.
func (q *Queue) Next() int64 { return q.next }

// Size returns how many unfinished records take memory. A backlog counts as two.
func (q *Queue) Size() int { return q.unfinished + 2*len(q.backlogs.byKey) }

// Full reports whether no more of the log should be read.
func (q *Queue) Full() bool {
	return q.unfinished > maxUnfinished-leastRoom || q.hasEnoughBlocked()
}

// NeedsKeys reports whether Add has to be told the keys. Backlogs outlast the key order that they were made for.
func (q *Queue) NeedsKeys() bool { return q.settings.Ordered || len(q.backlogs.byKey) > 0 }

// Add takes note of a record of the log, and of the fact that there is none between Next and it. An offset before Next is ignored.
// endsBatch is set for the last record of a batch. Add returns false if the queue has no room.
func (q *Queue) Add(offset int64, key Key, endsBatch bool) bool {
	q.advance(offset)
	switch {
	case offset != q.next:
	case q.Restoring():
		q.restoreFirst(key)
	case q.unfinished >= maxUnfinished:
		return false
	case !q.addToBacklog(offset, key):
		q.admit(entry{offset: offset, key: key, phase: ready})
	}
	q.advance(offset + 1)
	if endsBatch {
		q.batches++
	}
	return true
}

// Skip takes note that the log has no record to deliver between Next and an offset.
func (q *Queue) Skip(to int64) {
	if to > q.next {
		q.advance(to)
		if q.countFrom(q.touched) == 0 {
			q.journal.changed = true // or the lag would never reach 0 behind a marker
		}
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
	for _, b := range q.blocks {
		if b.due <= ms {
			q.tickBlock(b, now)
		}
		q.due = min(q.due, b.due)
	}
	q.tidy()
}

func (q *Queue) tickBlock(b *block, now time.Time) {
	ms := now.UnixMilli()
	b.due = math.MaxInt64
	for i := range b.entries {
		switch e := &b.entries[i]; {
		case e.phase != locked && e.phase != delayed:
		case e.until > ms:
			b.due = min(b.due, e.until)
		case e.phase == delayed:
			q.set(e, ready, 0)
		default:
			q.tally.Expired++
			last := lapsedMark(q.holders.byNumber[e.holder].member)
			q.retry(e, now, q.backoff(e))
			e.holder, e.released = last, false
		}
	}
}

// set moves a record to a phase.
func (q *Queue) set(e *entry, to phase, until int64) {
	if e.phase == locked && to != locked {
		q.holders.release(e.holder)
		e.holder = 0
	}
	q.move(e, to, until)
	switch to {
	case locked, delayed:
		q.due = min(q.due, until)
	case finished:
		q.leaveChain(e)
		q.noteChange(e)
	}
}

// after returns the first millisecond that is at least d after now.
func after(now time.Time, d time.Duration) int64 {
	return now.Add(d + time.Millisecond - 1).UnixMilli()
}

// start returns the offset before which all records are finished.
func (q *Queue) start() int64 {
	start := q.firstBetween(0, q.next)
	for _, b := range q.backlogs.wanted { // each of the others is behind a record of the table
		start = min(start, b.first)
	}
	return start
}
