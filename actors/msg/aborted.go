package msg

import "github.com/troupe/troupe/wal/record"

// AbortedFilter tells which batches of a partition a consumer skips.
type AbortedFilter struct {
	// ahead has the transactions that are not reached yet, and reached the LastOffset of each producer's latest one.
	ahead   []AbortedTransaction
	reached map[int64]int64
}

// NewAbortedFilter returns a filter for transactions that are sorted by FirstOffset. One without a LastOffset, as in Kafka's fetch
// response, ends at its producer's next marker.
func NewAbortedFilter(aborted []AbortedTransaction) AbortedFilter {
	return AbortedFilter{ahead: aborted}
}

// Skip reports whether a batch is a control batch, or belongs to an aborted transaction. Batches must come in the order of the log.
func (f *AbortedFilter) Skip(b record.Batch) bool {
	for ; len(f.ahead) > 0 && f.ahead[0].FirstOffset <= b.LastOffset(); f.ahead = f.ahead[1:] {
		if f.reached == nil {
			f.reached = map[int64]int64{}
		}
		f.reached[f.ahead[0].ProducerID] = f.ahead[0].LastOffset
	}
	if !b.Control() && !b.Transactional() {
		return false
	}
	last, aborted := f.reached[b.ProducerID()]
	if b.Control() && last == 0 {
		delete(f.reached, b.ProducerID())
	}
	return b.Control() || aborted && (last == 0 || b.BaseOffset() <= last)
}
