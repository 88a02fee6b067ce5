//troupe:norace

package keyindex

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

func hashOf(key int) msg.KeyHash { return msg.HashKey(fmt.Append(nil, key)) }

// model is the plain twin of an Index.
type model map[msg.KeyHash]int64

func (m model) find(key msg.KeyHash) int64 {
	if offset, known := m[key]; known {
		return offset
	}
	return msg.Absent
}

// apply returns the model after an append, or nil and why it is rejected.
func (m model) apply(c *msg.Conditions, base int64, maxKeys int) (_ model, conflict, full bool) {
	next := maps.Clone(m)
	for _, r := range c.Keys {
		for _, required := range c.Required {
			if required.Record == r.Record && required.Offset != next.find(r.Key) {
				return nil, true, false
			}
		}
		if next[r.Key] = base + int64(r.Record); r.Tombstone {
			delete(next, r.Key)
		}
		if len(next) > maxKeys {
			return nil, false, true
		}
	}
	return next, false, false
}

func TestIndexAgreesWithAModel(t *testing.T) {
	const keys, maxKeys = 40, 20
	random, node := rand.New(rand.NewPCG(1, 2)), &Node{}
	end := int64(1<<32 - 1000) // offsets have more than 32 bits
	x, m := New(node, end), model{}
	for range 5000 {
		c := &msg.Conditions{}
		for i := range 1 + random.Int32N(4) {
			key := hashOf(random.IntN(keys))
			c.Keys = append(c.Keys, msg.KeyedRecord{Key: key, Record: i, Tombstone: random.IntN(4) == 0})
			if random.IntN(3) == 0 {
				offsets := []int64{m.find(key), m.find(key), msg.Absent, end}
				c.Required = append(c.Required, msg.Condition{Record: i, OnKey: true, Offset: offsets[random.IntN(len(offsets))]})
			}
		}
		next, conflict, full := m.apply(c, end, maxKeys)
		failed, _, err := x.Apply(c, end, maxKeys)
		if (failed != nil) != conflict || errors.Is(err, ErrPartitionFull) != full {
			t.Fatalf("%+v: got condition %v and error %v, want conflict %v and full %v", c, failed, err, conflict, full)
		}
		if next != nil {
			m, end = next, end+int64(len(c.Keys))
		}
		if start := end - 60; random.IntN(20) == 0 {
			x.Expire(start)
			maps.DeleteFunc(m, func(_ msg.KeyHash, offset int64) bool { return offset < start })
		}
		for key := range keys {
			if got, _ := x.Find(hashOf(key)); got != m.find(hashOf(key)) {
				t.Fatalf("key %d after %+v: got offset %d, want %d", key, c, got, m.find(hashOf(key)))
			}
		}
	}
	if s := node.Stats(); s.Keys != maxKeys || s.Rejected == 0 {
		t.Errorf("got %+v, want memory for %d keys, and rejections", s, maxKeys)
	}
}

// memoryLog returns one batch for each read.
type memoryLog struct {
	batches []record.Batch
	aborted []msg.AbortedTransaction
}

func (l *memoryLog) add(offset int64, records ...record.Record) record.Batch {
	b := record.Build(records, time.UnixMilli(1))
	b.Stamp(offset, 1)
	l.batches = append(l.batches, b)
	return b
}

func (l *memoryLog) Read(q msg.ReadRequest) (msg.ReadResult, error) {
	for _, b := range l.batches {
		if b.LastOffset() >= q.Offset {
			return msg.ReadResult{Chunks: [][]byte{b}, Bytes: len(b), Aborted: l.aborted, Release: func() {}}, nil
		}
	}
	return msg.ReadResult{GapEnd: logEnd, Release: func() {}}, nil
}

const logEnd = 30

func (*memoryLog) State() *msg.State { return &msg.State{LastStable: logEnd} }

func valueOf(key int) record.Record { return record.Record{Key: fmt.Append(nil, key), Value: []byte{}} }

