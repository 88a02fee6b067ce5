package publish

import (
	"crypto/sha256"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
)

// A message with an id (protocol.MessageID) is not stored if a record with the same id is in the window: among the last
// message.id.window.count records of the partition that arrived within message.id.window.ms. The id is stored as a
// header of the record, so the log itself has the state. When a leader receives the first message with an id in its
// epoch, it reads the window from the log (window_read.go), and from then on keeps it in memory. The window thus
// survives everything that the log survives: leader changes, restarts and snapshots. Messages without ids cost nothing.
//
// What changes the log:
//
//   - Compaction leaves the records of the window alone (package compaction), on every replica.
//   - Retention and DeleteRecords don't wait. The id of a deleted record is known until the window is read again.
//   - The id of a record in a transaction counts once that has committed. While it is open, a message with the same id is rejected
//     with a retriable error: it is neither known to be a duplicate, nor known not to be one.
//
// Why this is correct: all messages with an id pass through one goroutine on the leader's node. Everything committed in
// earlier epochs is below the high watermark that a new leader starts with. Everything appended with an id in the
// current epoch passes through the window, and its append is refused in any other epoch. Within an epoch, a message
// whose append failed is either not in the log or is committed (NOT_ENOUGH_REPLICAS_AFTER_APPEND). After such an error
// the window is read again, once no other message with an id is in flight.

// messageID identifies a message id by the first bytes of its SHA-256.
type messageID [16]byte

func idOf(id []byte) (short messageID) {
	sum := sha256.Sum256(id)
	copy(short[:], sum[:])
	return short
}

// identified is a message with an id in a pending append.
type identified struct {
	id    messageID
	index int32 // of the record in the append
	// timestamp is the record's.
	timestamp int64
	// duplicates are the reply subjects of duplicates that arrived while the append was in flight.
	duplicates [][]byte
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
	// reading means that the window is being read. parked are the messages that wait for that: those with an id, and
	// all later ones. Only the reading goroutine changes reading, so it may read it without mu.
	reading bool
	parked  []func()
	// readErr is why the window could not be read. It is set while the parked messages are answered, and belongs to the
	// reading goroutine.
	readErr error

	places map[messageID]place
	order  []seenID
	// inFlight has the ids that are in flight: the append, and the index in its ids.
	inFlight map[messageID]inFlightID
}

type inFlightID struct {
	pending *pendingAppend
	index   int
}

// acceptOnce appends a message unless its id is known or in flight.
func (a *appender) acceptOnce(p *parsedMessage) error {
	w := &a.window
	view, err := a.leaderView()
	if err != nil {
		return err
	}
	id := idOf(p.id)
	if done, err := a.handleKnown(p, view, id); done || err != nil {
		return err
	}
	// The append is not posted before the reading goroutine seals it, so it can't settle before it is registered here.
	// The window must not be locked yet: collect may seal an earlier append, and if that is refused it settles
	// immediately.
	q := a.collect(p, -1, view.State().Epoch)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.inFlight[id] = inFlightID{q, len(q.ids)}
	q.ids = append(q.ids, identified{id: id, index: int32(q.count - 1), timestamp: p.record.Timestamp})
	return nil
}

// handleKnown handles a message whose id is known or in flight, and every message while the window is not valid. done
// means that the caller has nothing more to do.
func (a *appender) handleKnown(p *parsedMessage, view msg.View, id messageID) (done bool, err error) {
	w, state := &a.window, view.State()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.readErr != nil {
		return true, w.readErr
	}
	if !w.valid || w.epoch != state.Epoch {
		return true, a.parkUntilRead(p, view)
	}
	w.forget(a.config, state.HighWatermark, a.api.now)
	switch at, known := w.places[id]; {
	case known && !at.undecided:
		a.api.answerDuplicate(p.message.Reply, a.id.Partition, at)
		return true, nil
	case known && at.offset >= state.LastStable:
		return true, a.undecidedError(at)
	case known: // the log has the outcome by now
		w.valid = false
		return true, a.parkUntilRead(p, view)
	}
	if f, ok := w.inFlight[id]; ok {
		again := &f.pending.ids[f.index].duplicates
		*again = append(*again, append([]byte(nil), p.message.Reply...))
		f.pending.charge(len(p.message.Reply) + messageOverhead)
		return true, nil
	}
	return false, nil
}

func (a *appender) undecidedError(at place) error {
	e := model.ErrorOf(msg.Errorf(kerr.ConcurrentTransactions,
		"publishing to partition %d of %s: the record at offset %d has the same id, and the outcome of its transaction is not known yet; "+
			"nothing was appended, try again", a.id.Partition, a.topic, at.offset))
	e.Retriable = true
	return e
}

// leaderView returns the partition's view if this node leads it, and otherwise an error.
func (a *appender) leaderView() (msg.View, error) {
	to, hosted := a.api.o.Directory.Partition(a.id)
	if hosted {
		view := to.View()
		if s := view.State(); s.Role == msg.Leader && s.Leader == a.api.o.Node && !s.Expired(a.api.now) {
			return view, nil
		}
	}
	return nil, msg.Errorf(kerr.NotLeaderForPartition,
		"publishing to partition %d of %s: this node does not lead it; nothing was appended, try again", a.id.Partition, a.topic)
}

// settle records the outcome of an append, and answers its duplicates.
func (w *window) settle(q *pendingAppend) {
	w.mu.Lock()
	defer w.mu.Unlock()
	a := q.appender
	now := a.api.o.Clock.Now()
	for i := range q.ids {
		m := &q.ids[i]
		if w.inFlight[m.id].pending == q {
			delete(w.inFlight, m.id)
		}
		if q.Err != nil {
			for _, reply := range m.duplicates {
				a.api.refuseTo(reply, q.Err)
			}
			continue
		}
		at := place{offset: q.Base + int64(m.index), timestamp: m.timestamp}
		if q.AppendTime >= 0 {
			at.timestamp = q.AppendTime
		}
		w.add(m.id, at, now)
		for _, reply := range m.duplicates {
			a.api.answerDuplicate(reply, a.id.Partition, at)
		}
	}
	if q.Err != nil && kerrCode(q.Err) != kerr.NotEnoughReplicas.Code {
		w.valid = false
	}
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
