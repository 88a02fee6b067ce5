package perf

import (
	"errors"
	"sync"

	"github.com/troupe/troupe/wal/record"
)

// ledger compares what one partition has acknowledged with what its consumers have received. It counts by producer id. So the records
// that a producer had in flight when it lost its connection, and which may be in the log, don't hide a loss of other producers' records.
type ledger struct {
	mu      sync.Mutex
	acked   map[int64]int64
	end     int64 // the offset after the last acknowledged record
	cursors []cursor
}

// cursor is the state of one consumer.
type cursor struct {
	offset   int64
	received map[int64]int64
}

func newLedger(start int64, consumers int) *ledger {
	l := &ledger{acked: map[int64]int64{}, end: start}
	for range consumers {
		l.cursors = append(l.cursors, cursor{start, map[int64]int64{}})
	}
	return l
}

func (l *ledger) acknowledge(producer, baseOffset, records int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acked[producer] += records
	l.end = max(l.end, baseOffset+records)
}

// receive counts the batches of a fetch response, the last of which may be cut off. It returns the number of records.
func (l *ledger) receive(consumer int, batches []byte) (records int64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := &l.cursors[consumer]
	for len(batches) > 0 {
		var b record.Batch
		if b, batches, err = record.Next(batches); errors.Is(err, record.ErrIncomplete) {
			break
		} else if err != nil {
			return records, err
		}
		if b.LastOffset() < c.offset {
			continue
		}
		c.offset = b.LastOffset() + 1
		if !b.Control() {
			c.received[b.ProducerID()] += int64(b.Count())
			records += int64(b.Count())
		}
	}
	return records, nil
}

// position returns where a consumer continues, and how far it is behind the acknowledgements.
func (l *ledger) position(consumer int) (offset, lag int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	offset = l.cursors[consumer].offset
	return offset, max(0, l.end-offset)
}

// missing returns the acknowledged records that have not arrived, summed over the consumers.
func (l *ledger) missing() (records int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.cursors {
		for producer, acked := range l.acked {
			records += max(0, acked-c.received[producer])
		}
	}
	return records
}
