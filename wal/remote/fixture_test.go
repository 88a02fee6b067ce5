package remote

import (
	"bytes"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/record"
)

const roundTrip = 50 * time.Millisecond

// bucket holds one log in memory. Its cache needs virtual time.
type bucket struct {
	t        *testing.T
	objects  map[string][]byte
	manifest Manifest
	keys     uint32

	mu      sync.Mutex
	failure error
	gets    int
	// rate is the bandwidth in bytes per second, or 0. The link is busy until busyUntil.
	rate      int64
	busyUntil time.Time
}

func newBucket(t *testing.T) *bucket { return &bucket{t: t, objects: map[string][]byte{}} }

func (b *bucket) check(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *bucket) newKey() string {
	b.keys++
	return Key{Part: b.keys}.String()
}

func (b *bucket) put(key string, data []byte) error {
	b.objects[key] = data
	return nil
}

func (b *bucket) get(key string, at, size int64) ([]byte, error) {
	data, found := b.objects[key]
	switch {
	case !found:
		return nil, fmt.Errorf("%s: %w", key, objects.ErrNotFound)
	case at+size > int64(len(data)):
		return nil, fmt.Errorf("%s: %w", key, objects.ErrShort)
	}
	return data[at : at+size], nil
}

func (b *bucket) slowGet(key string, at, size int64) ([]byte, error) {
	b.mu.Lock()
	b.gets++
	failure, busy := b.failure, max(0, time.Until(b.busyUntil))
	if b.rate > 0 {
		busy += time.Duration(size * int64(time.Second) / b.rate)
		b.busyUntil = time.Now().Add(busy)
	}
	b.mu.Unlock()
	time.Sleep(roundTrip + busy)
	if failure != nil {
		return nil, failure
	}
	return b.get(key, at, size)
}

func (b *bucket) fail(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.failure = err
}

func (b *bucket) requests() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.gets
}

// frameAt returns a frame with a record for each timestamp, in batches of two.
func frameAt(offset int64, value []byte, timestamps ...int64) wal.Frame {
	f, greatest := wal.NewFrame(0), int64(-1)
	for i := 0; i < len(timestamps); i += 2 {
		var records []record.Record
		for _, ts := range timestamps[i:min(i+2, len(timestamps))] {
			records, greatest = append(records, record.Record{Timestamp: ts, Value: value}), max(greatest, ts)
		}
		batch := record.BuildTimed(records)
		batch.Stamp(offset+int64(i), 1)
		f = append(f, batch...)
	}
	f.Seal(wal.KindRecords, 1, offset, uint32(len(timestamps)), greatest)
	return f
}

func (b *bucket) upload(end int64, aborted []wal.AbortedTransaction, frames ...wal.Frame) Object {
	var out bytes.Buffer
	w := NewWriter(&out, b.newKey())
	for _, f := range frames {
		b.check(w.Add(f))
	}
	o, err := w.Finish(b.manifest.End(), end, aborted, 1)
	b.check(err)
	b.objects[o.Key], b.manifest = out.Bytes(), b.manifest.Append(o)
	return o
}

// fill uploads objects whose frames have one record each.
func (b *bucket) fill(count, frames, size int) {
	value := make([]byte, size)
	for range count {
		var all []wal.Frame
		for i := range int64(frames) {
			all = append(all, frameAt(b.manifest.End()+i, value, 1))
		}
		b.upload(b.manifest.End()+int64(frames), nil, all...)
	}
}

// fullBlock is the size of a value that fills a block.
const fullBlock = blockSize - 8<<10

func (b *bucket) commit() Ref {
	m, ref, err := b.manifest.Write(b.get, b.put, b.newKey)
	b.check(err)
	b.manifest = m
	return ref
}

// reader commits, and returns a reader with a new cache, whose bound it checks at each request.
func (b *bucket) reader(memory int64) Reader {
	var c *Cache
	c = NewCache(CacheOptions{Bytes: memory, Now: time.Now, Go: func(job func()) { go job() }, Failed: func(error) {},
		After: func(d time.Duration, f func()) { time.AfterFunc(d, f) },
		Get: func(key string, at, size int64) ([]byte, error) {
			if got := c.Stats().Bytes; got > memory && size < memory {
				b.t.Errorf("got a cache of %d bytes, want at most %d", got, memory)
			}
			return b.slowGet(key, at, size)
		}})
	b.t.Cleanup(func() {
		time.Sleep(time.Minute)
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.held != 0 || c.loading != 0 || len(c.shares) > 0 || c.stats.Queued != 0 {
			b.t.Errorf("without readers: got %d bytes held in %d shares, and %+v, want none", c.held, len(c.shares), c.stats)
		}
	})
	return Reader{Cache: c, Log: "log", Manifest: b.commit(), End: b.manifest.End()}
}

type signal chan struct{}

func (s signal) Wake()       { close(s) }
func (signal) Expired() bool { return false }

// await repeats an attempt after each wake-up.
func await[T any](attempt func() (T, *Miss)) (T, error) {
	for {
		got, miss := attempt()
		if miss == nil {
			return got, nil
		} else if miss.Failure != nil {
			return got, miss.Failure
		}
		woken := make(signal)
		miss.Notify(woken)
		<-woken
	}
}

func readAt(r Reader, offset int64, maxBytes int) (Batches, error) {
	return await(func() (Batches, *Miss) { return r.Read(offset, r.End, maxBytes, true) })
}

// consume returns the offsets of all batches' records from one on.
func consume(t *testing.T, r Reader, from int64, maxBytes int) (offsets []int64) {
	for from < r.End {
		got, err := readAt(r, from, maxBytes)
		if err != nil {
			t.Errorf("reading offset %d: %v", from, err)
			break
		}
		for _, p := range got.Chunks {
			for ; len(p) > 0; p = p[record.Batch(p).Size():] {
				for at := max(from, record.Batch(p).BaseOffset()); at <= record.Batch(p).LastOffset(); at++ {
					offsets = append(offsets, at)
				}
			}
		}
		from = got.Next
	}
	return offsets
}
