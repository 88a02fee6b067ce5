package produce

import (
	"bytes"
	"errors"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// readBytes is how much of the log is read at a time.
const readBytes = 1 << 20

// maxWindowReads bounds such reads on a node. Each holds a few MiB that are not reserved, also while it waits for the budget.
const maxWindowReads = 32

// beginReading reads the window in the background, while the first entry and all later ones wait. It returns the result for advance.
func (q *Queue) beginReading(first *Entry, view msg.View) (done bool) {
	all, config := q.all, first.config
	if all.spawn(func() {
		read, err := readWindow(view, config, all.o.Clock.Now(), all.newMemory(nil))
		all.o.Clock.AfterFunc(0, func() { q.installWindow(read, view.State().Epoch, err) }) // at a moment that a simulation can repeat
	}) {
		return false
	}
	first.Refuse(ErrStopping)
	return true
}

// installWindow installs the window that was read, and goes on with the waiting entries.
func (q *Queue) installWindow(read *window, epoch int32, err error) {
	defer q.resume()
	if w := &q.window; err == nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.valid, w.epoch, w.ofCopy = true, epoch, read.ofCopy
		w.places, w.order, w.inFlight = read.places, read.order, map[messageID]recordRef{}
		return
	}
	q.all.o.Log.Warn().Err(err).Str("topic", q.topic).Int32("partition", q.id.Partition).
		Msg("the ids of the last messages can't be read; messages with an id are rejected")
	err = msg.Errorf(kerr.KafkaStorageError,
		"publishing to partition %d of %s: the ids of its last messages can't be read; nothing was appended, try again", q.id.Partition,
		q.topic)
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, e := range q.waiting { // the next entry with ids tries again
		e.unreadable = err
	}
}

// readWindow reads the ids of a partition's last records. It treats all of them as if they had arrived now: their time
// of arrival is not known, because records may have timestamps of their own. It reads only local files, which are kept for
// message.id.window.ms, so producers never wait for object storage.
//
// It does not use package fetch, which drops markers and takes a transaction for committed unless it is listed as aborted. Here an id
// counts only with its commit marker, or a message could be dropped as the duplicate of an aborted record. The ids of open transactions
// are needed, too, and all must come from the one view whose epoch the window gets.
func readWindow(view msg.View, config *msg.TopicConfig, now time.Time, m *memory) (*window, error) {
	r := newWindowReader(now, m)
	r.window.ofCopy = config.StoredBatches
	s := view.State()
	for at := max(s.LocalStart(), s.HighWatermark-config.MessageIDCount); at < s.HighWatermark; {
		next, err := r.readPart(view, at)
		if err != nil {
			return nil, err
		}
		at = next
	}
	return r.finish(s.LastStable), nil
}

// windowReader builds a window from batches, in the order of the log.
type windowReader struct {
	window *window
	now    time.Time
	memory *memory
	// open has the ids of the transactions whose markers have not been read, by producer.
	open map[int64][]foundID
}

type foundID struct {
	id messageID
	at place
}

func newWindowReader(now time.Time, m *memory) *windowReader {
	return &windowReader{window: &window{places: map[messageID]place{}}, now: now, memory: m, open: map[int64][]foundID{}}
}

var messageIDHeader = []byte(msg.MessageIDHeader)

// readPart reads the next part of the log, when it is its turn, and returns the offset after it.
func (w *windowReader) readPart(view msg.View, at int64) (int64, error) {
	slots := w.memory.all.windowReads
	slots <- struct{}{}
	defer func() { <-slots }()
	for run, err := range (msg.Walk{Offset: at, MaxBytes: readBytes, Markers: true}).Runs(view) {
		if err == nil && len(run.Bytes) > 0 {
			err = w.readBatch(run.Bytes, at)
		}
		if err != nil {
			return at, err
		}
		at = run.Next
	}
	return at, nil
}

// readBatch reads the ids of a batch's records from an offset on.
func (w *windowReader) readBatch(b record.Batch, from int64) error {
	if b.Control() {
		return w.readMarker(b)
	}
	if b.Compression() == record.None && !bytes.Contains(b, messageIDHeader) {
		return nil
	}
	defer w.memory.release()
	from, err := w.readRecords(b, b.RecordsWithin(w.memory.grow), from)
	if invalid := (*record.InvalidRecord)(nil); !errors.As(err, &invalid) {
		return err
	}
	// An earlier release may have stored more headers than a Record can have.
	if err := w.memory.grow(b.DecoderMemory() + b.MaxUncompressedSize()); err != nil {
		return err
	}
	_, err = w.readRecords(b, b.RecordsWithHeader(msg.MessageIDHeader), from)
	return err
}

// readRecords returns the offset after the last record that it has read.
func (w *windowReader) readRecords(b record.Batch, records iter.Seq2[record.Record, error], from int64) (next int64, err error) {
	for r, err := range records {
		if err != nil {
			return from, err
		}
		if r.Offset < from {
			continue
		}
		from = r.Offset + 1
		text := lastID(&r)
		if text == nil {
			continue
		}
		if id, at := idOf(text, &r), (place{offset: r.Offset, timestamp: r.Timestamp}); b.Transactional() {
			w.open[b.ProducerID()] = append(w.open[b.ProducerID()], foundID{id, at})
		} else {
			w.window.add(id, at, w.now)
		}
	}
	return from, nil
}

// lastID returns the message id of a record, or nil. Of several the last one counts.
func lastID(r *record.Record) []byte { return lastHeader(r, msg.MessageIDHeader) }

func lastHeader(r *record.Record, key string) []byte {
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == key && len(h.Value) > 0 {
			return h.Value
		}
	}
	return nil
}

// readMarker adds the ids of a transaction that has committed, and drops those of an aborted one.
func (w *windowReader) readMarker(b record.Batch) error {
	found := w.open[b.ProducerID()]
	if len(found) == 0 {
		return nil
	}
	delete(w.open, b.ProducerID())
	marker, err := b.Marker()
	if err != nil || !marker.Commit {
		return err
	}
	for _, f := range found {
		w.window.add(f.id, f.at, w.now)
	}
	return nil
}

// finish adds the ids of open transactions, unless another record has them, and returns the window. A transaction before the last
// stable offset is not open: a repair has dropped its marker, and nothing proves that it has committed.
func (w *windowReader) finish(lastStable int64) *window {
	for _, producer := range slices.Sorted(maps.Keys(w.open)) {
		for _, f := range w.open[producer] {
			if _, known := w.window.places[f.id]; !known && f.at.offset >= lastStable {
				f.at.undecided = true
				w.window.add(f.id, f.at, w.now)
			}
		}
	}
	return w.window
}
