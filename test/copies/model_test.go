//go:build e2e

package copies

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

const partitions = 4

// topic is a source of copies.
type topic struct {
	name string
	kind
}

// kind says what changes the log of a topic.
type kind struct {
	suffix             string
	compacted, expires bool
	// purged is set if tombstones are removed soon.
	purged bool
}

var kinds = []kind{
	{suffix: "kept"},
	{suffix: "compacted", compacted: true},
	{suffix: "purged", compacted: true, purged: true},
	{suffix: "expiring", expires: true},
}

// write is a transaction, or one record without a transaction.
type write struct {
	records []*kgo.Record
	// committed is the model's time when the commit was acknowledged, or 0 if the write was aborted.
	committed int64
	// producer is the number of a random producer, or 0.
	producer int
}

// model has all writes of a round.
type model struct {
	time   atomic.Int64 // orders commits and the beginnings of copies
	mu     sync.Mutex
	writes []*write
}

func (m *model) now() int64 { return m.time.Add(1) }

func (m *model) add(w *write) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.writes = append(m.writes, w)
}

// snapshot is what a read_committed consumer got of a copy.
type snapshot struct {
	what string
	of   topic
	// began is the model's time before which all commits must be in the copy.
	began int64
	// The copy stands for the offsets from starts up to but not including ends.
	starts, ends [partitions]int64
	records      []*kgo.Record
	// confirmed is set if the command has failed without --accept-loss. The copy may then lack keys, and have part of a transaction.
	confirmed bool
}

type place struct {
	partition int32
	offset    int64
}

type partitionKey struct {
	partition int32
	key       string
}

func placeOf(r *kgo.Record) place      { return place{r.Partition, r.Offset} }
func keyOf(r *kgo.Record) partitionKey { return partitionKey{r.Partition, string(r.Key)} }

func describe(r *kgo.Record) string {
	if r == nil {
		return "nothing"
	}
	return fmt.Sprintf("%d:%d %s=%q (tombstone %t) at %d", r.Partition, r.Offset, r.Key, r.Value, r.Value == nil, r.Timestamp.UnixMilli())
}

// check returns the first difference between a copy and the model. All producers must have stopped.
func (m *model) check(s *snapshot) error {
	shown, last := map[place]*kgo.Record{}, map[partitionKey]*kgo.Record{}
	for _, r := range s.records {
		shown[placeOf(r)], last[keyOf(r)] = r, r
	}
	var required []*kgo.Record
	deleted := map[partitionKey]int64{} // the offset after the last tombstone that the copy may stand for
	explained := map[place]bool{}
	for _, w := range m.writes {
		records, some, within := s.partOf(w, shown)
		for _, r := range records {
			got := shown[placeOf(r)]
			if got != nil && (w.committed == 0 || describe(got) != describe(r)) {
				return fmt.Errorf("got %s, want %s, committed %t", describe(got), describe(r), w.committed > 0)
			}
			explained[placeOf(r)] = true
			if r.Value == nil && w.committed > 0 && within {
				deleted[keyOf(r)] = max(deleted[keyOf(r)], r.Offset+1)
			}
		}
		isPlain := len(w.records) == 1 && w.records[0].ProducerID < 0
		if some && !s.confirmed || w.committed > 0 && (w.committed < s.began || isPlain && within) {
			required = append(required, records...)
		}
	}
	for at, r := range shown {
		if !explained[at] {
			return fmt.Errorf("got %s, which nobody has written", describe(r))
		}
	}
	for _, r := range required {
		kept := last[keyOf(r)]
		switch {
		case shown[placeOf(r)] != nil || r.Offset < s.starts[r.Partition]:
		case r.Offset >= s.ends[r.Partition]:
			return fmt.Errorf("got the ends %v, want %s: it was committed before, or its transaction is in the copy", s.ends, describe(r))
		case s.of.compacted && (s.confirmed || kept != nil && kept.Offset > r.Offset):
		case s.of.purged && (kept == nil || kept.Value == nil) && deleted[keyOf(r)] > r.Offset:
		default:
			return fmt.Errorf("got %s as the last of its key, want %s", describe(kept), describe(r))
		}
	}
	return nil
}

// partOf returns the records of a write in the copy's topic, whether the copy shows one, and whether all are before its ends.
func (s *snapshot) partOf(w *write, shown map[place]*kgo.Record) (records []*kgo.Record, some, within bool) {
	within = true
	for _, r := range w.records {
		if r.Topic == s.of.name {
			records = append(records, r)
			some, within = some || shown[placeOf(r)] != nil, within && r.Offset < s.ends[r.Partition]
		}
	}
	return records, some, within
}

func TestModelRejectsWrongCopies(t *testing.T) {
	at := func(partition int32, offset int64, key string, value []byte) *kgo.Record {
		return &kgo.Record{Partition: partition, Offset: offset, Key: []byte(key), Value: value}
	}
	v := []byte("v")
	debit, credit, aborted, tombstone := at(0, 0, "a", v), at(1, 0, "b", v), at(0, 2, "c", v), at(0, 4, "a", nil)
	m := &model{writes: []*write{{[]*kgo.Record{debit, credit}, 1, 0}, {[]*kgo.Record{aborted}, 0, 0}, {[]*kgo.Record{tombstone}, 2, 0}}}
	purged := kind{compacted: true, purged: true}
	for _, c := range []struct {
		name    string
		kind    kind
		began   int64
		records []*kgo.Record
		valid   bool
	}{
		{"everything", kind{}, 3, []*kgo.Record{debit, credit, tombstone}, true},
		{"a deleted key is gone", purged, 3, []*kgo.Record{credit}, true},
		{"half of a transaction", kind{}, 0, []*kgo.Record{debit}, false},
		{"an aborted record", kind{}, 0, []*kgo.Record{aborted}, false},
		{"a changed value", kind{}, 0, []*kgo.Record{at(0, 0, "a", []byte("w")), credit}, false},
		{"a lost key", purged, 3, []*kgo.Record{tombstone}, false},
		{"a lost tombstone", purged, 3, []*kgo.Record{debit, credit}, false},
	} {
		err := m.check(&snapshot{of: topic{kind: c.kind}, began: c.began, ends: [partitions]int64{6, 2}, records: c.records})
		if (err == nil) != c.valid {
			t.Errorf("%s: got %v, want valid %t", c.name, err, c.valid)
		}
	}
}
