package remote

import (
	"errors"
	"flag"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/wal"
)

func withBucket(t *testing.T, test func(*testing.T, *bucket)) {
	synctest.Test(t, func(t *testing.T) { test(t, newBucket(t)) })
}

func TestReadsAndSearchesAgreeWithAListOfRecords(t *testing.T) {
	withBucket(t, func(t *testing.T, b *bucket) {
		random := rand.New(rand.NewPCG(3, 4))
		var all []Found
		for next := int64(0); b.manifest.Count() < pageObjects+20; {
			var frames []wal.Frame
			for range random.IntN(4) {
				next += random.Int64N(2) // gaps, as after compaction
				times := []int64{1 + random.Int64N(500), 1 + random.Int64N(500), 1 + random.Int64N(1+next)}
				frames = append(frames, frameAt(next, nil, times...))
				for _, ts := range times {
					all, next = append(all, Found{next, ts}), next+1
				}
			}
			next++
			b.upload(next, nil, frames...)
		}
		r := b.reader(8 << 20)
		for round := range 30 {
			kept := all[:3*(1+random.IntN(len(all)/3))] // a fork
			kept = kept[random.IntN(len(kept)):]        // and retention
			r.Log, r.End = round, kept[len(kept)-1].Offset+1
			from, ts, first, greatest := kept[0].Offset, random.Int64N(1500), notFound, notFound
			var offsets []int64
			for _, f := range kept {
				offsets = append(offsets, f.Offset)
				if first == notFound && f.Timestamp >= ts {
					first = f
				}
				if f.Timestamp > greatest.Timestamp {
					greatest = f
				}
			}
			if got := consume(t, r, from, random.IntN(400)); !slices.Equal(got, offsets) {
				t.Fatalf("got offsets %v, want %v", got, offsets)
			}
			if got, err := await(func() (Found, *Miss) { return r.ForTime(ts, from, r.End) }); err != nil || got != first {
				t.Fatalf("time %d from offset %d: got %v, %v, want %v", ts, from, got, err, first)
			}
			if got, err := await(func() (Found, *Miss) { return r.MaxTimestamp(from) }); err != nil || got != greatest {
				t.Fatalf("greatest time from offset %d: got %v, %v, want %v", from, got, err, greatest)
			}
		}
	})
}

func TestReadListsOnlyTheAbortedTransactionsThatItOverlaps(t *testing.T) {
	withBucket(t, func(t *testing.T, b *bucket) {
		aborted := []wal.AbortedTransaction{{LastOffset: 1}, {ProducerID: 1, FirstOffset: 1, LastOffset: 9},
			{FirstOffset: 4, LastOffset: 5}}
		b.upload(6, aborted, frameAt(0, nil, 1, 1, 1, 1, 1, 1))
		if got, err := readAt(b.reader(8<<20), 2, 1); err != nil || !slices.Equal(got.Aborted, aborted[1:2]) {
			t.Errorf("got %v, %v, want %v", got.Aborted, err, aborted[1:2])
		}
	})
}

func TestFirstRecordTakesFourRoundTripsThatReadersShare(t *testing.T) {
	withBucket(t, func(t *testing.T, b *bucket) {
		b.fill(pageObjects+1, 2, 1)
		r, began := b.reader(8<<20), time.Now()
		var readers sync.WaitGroup
		for range 50 {
			readers.Go(func() {
				if got, err := readAt(r, 0, 1); err != nil || got.Next != 1 {
					t.Errorf("got %+v, %v, want the first record", got, err)
				}
			})
		}
		readers.Wait()
		if took := time.Since(began); took != 4*roundTrip || b.requests() != 4 {
			t.Errorf("got %d requests in %v, want 4 in %v", b.requests(), took, 4*roundTrip)
		}
		b.fill(1, 1, 1)
		r.Manifest = b.commit()
		if _, miss := r.Read(0, r.End, 1, true); miss != nil {
			t.Error("after an upload: got a miss, want the cached block")
		}
	})
}

var historyObjects = flag.Int("objects", 2, "how many objects of 64 MiB TestOneConsumerSaturatesTheLink reads")

