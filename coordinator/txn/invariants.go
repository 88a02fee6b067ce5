package txn

import (
	"math"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/invariants"
)

// assertChange checks that a transactional id may get the state s. It compares s only with the current state, which may be
// anything that the log has held.
func (t *transaction) assertChange(s *state) {
	switch {
	case t.status.ending():
		invariants.Equal(s.status, t.status+completeCommit-prepareCommit, "the outcome of a transaction never changes")
		invariants.Equal(t.unconfirmed, 0, "a transaction completes only when all its markers are written")
	case t.status == ongoing:
		invariants.Check(s.status == ongoing || s.status.ending(), "an open transaction ends only with an outcome")
		if s.status.ending() && s.version >= msg.TransactionV2 && t.epoch < math.MaxInt16 {
			invariants.AtLeast(s.epoch, t.epoch+1, "markers of TransactionV2 have a later epoch than their records")
		}
	default:
		invariants.Check(!s.status.ending(), "only an open transaction gets an outcome")
	}
	if invariants.Enabled {
		t.assertKept(s)
	}
}

// assertKept checks that the state s loses nothing that the markers of a transaction need.
func (t *transaction) assertKept(s *state) {
	for _, m := range t.markers {
		invariants.Check(m.confirmed, "a transaction completes only when all its markers are written")
	}
	if t.status != ongoing {
		return
	}
	invariants.Check(s.producer == t.producer && s.epoch >= t.epoch, "an open transaction keeps its producer")
	for _, p := range t.partitions {
		invariants.Check(s.has(p.TopicPartition), "a registered partition stays in its transaction")
	}
}
