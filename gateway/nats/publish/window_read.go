package publish

import (
	"bytes"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/wal/record"
)

// readBytes is how much of the log is read at a time.
const readBytes = 1 << 20

// parkUntilRead keeps a message until the window has been read, and starts reading it. The caller holds the window's
// mu.
func (a *appender) parkUntilRead(p *parsedMessage, state *msg.State) error {
	w := &a.window
	if w.epoch == state.Epoch && len(w.inFlight) > 0 {
		return msg.Errorf(kerr.NotEnoughReplicasAfterAppend,
			"publishing to partition %d of %s: what became of earlier messages with an id is not known yet; nothing was appended, "+
				"try again", a.id.Partition, a.topic)
	}
	w.parked = append(w.parked, a.api.park(p.message, func(p *parsedMessage) { a.accept(p) }))
	w.reading = true
	to, _ := a.api.o.Directory.Partition(a.id)
	view, config := to.View(), a.config
	a.api.background.Go(func() {
		read, err := readWindow(view, config, a.api.o.Clock.Now(), a.api.newMemory())
		a.api.onReader(func() { a.installWindow(read, view.State().Epoch, err) })
	})
	return nil
}

// parkBehind keeps a message that arrived after those that wait for the window, to preserve the order.
func (a *appender) parkBehind(p *parsedMessage) {
	w := &a.window
	w.mu.Lock()
	defer w.mu.Unlock()
	w.parked = append(w.parked, a.api.park(p.message, func(p *parsedMessage) { a.accept(p) }))
}

// installWindow installs the window that was read, and continues with the parked messages. It runs on the reading
// goroutine.
func (a *appender) installWindow(read *window, epoch int32, err error) {
	a.api.refresh()
	w := &a.window
	w.mu.Lock()
	w.reading = false
	parked := w.parked
	w.parked = nil
	if err == nil {
		w.valid, w.epoch = true, epoch
		w.places, w.order, w.inFlight = read.places, read.order, map[messageID]inFlightID{}
	} else {
		a.api.o.Log.Warn().Err(err).Str("topic", a.topic).Int32("partition", a.id.Partition).
			Msg("the ids of the last messages can't be read; messages with an id are refused")
		w.readErr = msg.Errorf(kerr.KafkaStorageError,
			"publishing to partition %d of %s: the ids of its last messages can't be read; nothing was appended, try again", a.id.Partition,
			a.topic)
	}
	w.mu.Unlock()
	for _, again := range parked {
		again()
	}
	w.readErr = nil // the next message with an id tries again
	a.api.idle()
}

// readWindow reads the ids of a partition's last records. It treats all of them as if they had arrived now: their time
// of arrival is not known, because records may have timestamps of their own.
func readWindow(view msg.View, config *msg.TopicConfig, now time.Time, m *memory) (*window, error) {
	w := &window{places: map[messageID]place{}}
	s := view.State()
	for at := max(s.LogStart, s.HighWatermark-config.MessageIDCount); at < s.HighWatermark; {
		got, err := view.Read(msg.ReadRequest{Offset: at, MaxBytes: readBytes, AtLeastOne: true})
		if err != nil {
			return nil, err
		}
		next := at
		for _, chunk := range got.Chunks {
			for rest := chunk; len(rest) > 0 && err == nil; {
				var b record.Batch
				if b, rest, err = record.Next(rest); err == nil {
					next = b.LastOffset() + 1
					err = w.remember(b, at, now, m)
				}
			}
		}
		got.Release()
		if err != nil {
			return nil, err
		}
		if next == at {
			break
		}
		at = next
	}
	return w, nil
}

var messageIDHeader = []byte(protocol.MessageID)

// remember adds the ids of a batch's records from an offset on.
func (w *window) remember(b record.Batch, from int64, now time.Time, m *memory) error {
	if b.Control() || b.Compression() == record.None && !bytes.Contains(b, messageIDHeader) {
		return nil
	}
	defer m.release()
	from, err := w.rememberRecords(b.RecordsWithin(m.grow), from, now)
	if invalid := (*record.InvalidRecord)(nil); !errors.As(err, &invalid) {
		return err
	}
	// An earlier release may have stored more headers than a Record can have.
	if err := m.grow(b.DecoderMemory() + b.MaxUncompressedSize()); err != nil {
		return err
	}
	_, err = w.rememberRecords(b.RecordsWithHeader(protocol.MessageID), from, now)
	return err
}

// rememberRecords returns the offset after the last record that it has added. Of a record's ids the last one counts, as when it is
// published.
func (w *window) rememberRecords(records iter.Seq2[record.Record, error], from int64, now time.Time) (next int64, err error) {
	for r, err := range records {
		if err != nil {
			return from, err
		}
		if r.Offset < from {
			continue
		}
		from = r.Offset + 1
		for _, h := range slices.Backward(r.Headers) {
			if h.Key == protocol.MessageID && len(h.Value) > 0 {
				id := idOf(h.Value)
				w.places[id] = place{r.Offset, r.Timestamp}
				w.order = append(w.order, seenID{id, r.Offset, now})
				break
			}
		}
	}
	return from, nil
}
