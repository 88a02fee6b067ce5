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
	if err != nil || len(w.order) != 1 || w.order[0].id != idOf([]byte("last")) {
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
