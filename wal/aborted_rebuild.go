package wal

import (
	"errors"
	"fmt"
	"os"

	"github.com/troupe/troupe/wal/record"
)

// loadAborted returns the aborted transactions of a segment that has some. If their file is missing or corrupt, it is rebuilt. If the
// log is too corrupt for that, the file is recorded as damage.
func (r *recovery) loadAborted(scan *abortedScan, sp *span) ([]AbortedTransaction, error) {
	list, cause := readAborted(sp.seg)
	marked := -1
	if info, err := os.Stat(sp.seg.path() + abortedMarkSuffix); err == nil {
		marked = int(info.Size())
	}
	if cause == nil && len(list) < marked {
		cause = fmt.Errorf("it is outdated: got %d transactions, want %d", len(list), marked)
	}
	if cause == nil {
		if len(list) > marked {
			_ = sp.seg.markAborted(len(list)) // a full disk must not keep the log from opening; the next opening tries again
		}
		return list, nil
	}
	list, err := scan.find(sp)
	if damaged := (*DamagedError)(nil); errors.As(err, &damaged) || r.hasDamage {
		// What was found still hides aborted records from the readers of the intact parts.
		r.addDamage(Damage{File: sp.seg.abortedPath(), FirstIndex: sp.seg.first, Reason: cause.Error()})
		return list, nil
	}
	if err != nil {
		return nil, fmt.Errorf("rebuilding %s, which can't be read (%v): %w", sp.seg.abortedPath(), cause, err)
	}
	// On a full disk the log has to open, so that retention can free space. The next opening rebuilds the file again.
	writeErr := abortedFile{sp.seg, list}.write(r.store.disk)
	r.store.log.Warn().Err(cause).AnErr("write_error", writeErr).Str("log", r.name).Str("file", sp.seg.abortedPath()).
		Int("transactions", len(list)).
		Msg("an index of aborted transactions was missing or corrupt, and was rebuilt from the log")
	return list, nil
}

// abortedScan finds aborted transactions in a log. A marker doesn't say where its transaction began, so the scan reads the log from its
// start, once for all segments. If the first records of a transaction were removed, it begins with those that remain.
type abortedScan struct {
	reader *Reader
	next   int64           // the first offset that was not read
	open   map[int64]int64 // first offsets, by producer
	err    error           // what has ended the scan
}

// find returns the aborted transactions whose markers are in a segment, which must follow those of earlier calls. After an error, it
// returns the transactions that it has found so far.
func (s *abortedScan) find(sp *span) (list []AbortedTransaction, err error) {
	if s.err == nil {
		list, s.err = s.read(sp)
		s.next = sp.next
	}
	return list, s.err
}

func (s *abortedScan) read(sp *span) (list []AbortedTransaction, err error) {
	for f, err := range s.reader.Frames(s.next, sp.next) {
		if err != nil {
			return list, err
		}
		for rest := f.Payload(); len(rest) > 0; {
			var b record.Batch
			if b, rest, err = record.Next(rest); err != nil {
				return list, err
			}
			a, aborted, err := followTransaction(s.open, b)
			if err != nil {
				return list, err
			}
			if aborted && a.LastOffset >= sp.seg.base {
				list = append(list, a)
			}
		}
	}
	return list, nil
}

// followTransaction updates the open transactions with the next batch, and returns the transaction that this batch aborts.
func followTransaction(open map[int64]int64, b record.Batch) (a AbortedTransaction, aborted bool, err error) {
	first, isOpen := open[b.ProducerID()]
	if b.Transactional() && !b.Control() && !isOpen {
		open[b.ProducerID()] = b.BaseOffset()
	}
	if !b.Control() || !isOpen {
		return a, false, nil
	}
	delete(open, b.ProducerID())
	marker, err := b.Marker()
	if err != nil || marker.Commit {
		return a, false, err
	}
	a = AbortedTransaction{ProducerID: b.ProducerID(), FirstOffset: first, LastOffset: b.LastOffset(), LastStable: b.LastOffset() + 1}
	for _, other := range open {
		a.LastStable = min(a.LastStable, other)
	}
	return a, true, nil
}