// It moves much data through the same goroutines as a smaller test in this file.
//
//troupe:norace
func TestOneConsumerSaturatesTheLink(t *testing.T) {
	withBucket(t, func(t *testing.T, b *bucket) {
		b.fill(*historyObjects, 64, fullBlock)
		for _, b.rate = range []int64{100 << 20, 500 << 20} {
			r, cold := b.reader(256<<20), time.Now()
			const rampUp = 32
			for offset := range int64(rampUp) {
				_, err := readAt(r, offset, blockSize)
				b.check(err)
			}
			began := time.Now()
			read := len(consume(t, r, rampUp, blockSize)) * fullBlock
			share := float64(read) / time.Since(began).Seconds() / float64(b.rate)
			t.Logf("link of %d MiB/s: %.0f MiB/s from a cold start", b.rate>>20, float64(r.End*fullBlock>>20)/time.Since(cold).Seconds())
			if share < 0.8 {
				t.Errorf("got %.2f of the bandwidth, want at least 0.8", share)
			}
		}
	})
}

func TestHundredConsumersAdvanceInASmallCacheAndLeaveRoomForAnotherPrincipal(t *testing.T) {
	withBucket(t, func(t *testing.T, b *bucket) {
		b.fill(2, 4, fullBlock)
		r := b.reader(16 << 20)
		var consumers sync.WaitGroup
		for i := range 100 {
			own := r
			own.Log = i
			consumers.Go(func() {
				if got := consume(t, own, 0, blockSize); len(got) != 8 {
					t.Errorf("got offsets %v, want 8", got)
				}
			})
		}
		time.Sleep(time.Second)
		began := time.Now()
		r.Principal = "other"
		if _, err := readAt(r, 0, 1); err != nil || time.Since(began) > 3*roundTrip {
			t.Errorf("another principal: got %v after %v, want a record within %v", err, time.Since(began), 3*roundTrip)
		}
		consumers.Wait()
		t.Logf("%d requests for 800 blocks", b.requests())
		if got := b.requests(); got > 1600 {
			t.Errorf("got %d requests for 800 blocks, want at most twice as many", got)
		}
	})
}

func TestReplayUnderARateLimitLeavesNoBacklogInFrontOfOthers(t *testing.T) {
	for _, partitions := range []int{1, 30} {
		withBucket(t, func(t *testing.T, b *bucket) {
			b.fill(1, 60/partitions, fullBlock)
			r := b.reader(256 << 20)
			b.rate, r.Cache.o.Rate = blockSize, func() int64 { return blockSize }
			var consumers sync.WaitGroup
			began := time.Now()
			for i := range partitions {
				own := r
				own.Log = i
				consumers.Go(func() { consume(t, own, 0, blockSize) })
			}
			time.Sleep(10 * time.Second)
			other := r
			other.Principal = "other"
			for name, attempt := range map[string]func() (Found, *Miss){
				"a search": func() (Found, *Miss) { return r.ForTime(1, 0, r.End) },
				"a read of another principal": func() (Found, *Miss) {
					_, miss := other.Read(0, r.End, 1, true)
					return notFound, miss
				},
			} {
				asked := time.Now()
				if _, err := await(attempt); err != nil || time.Since(asked) > 8*time.Second {
					t.Errorf("%s beside %d partitions: got %v after %v, want a result within 8s", name, partitions, err, time.Since(asked))
				}
			}
			consumers.Wait()
			if got := time.Since(began); got > 65*time.Second {
				t.Errorf("%d partitions: got 62 blocks in %v, want about one each second", partitions, got)
			}
		})
	}
}

// replay reads that many logs at a time, without cache hits, until stop is called.
func replay(t *testing.T, r Reader, logs int) (stop func()) {
	var consumers sync.WaitGroup
	var stopped atomic.Bool
	for range logs {
		consumers.Go(func() {
			for own := r; !stopped.Load(); {
				own.Log = new(int)
				consume(t, own, 0, blockSize)
			}
		})
	}
	return func() {
		stopped.Store(true)
		consumers.Wait()
	}
}

// poll returns the offset that a consumer reaches if it never waits for a load, as in fetches that other partitions fill.
func poll(r Reader, fetches int, pause time.Duration) (offset int64) {
	for range fetches {
		time.Sleep(pause)
		got, _ := r.Read(offset, r.End, blockSize, true)
		offset = max(offset, got.Next)
	}
	return offset
}

func TestConsumerThatPausesAdvancesBesideAReplayThatFillsTheCache(t *testing.T) {
	withBucket(t, func(t *testing.T, b *bucket) {
		b.fill(1, 4, fullBlock)
		r := b.reader(16 << 20)
		b.rate = 8 * blockSize
		defer replay(t, r, 1)()
		if got := poll(r, 6, 3*holdTime); got != r.End {
			t.Errorf("got offset %d after 6 fetches, want %d", got, r.End)
		}
	})
}