func TestLoadSkipsDeletedAbortedAndExpiredRecords(t *testing.T) {
	log := &memoryLog{aborted: []msg.AbortedTransaction{{ProducerID: 7, FirstOffset: 20, LastOffset: 22}}}
	log.add(0, valueOf(0), valueOf(1), valueOf(2), record.Record{Value: []byte("no key")})
	log.add(10, record.Record{Key: []byte("2")}, valueOf(3))
	aborted := log.add(20, valueOf(3), valueOf(4))
	aborted.StampProducer(7, 0, 0)
	aborted.StampTransaction()
	x := New(&Node{}, 1)
	const end = logEnd // compaction has removed the last records
	for next, err := int64(1), error(nil); next < end; {
		if next, err = x.Load(log, next, end, 1, nil); err != nil {
			t.Fatal(err)
		}
	}
	for key, want := range []int64{msg.Absent, 1, msg.Absent, 11, msg.Absent} {
		if got, _ := x.Find(hashOf(key)); got != want {
			t.Errorf("key %d: got offset %d, want %d", key, got, want)
		}
	}
}

func TestNodeLimitLeavesRoomForFailovers(t *testing.T) {
	node, log := &Node{MaxKeys: 4}, &memoryLog{}
	log.add(0, valueOf(0), valueOf(1), valueOf(2))
	first, second, third := New(node, 0), New(node, 0), New(node, 0)
	for i, x := range []*Index{first, second, third} {
		if _, err := x.Load(log, 0, 3, 1<<20, nil); errors.Is(err, ErrNodeFull) != (x == third) {
			t.Errorf("loading index %d: got %v, want only the third to exceed the limit by more than half", i, err)
		}
	}
	write := func(key int) error {
		_, _, err := first.Apply(&msg.Conditions{Keys: []msg.KeyedRecord{{Key: hashOf(key)}}}, 3, 100)
		return err
	}
	if old, added := write(0), write(9); old != nil || !errors.Is(added, ErrNodeFull) {
		t.Errorf("got %v for an existing key and %v for a new one, want nil and %v", old, added, ErrNodeFull)
	}
	second.Release()
	if err := write(9); err != nil || node.Stats().Keys != 4 {
		t.Errorf("after a release: got %v and %d keys, want nil and 4", err, node.Stats().Keys)
	}
}

// BenchmarkLoad loads ten million keys from memory.
func BenchmarkLoad(b *testing.B) {
	const keys, perBatch = 10_000_000, 10_000
	log, records := &memoryLog{}, make([]record.Record, perBatch)
	for offset := 0; offset < keys; offset += perBatch {
		for i := range records {
			records[i] = record.Record{Key: fmt.Appendf(records[i].Key[:0], "account-%08d", offset+i), Value: []byte{}}
		}
		log.add(int64(offset), records...)
	}
	for b.Loop() {
		x := New(&Node{}, 0)
		if _, err := x.Load(log, 0, keys, math.MaxInt, nil); err != nil || x.Len() != keys {
			b.Fatalf("got %d keys and error %v, want %d", x.Len(), err, keys)
		}
	}
}

// coldLog is a log whose reads from an offset on return no batches, and miss.
type coldLog struct {
	*memoryLog
	from   int64
	miss   error
	misses int
}

func (l *coldLog) Read(q msg.ReadRequest) (msg.ReadResult, error) {
	if q.Offset < l.from {
		return l.memoryLog.Read(q)
	}
	l.misses++
	return msg.ReadResult{Release: func() {}}, l.miss
}

func TestLoadStopsAtRecordsThatAreNotReadableYet(t *testing.T) {
	for _, miss := range []error{nil, msg.ErrNotReadable} {
		x, log := New(&Node{}, 0), &coldLog{memoryLog: &memoryLog{}, from: 1, miss: miss}
		log.add(0, valueOf(0))
		log.add(1, valueOf(1))
		next, err := x.Load(log, 0, logEnd, math.MaxInt, nil)
		if next != 1 || !errors.Is(err, msg.ErrNotReadable) || log.misses != 1 {
			t.Fatalf("got offset %d and %v after %d misses, want 1 and %v after one", next, err, log.misses, msg.ErrNotReadable)
		}
		if _, err := x.Load(log.memoryLog, next, logEnd, math.MaxInt, nil); err != nil || x.Len() != 2 {
			t.Errorf("got %d keys and %v, want 2", x.Len(), err)
		}
	}
}
