package brokersim

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// txnLog is what the committed log of a partition says about transactions. It is derived from the batches alone, in the
// simplest way.
type txnLog struct {
	open  []*openTransaction
	ended []endedTransaction // in the order of their markers
	// readable are the base offsets of batches outside of transactions and in committed ones, in any order.
	readable []int64
	// writers are the committed transactions of the records, in the order of the markers.
	writers []*transaction
}

// openTransaction is a transaction without a marker.
type openTransaction struct {
	producer int64
	epoch    int16
	first    int64
	batches  []int64
	records  []txnRecord
}

// endedTransaction is a transaction whose marker is at an offset.
type endedTransaction struct{ first, marker int64 }

func (k *transactions) log(id msg.TopicPartition) *txnLog {
	log := k.logs[id]
	if log == nil {
		log = &txnLog{}
		k.logs[id] = log
	}
	return log
}

// wrote is called with each batch when it is first shown as committed.
func (k *transactions) wrote(id msg.TopicPartition, b record.Batch) {
	log := k.log(id)
	at := slices.IndexFunc(log.open, func(o *openTransaction) bool { return o.producer == b.ProducerID() })
	switch {
	case b.Control():
		m, err := b.Marker()
		if err != nil {
			k.cluster.violated("transactions", "partition %s: %v", id, err)
			return
		}
		if at >= 0 {
			o := log.open[at]
			log.open = slices.Delete(log.open, at, at+1)
			log.ended = append(log.ended, endedTransaction{o.first, b.BaseOffset()})
			k.ended(id, log, o, m.Commit)
			if m.Commit && len(o.records) > 0 {
				t := o.records[0].txn
				t.markers = append(t.markers, commitMarker{id, b.BaseOffset()})
			}
			k.repeatMarker(id, o, m)
		}
	case !b.Transactional():
		log.readable = append(log.readable, b.BaseOffset())
	default:
		k.fenced(id, b)
		if at < 0 {
			at = len(log.open)
			log.open = append(log.open, &openTransaction{producer: b.ProducerID(), epoch: b.ProducerEpoch(), first: b.BaseOffset()})
		}
		o := log.open[at]
		o.batches = append(o.batches, b.BaseOffset())
		o.records = append(o.records, k.records(id, b)...)
	}
}

// ended is called when a marker has ended a transaction in a partition.
func (k *transactions) ended(id msg.TopicPartition, log *txnLog, o *openTransaction, commit bool) {
	if commit {
		log.readable = append(log.readable, o.batches...)
	}
	for _, r := range o.records {
		if k.decided(id, r, commit); commit {
			log.writers = append(log.writers, r.txn)
		}
		if chain := k.chains[id.Topic]; commit && chain != nil {
			chain.committed(id.Partition, r)
		}
	}
}

// stable returns the offset of the oldest transaction that is open after the first end offsets, or end.
func (l *txnLog) stable(end int64) int64 {
	stable := end
	for _, o := range l.open {
		stable = min(stable, o.first)
	}
	for _, e := range slices.Backward(l.ended) {
		if e.marker < end {
			break
		}
		stable = min(stable, e.first)
	}
	return stable
}
