package queue

import (
	"runtime"
	"testing"
	"time"
)

// drain accepts all that can be delivered, n at a time, and releases the records that fail. It returns how many it has accepted.
func (b *bench) drain(n int, fails func(offset int64) bool) (accepted int) {
	for {
		b.commit()
		taken := b.acquire(Demand{Member: "a", Max: n})
		if taken == nil {
			return accepted
		}
		for _, r := range taken {
			for offset := r.First; offset <= r.Last; offset++ {
				if fails(offset) {
					b.now = b.now.Add(time.Millisecond)
					b.ack("a", offset, offset, Release)
				} else {
					b.ack("a", offset, offset, Accept)
					accepted++
				}
			}
		}
	}
}

// wantMemory drops the queue, and checks how much that frees.
func (b *bench) wantMemory(most int64) {
	var with, without runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&with)
	b.Queue = nil
	runtime.GC()
	runtime.ReadMemStats(&without)
	got := int64(with.HeapAlloc) - int64(without.HeapAlloc)
	b.t.Logf("%d bytes of memory, %d stored", got, len(b.stored.Ranges))
	if got > most {
		b.t.Errorf("got %d bytes of memory, want at most %d", got, most)
	}
}

func never(int64) bool { return false }

func patient(ordered bool) Settings {
	s := defaults
	s.Ordered, s.Backoff = ordered, time.Hour
	return s
}

func TestMillionRecordsBehindOneKeyTakeNoMemoryAndStopNoOthers(t *testing.T) {
	log := make([]Key, 1_100_000)
	for i := range log {
		log[i] = 1
		if i%11 == 10 {
			log[i] = Key(2 + i%5000)
		}
	}
	b := newBench(t, patient(true), log)
	if got := b.drain(500, func(offset int64) bool { return log[offset] == 1 }); got != 100_000 || b.reads != len(log) {
		t.Errorf("got %d healthy records with %d reads, want 100000 with one for each record", got, b.reads)
	}
	b.wantMemory(1 << 20)
	b.restore(patient(true), b.stored)
	if got, want := b.WorstBlocker(), (Blocker{Key: 1, Failures: 1, Behind: 999_999}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if b.Size() > 2*keyDepth || len(b.stored.Ranges) > 2<<10 {
		t.Errorf("got %d records in memory and %d bytes stored, want at most %d and 2 KiB", b.Size(), len(b.stored.Ranges), 2*keyDepth)
	}
	b.first = 1_089_000
	if got := b.drain(500, never); got != 10_000 || b.stored.Lost != 990_000 {
		t.Errorf("after retention: got %d records delivered and %d lost, want 10000 and 990000", got, b.stored.Lost)
	}
}

func TestThousandFailingKeysStopNoOthersAndAreReadAgainTogether(t *testing.T) {
	log := make([]Key, 150_000)
	for i := range log {
		log[i] = Key(1 + i%1000)
	}
	b := newBench(t, patient(true), append(log, 5000))
	if got := b.drain(2000, func(offset int64) bool { return offset < 1000 }); got != 1 {
		t.Fatalf("got %d records, want the healthy one", got)
	}
	b.now, b.reads = b.now.Add(2*time.Hour), 0
	if got := b.drain(2000, never); got != len(log) || b.reads > 3*len(log) {
		t.Errorf("got %d records with %d reads, want %d with at most three for each", got, b.reads, len(log))
	}
}

func TestAcknowledgementBesideFiftyThousandRetriesSavesFewBytes(t *testing.T) {
	const retries, others = 50_000, 30_000
	b := newBench(t, patient(false), make([]Key, 2*retries))
	b.drain(500, func(offset int64) bool { return offset%2 == 0 })
	b.log, b.written = make([]Key, 2*retries+others), 0
	if got := b.drain(1, never); got != others || b.written > 40*others {
		t.Errorf("got %d records with %d bytes each, want %d with at most 40", got, b.written/others, others)
	}
	b.wantMemory(6 << 20)
	b.restore(patient(false), b.stored)
	b.now = b.now.Add(2 * time.Hour)
	if got := b.drain(500, never); got != retries {
		t.Errorf("got %d retries after a failover, want %d", got, retries)
	}
}

func TestRemovedRecordFreesItsKeyBeforeItsBackoffEnds(t *testing.T) {
	for lost, remove := range []func(*bench){
		func(b *bench) { b.CheckRetries(func(int64) Verdict { return Gone }) },
		func(b *bench) { b.first = 1 },
	} {
		b := newBench(t, patient(true), []Key{1, 1})
		b.drain(10, func(int64) bool { return true })
		remove(b)
		if got := b.drain(10, never); got != 1 || b.stored.Lost != int64(lost) {
			t.Errorf("got %d records and %d lost, want 1 and %d", got, b.stored.Lost, lost)
		}
	}
}
