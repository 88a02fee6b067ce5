package brokersim

import "github.com/troupe/troupe/actors/msg"

// The checks of this file hold that a transaction takes effect as a whole and once, or not at all, as its client was
// answered.

// decided is called with each record of a transaction when its partition has got a marker.
func (k *transactions) decided(id msg.TopicPartition, r txnRecord, commit bool) {
	t := r.txn
	if !commit {
		if t.dropped = true; t.outcome == txnCommitted || len(t.kept) > 0 {
			k.cluster.violated("all or nothing", "transaction %d of %s is committed, and aborted in partition %s, with offset %d", t.number,
				t.id, id, r.offset)
		}
		return
	}
	if t.kept[r.number]++; id.Topic == k.cluster.offsets {
		t.kept[r.number] = 1 // offsets have no sequence, and it doesn't matter how often they are written
	}
	switch {
	case t.outcome < txnCommitting:
		k.cluster.violated("all or nothing", "transaction %d of %s is committed in partition %s, with offset %d, and its client has never "+
			"committed it", t.number, t.id, id, r.offset)
	case t.dropped:
		k.cluster.violated("all or nothing", "transaction %d of %s is aborted, and committed in partition %s, with offset %d", t.number,
			t.id, id, r.offset)
	case t.kept[r.number] > 1:
		k.cluster.violated("once", "transaction %d of %s has its record %d again in partition %s, at offset %d", t.number, t.id, r.number,
			id, r.offset)
	}
}

// complete checks all transactions at the end of the run.
func (k *transactions) complete() {
	for _, t := range k.begun {
		if len(t.kept) < t.records && (len(t.kept) > 0 || t.outcome == txnCommitted) {
			k.cluster.violated("all or nothing", "transaction %d of %s is committed, and %d of its %d records are lost", t.number, t.id,
				t.records-len(t.kept), t.records)
		}
	}
}
