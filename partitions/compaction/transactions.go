package compaction

import (
	"cmp"
	"slices"

	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// transactions follows the transactions while batches are read in order. It knows which batches were aborted, and which
// markers end a transaction of which no batches are left.
type transactions struct {
	later   []wal.AbortedTransaction         // those that begin after the last batch, by their first offset
	aborted map[int64]wal.AbortedTransaction // the current ones, by producer
	read    map[int64]bool                   // producers with batches in their current transaction
	left    map[int64]bool                   // those of them with a batch that stays
	kept    []wal.AbortedTransaction         // those with batches whose markers were read
	// incomplete is set if batches were skipped, so that no transaction is known to have none left.
	incomplete bool
}

func newTransactions(aborted []wal.AbortedTransaction) *transactions {
	t := &transactions{later: slices.Clone(aborted), aborted: map[int64]wal.AbortedTransaction{}, read: map[int64]bool{},
		left: map[int64]bool{}}
	slices.SortFunc(t.later, func(a, b wal.AbortedTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return t
}

// beginUpTo begins the aborted transactions up to b. Those that ended before it are skipped: reading may start anywhere.
func (t *transactions) beginUpTo(b record.Batch) {
	for len(t.later) > 0 && t.later[0].FirstOffset <= b.LastOffset() {
		if a := t.later[0]; a.LastOffset >= b.BaseOffset() {
			t.aborted[a.ProducerID] = a
		}
		t.later = t.later[1:]
	}
}

// readBatch reads a batch with client data, and reports whether it was aborted.
func (t *transactions) readBatch(b record.Batch) (aborted bool) {
	t.beginUpTo(b)
	if !b.Transactional() {
		return false
	}
	t.read[b.ProducerID()] = true
	_, aborted = t.aborted[b.ProducerID()]
	return aborted
}

// keepBatch notes that the batch that was read last stays, with or without records.
func (t *transactions) keepBatch(b record.Batch) {
	if b.Transactional() && !b.Control() {
		t.left[b.ProducerID()] = true
	}
}

// readMarker reads a marker, and reports whether no batches of its transaction are left after this pass. An aborted transaction stays
// listed until a later pass, for the readers of the segments that this one replaces.
func (t *transactions) readMarker(b record.Batch) (empty bool) {
	t.beginUpTo(b)
	id := b.ProducerID()
	empty = !t.left[id] && !t.incomplete
	if a, ok := t.aborted[id]; ok && (t.read[id] || t.incomplete) {
		t.kept = append(t.kept, a)
	}
	delete(t.read, id)
	delete(t.left, id)
	delete(t.aborted, id)
	return empty
}
