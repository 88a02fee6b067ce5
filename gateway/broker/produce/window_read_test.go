package produce

import (
	"errors"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/wal/record"
)

func TestWindowKeepsOneIDForEachOfItsRecords(t *testing.T) {
	id := func(text string) record.Header { return record.Header{Key: msg.MessageIDHeader, Value: []byte(text)} }
	b := record.Build([]record.Record{{Headers: []record.Header{id("old")}}, {Headers: []record.Header{id("first"), id("last")}}},
		time.UnixMilli(1))
	r := newWindowReader(time.UnixMilli(1), new(Queues).newMemory(nil))
	err := r.readBatch(b, 1)
	w := r.finish(0)
	if err != nil || len(w.order) != 1 || w.order[0].id != idOf([]byte("last"), &record.Record{}) {
		t.Errorf("got %v, %v, want only the last id of the second record", w.order, err)
	}
}

// An HTTP request may hold the overdraft while its message waits for the window.
func TestWaitForMemoryEnds(t *testing.T) {
	b, err := record.Build([]record.Record{{Value: make([]byte, 2<<20)}}, time.UnixMilli(1)).Recompress(record.Lz4, -1)
	if err != nil {
		t.Fatal(err)
	}
	virtual := clock.NewVirtual(time.UnixMilli(1))
	all := &Queues{o: Options{Clock: virtual, Memory: budget.New(1 << 20)}}
	overdraft := all.o.Memory.For(auth.Anonymous)
	overdraft.Grow(nil, 1<<30)
	done := make(chan error)
	go func() { done <- newWindowReader(time.UnixMilli(1), all.newMemory(nil)).readBatch(b, 0) }()
	for {
		select {
		case err := <-done:
			if !errors.Is(err, errNoMemory) {
				t.Errorf("got %v, want %v", err, errNoMemory)
			}
			return
		case <-time.After(time.Millisecond):
			virtual.Advance(maxMemoryWait)
		}
	}
}

// coldLog is a log whose reads from an offset on return no batches, and miss.
type coldLog struct {
	msg.View
	from   int64
	miss   error
	misses int
}

func (l *coldLog) Read(q msg.ReadRequest) (msg.ReadResult, error) {
	if q.Offset < l.from {
		return l.View.Read(q)
	}
	l.misses++
	return msg.ReadResult{Release: func() {}}, l.miss
}

func TestWindowIsNotBuiltWithoutRecordsThatAreNotReadableYet(t *testing.T) {
	for _, miss := range []error{nil, msg.ErrNotReadable} {
		l, now, config := newLeader(t), time.UnixMilli(1), &msg.TopicConfig{MessageIDCount: 10}
		b := record.Build([]record.Record{{Headers: []record.Header{{Key: msg.MessageIDHeader, Value: []byte("a")}}}}, now)
		l.log, l.state.HighWatermark = []record.Batch{b}, 1
		log := &coldLog{View: l.View(), miss: miss}
		if _, err := readWindow(log, config, now, l.all.newMemory(nil)); !errors.Is(err, msg.ErrNotReadable) || log.misses != 1 {
			t.Errorf("got %v after %d reads, want %v after one", err, log.misses, msg.ErrNotReadable)
		}
		if w, err := readWindow(log.View, config, now, l.all.newMemory(nil)); err != nil || len(w.order) != 1 {
			t.Errorf("got %v and %v, want a window with one id", w, err)
		}
	}
}
