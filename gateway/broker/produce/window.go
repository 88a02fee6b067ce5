package produce

import (
	"crypto/sha256"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

// A message with an id (msg.MessageIDHeader) is not stored if a record with the same id is in the window: among the last
// message.id.window.count records of the partition that arrived within message.id.window.ms. The id is stored as a
// header of the record, so the log itself has the state. When a leader receives the first message with an id in its
// epoch, it reads the window from the log (window_read.go), and from then on keeps it in memory. The window thus
// survives everything that the log survives: leader changes, restarts and snapshots. Messages without ids cost nothing.
//
// What changes the log:
//
//   - Compaction leaves the records of the window alone (package compaction), on every replica.
//   - Retention and DeleteRecords don't wait. The id of a deleted record is known until the window is read again.
//   - The scheduler of a staging topic does wait (package delay).
//   - A link or an import appends records that don't pass through the queue, so the window is read again afterwards.
//   - The id of a record in a transaction counts once that has committed. While it is open, a message with the same id is rejected
//     with a retriable error: it is neither known to be a duplicate, nor known not to be one.
//
// Why this is correct: all messages with an id pass through the partition's queue, one entry at a time. Everything committed in
// earlier epochs is below the high watermark that a new leader starts with. Everything appended with an id in the
// current epoch passes through the window, and its append is refused in any other epoch. Within an epoch, a message
// whose append failed is either not in the log or is committed (NOT_ENOUGH_REPLICAS_AFTER_APPEND). After such an error
// the window is read again, once no other message with an id is in flight.

// messageID identifies a message id by the first bytes of its SHA-256.
type messageID [16]byte

// idOf returns what a record with an id is known by. A retry is also known by the place that it was consumed from.
func idOf(id []byte, r *record.Record) (short messageID) {
	if place := lastHeader(r, due.RetryHeader); place != nil {
		id = slices.Concat(id, []byte{'\n'}, place)
	}
	sum := sha256.Sum256(id)
	copy(short[:], sum[:])
	return short
}

// identified is the part of an Entry for records with message ids.
type identified struct {
	ids []recordID
	// built has all records, uncompressed.
	built record.Batch
	// lookedUp means that the new records are in flight, and that the others have their outcome or will get it.
	lookedUp bool
	// unreadable is why the window could not be read while the entry waited. It is set while nobody else works on the entry.
	unreadable error
	// awaited counts the records that wait for the outcome of an earlier one, and the entry's own append. The window's mu guards it.
	awaited int
}

// recordID is the message id of one record of an entry.
type recordID struct {
	id messageID
	// fresh means that the record is part of the entry's append.
	fresh bool
	// duplicates are the records with the same id that arrived while this one was in flight.
	duplicates []recordRef
}

// recordRef is a record of an entry.
type recordRef struct {
	entry *Entry
	index int
}

// Identify notes the message id and the timestamp of the entry's next record. Either all records of an entry have an id, or none. The
// topic must have a window, and Acks must be -1.
func (e *Entry) Identify(id []byte, r *record.Record) {
	e.ids = append(e.ids, recordID{id: idOf(id, r)})
	e.Records = append(e.Records, msg.AppendedRecord{Timestamp: r.Timestamp})
}

// RecordError converts the error of a msg.AppendedRecord to the format that clients receive.
func RecordError(err error) *model.Error {
	e := *model.ErrorOf(err)
	e.Retriable = e.Retriable || errors.Is(err, kerr.ConcurrentTransactions)
	return &e
}

// place is the position of the record with an id.
type place struct {
	offset, timestamp int64
	// undecided means that the record's transaction was open when the window was read.
	undecided bool
}

// seenID is an id in the order of arrival.
type seenID struct {
	id     messageID
	offset int64
	at     time.Time
}

// window holds the known message ids of a partition.
type window struct {
	mu sync.Mutex
	// epoch is the leader epoch in which the window was read. valid means that it was read and is still complete.
	epoch int32
	valid bool
	// ofCopy means that the topic has taken stored batches since it was read, or did then.
	ofCopy bool

	places   map[messageID]place
	order    []seenID
	inFlight map[messageID]recordRef
}

// ForgetIDs has the window of a partition read again when its topic takes producers. It is called for each append of stored batches.
func (all *Queues) ForgetIDs(id msg.TopicPartition) {
	all.mu.Lock()
	q := all.queues[id]
	all.mu.Unlock()
	if q != nil {
		q.window.mu.Lock()
		defer q.window.mu.Unlock()
		q.window.ofCopy = true
	}
}

// errRead means that the window has to be read first.
var errRead = errors.New("the window is not read yet")

// leaveOutKnown removes the records whose ids are known or in flight from an entry. post means that the rest is to be posted, or
// rejected as invalid. Otherwise done is the result for advance.
func (q *Queue) leaveOutKnown(e *Entry) (post, done bool) {
	view, fresh, err := q.lookUp(e)
	switch {
	case err == errRead:
		return false, q.beginReading(e, view)
	case err != nil:
		e.Refuse(err)
		return false, true
	case fresh == 0:
		e.Answer()
		return false, true
	case fresh < len(e.ids):
		e.invalid = q.rebuild(e)
	}
	return true, false
}

// lookUp decides about each record of an entry, and returns how many are now in flight. After an error it has decided nothing.
func (q *Queue) lookUp(e *Entry) (view msg.View, fresh int, err error) {
	w, now := &q.window, q.all.o.Clock.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	if view, err = q.leaderView(e, now); err != nil { // under mu, so that it has all that is no longer in flight
		return nil, 0, err
	}
	state := view.State()
	if err := q.checkWindow(e, state, now); err != nil {
		return view, 0, err
	}
	e.lookedUp, e.awaited, e.LeaderEpoch = true, 1, state.Epoch
	for i := range e.ids {
		id, out := e.ids[i].id, &e.Records[i]
		at, known := w.places[id]
		first, inFlight := w.inFlight[id]
		switch {
		case known && at.undecided:
			out.Err = msg.Errorf(kerr.ConcurrentTransactions, "publishing to partition %d of %s: the record at offset %d has the same id, "+
				"and the outcome of its transaction is not known yet; nothing was appended, try again", q.id.Partition, q.topic, at.offset)
		case known:
			out.Offset, out.Timestamp, out.Duplicate = at.offset, at.timestamp, true
		case inFlight:
			original := &first.entry.ids[first.index]
			original.duplicates = append(original.duplicates, recordRef{e, i})
			e.awaited++
		case e.invalid != nil:
			out.Err = e.invalid
		default:
			w.inFlight[id], e.ids[i].fresh = recordRef{e, i}, true
			fresh++
		}
	}
	return view, fresh, nil
}

// checkWindow returns nil if the window can decide about an entry's ids. The caller holds its mu.
func (q *Queue) checkWindow(e *Entry, state *msg.State, now time.Time) error {
	w := &q.window
	if e.unreadable != nil {
		return e.unreadable
	}
	if w.valid && w.epoch == state.Epoch && (!w.ofCopy || e.config.StoredBatches) {
		w.forget(e.config, state.HighWatermark, now)
		for i := range e.ids {
			if at := w.places[e.ids[i].id]; at.undecided && at.offset < state.LastStable { // the log has the outcome by now
				w.valid = false
			}
		}
		if w.valid {
			return nil
		}
	}
	if w.epoch == state.Epoch && len(w.inFlight) > 0 {
		return msg.Errorf(kerr.NotEnoughReplicasAfterAppend,
			"publishing to partition %d of %s: what became of earlier messages with an id is not known yet; nothing was appended, "+
				"try again", q.id.Partition, q.topic)
	}
	return errRead
}

// leaderView returns the partition's view if this node leads it, and otherwise an error.
//
// A leadership transfer ends the lease. No client retries an Unheard entry, so the entry waits in the partition in case the transfer fails.
// That is safe without a lease: the entry is deduplicated against committed records, and its append is fenced by the epoch.
func (q *Queue) leaderView(e *Entry, now time.Time) (msg.View, error) {
	if to, hosted := q.all.o.Directory.Partition(q.id); hosted {
		view, node := to.View(), q.all.o.Node
		if s := view.State(); s.ServesAsLeader(node, now) || e.Unheard && s.Leads(node) && s.LeadershipMoves() {
			return view, nil
		}
	}
	return nil, msg.Errorf(kerr.NotLeaderForPartition,
		"publishing to partition %d of %s: this node does not lead it; nothing was appended, try again", q.id.Partition, q.topic)
}

// rebuild replaces an entry's batch with one of only its fresh records.
func (q *Queue) rebuild(e *Entry) error {
	var fresh []record.Record
	i := 0
	for r, err := range e.built.Records() {
		if err != nil {
			return q.rejection(validate.RefuseError(err))
		}
		if e.ids[i].fresh {
			fresh = append(fresh, r)
		}
		i++
	}
	return q.admitBuilt(e, record.BuildTimed(fresh))
}

// settle records the outcome of an entry's append, and passes it on to the duplicates. It returns the entries that are complete now.
func (w *window) settle(e *Entry, now time.Time) (complete []*Entry) {
	if !e.lookedUp {
		for i := range e.Records {
			e.Records[i].Err = e.Err
		}
		return []*Entry{e}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	resolve := func(e *Entry) {
		if e.awaited--; e.awaited == 0 {
			complete = append(complete, e)
		}
	}
	resolve(e)
	offset := e.Base
	for i := range e.ids {
		m, out := &e.ids[i], &e.Records[i]
		if !m.fresh {
			continue
		}
		if w.inFlight[m.id].entry == e {
			delete(w.inFlight, m.id)
		}
		if out.Err = e.Err; e.Err == nil {
			if out.Offset = offset; e.AppendTime >= 0 {
				out.Timestamp = e.AppendTime
			}
			w.add(m.id, place{offset: offset, timestamp: out.Timestamp}, now)
			offset++
		}
		for _, d := range m.duplicates {
			d.entry.Records[d.index] = msg.AppendedRecord{Offset: out.Offset, Timestamp: out.Timestamp, Duplicate: e.Err == nil, Err: e.Err}
			resolve(d.entry)
		}
	}
	if e.Err != nil && !provesNoAppend(e.Err) {
		w.valid = false
	}
	return complete
}

// provesNoAppend reports whether a partition's error leaves no doubt. Conflicts of conditional writes are frequent.
func provesNoAppend(err error) bool {
	return errors.Is(err, kerr.NotEnoughReplicas) || errors.Is(err, kerr.OffsetOutOfRange) || errors.Is(err, kerr.PolicyViolation)
}

func (w *window) add(id messageID, at place, now time.Time) {
	w.places[id] = at
	w.order = append(w.order, seenID{id, at.offset, now})
}

// forget removes the ids that have left the window by count or by time.
func (w *window) forget(config *msg.TopicConfig, end int64, now time.Time) {
	n := 0
	for n < len(w.order) && (w.order[n].offset < end-config.MessageIDCount || now.Sub(w.order[n].at) > config.MessageIDTime) {
		if old := w.order[n]; w.places[old.id].offset == old.offset {
			delete(w.places, old.id)
		}
		n++
	}
	w.order = w.order[n:]
}