func TestConsumerThatPausesAdvancesBesideAReplayUnderARateLimit(t *testing.T) {
	withBucket(t, func(t *testing.T, b *bucket) {
		b.fill(1, 3, fullBlock)
		r := b.reader(256 << 20)
		b.rate, r.Cache.o.Rate = blockSize, func() int64 { return blockSize }
		defer replay(t, r, 8)()
		if got := poll(r, 10, 15*time.Second); got != r.End {
			t.Errorf("got offset %d after 10 fetches, want %d", got, r.End)
		}
	})
}

func TestBlocksOfDepartedConsumersLeaveTheCacheToOthers(t *testing.T) {
	withBucket(t, func(t *testing.T, b *bucket) {
		b.fill(1, 24, fullBlock/2)
		r := b.reader(16 << 20)
		for i := range 16 {
			departed := r
			departed.Log = i
			_, err := readAt(departed, 0, 1)
			b.check(err)
		}
		time.Sleep(10 * time.Minute)
		consume(t, r, 0, blockSize)
		before := b.requests()
		consume(t, r, 0, blockSize)
		if got := b.requests() - before; got != 0 {
			t.Errorf("got %d requests for a second replay that fits into the cache, want 0", got)
		}
	})
}

func TestAbandonedLoadsAreBoundedAndDropped(t *testing.T) {
	withBucket(t, func(t *testing.T, b *bucket) {
		b.fill(1, 1, 1)
		r := b.reader(4 << 20)
		b.fail(errors.New("unavailable"))
		for i := range 2 * queuedLoads {
			r.ForTime(int64(i), 0, r.End)
		}
		if got := r.Cache.Stats().Queued; got != queuedLoads {
			t.Errorf("got %d queued loads, want %d", got, queuedLoads)
		}
		if _, err := readAt(r, 0, 1); err == nil || b.requests() > 50 {
			t.Errorf("got %v after %d requests, want the failure after a few", err, b.requests())
		}
	})
}

func TestFrameLargerThanTheCacheIsRead(t *testing.T) {
	withBucket(t, func(t *testing.T, b *bucket) {
		b.fill(1, 2, 3<<20)
		if got := consume(t, b.reader(2<<20), 0, 1); len(got) != 2 {
			t.Errorf("got offsets %v, want 2", got)
		}
	})
}

func TestOutageIsReportedWithoutAFloodOfRequests(t *testing.T) {
	withBucket(t, func(t *testing.T, b *bucket) {
		b.fill(1, 1, 1)
		r, down := b.reader(8<<20), errors.New("unavailable")
		b.fail(down)
		for range 100 {
			if _, err := readAt(r, 0, 1); err != down || b.requests() != loadAttempts {
				t.Fatalf("got %v after %d requests, want %v after %d", err, b.requests(), down, loadAttempts)
			}
		}
		time.Sleep(2 * failureTime)
		time.AfterFunc(roundTrip, func() { b.fail(nil) }) // the reader does not notice one failed request
		if got, stats := consume(t, r, 0, 1), r.Cache.Stats(); len(got) != 1 || stats.Failures != 1 || stats.Corrupt != 0 {
			t.Errorf("got offsets %v and %+v, want the record and one failure", got, stats)
		}
	})
}

func TestCorruptOrMissingObjectIsNeverServed(t *testing.T) {
	for name, spoil := range map[string]func(b *bucket, key string){
		"missing":        func(b *bucket, key string) { delete(b.objects, key) },
		"truncated":      func(b *bucket, key string) { b.objects[key] = b.objects[key][:100] },
		"flipped bit":    func(b *bucket, key string) { b.objects[key][105] ^= 1 },
		"another object": func(b *bucket, key string) { b.objects[key] = b.objects[b.manifest.root.Tail[1].Key] },
		"another frame":  func(b *bucket, key string) { copy(b.objects[key], frameAt(0, []byte("x"), 1)) },
		"not listed":     func(b *bucket, _ string) { b.manifest.root.Tail = b.manifest.root.Tail[1:] },
	} {
		withBucket(t, func(t *testing.T, b *bucket) {
			b.fill(2, 1, 1)
			spoil(b, b.manifest.root.Tail[0].Key)
			r := b.reader(8 << 20)
			if got, err := readAt(r, 0, blockSize); !IsLost(err) || got.Bytes > 0 || r.Cache.Stats().Corrupt != 1 {
				t.Errorf("%s: got %+v, %v and %+v, want it reported", name, got, err, r.Cache.Stats())
			}
			if got := consume(t, r, 1, 1); len(got) != 1 {
				t.Errorf("%s: got offsets %v, want that of the next object", name, got)
			}
		})
	}
}
