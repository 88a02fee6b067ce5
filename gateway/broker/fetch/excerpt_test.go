package fetch

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/wal/record"
)

// largeBatch returns a batch at offset 0 with 1,000 records of 100 random bytes.
func largeBatch(t *testing.T, seed byte, c record.Compression) record.Batch {
	random, records := rand.NewChaCha8([32]byte{seed}), make([]record.Record, 1000)
	for i := range records {
		records[i] = record.Record{Key: []byte{seed}, Value: make([]byte, 100)}
		_, _ = random.Read(records[i].Value) // it never fails
	}
	b, err := record.Build(records, time.UnixMilli(1)).Recompress(c, -1)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// fileView is a log of one batch, which is also in a file. wholeReads counts the reads into memory.
type fileView struct {
	msg.View
	batch      record.Batch
	file       *os.File
	aborted    []msg.AbortedTransaction
	wholeReads int
}

func newFileView(t *testing.T, b record.Batch) *fileView {
	f, err := os.Create(filepath.Join(t.TempDir(), "segment"))
	if err == nil {
		t.Cleanup(func() { _ = f.Close() })
		_, err = f.Write(b)
	}
	if err != nil {
		t.Fatal(err)
	}
	return &fileView{batch: b, file: f}
}

func (v *fileView) Read(q msg.ReadRequest) (msg.ReadResult, error) {
	r := msg.ReadResult{Bytes: len(v.batch), Aborted: v.aborted, Release: func() {}}
	if q.Unverified {
		r.Sections = []msg.Section{{File: v.file, Size: int64(len(v.batch))}}
	} else {
		r.Chunks, v.wholeReads = [][]byte{v.batch}, v.wholeReads+1
	}
	return r, nil
}

// readOne reads the record at offset 500. It returns the key, and whether the result was an excerpt.
func readOne(t *testing.T, r *Reader, v *fileView) string {
	t.Helper()
	q := &Request{Excerpt: 1}
	read, err := r.readExcerpt(v, msg.Walk{Offset: 500}, q, r.memoryFor(ann, q))
	if err != nil {
		t.Fatal(err)
	}
	for one, err := range record.Batch(read.Chunks[0]).RecordsIf(nil, func(offset int64, _ int) bool { return offset == 500 }) {
		return fmt.Sprint(one.Key, read.Bytes < len(v.batch), err)
	}
	return "no record"
}

func readerWith(memory int) *Reader {
	return New(Options{Clock: clock.System(), Memory: budget.New(memory)})
}

func TestLargeBatchIsReadWholeOnlyTwice(t *testing.T) {
	for _, c := range []record.Compression{record.None, record.Zstd} {
		r := readerWith(64 << 20)
		for seed := range byte(2) { // the second batch has the offsets of the first, as after compaction or truncation
			v := newFileView(t, largeBatch(t, seed, c))
			for i := range 5 {
				if got, want := readOne(t, r, v), fmt.Sprint([]byte{seed}, i > 0, nil); got != want {
					t.Errorf("%v, read %d: got %s, want %s", c, i, got, want)
				}
			}
			if v.wholeReads != 2 {
				t.Errorf("%v: got %d reads of the whole batch, want 2", c, v.wholeReads)
			}
		}
	}
}

func TestCorruptBlockIsLeftToTheLog(t *testing.T) {
	r, v := readerWith(64<<20), newFileView(t, largeBatch(t, 1, record.None))
	readOne(t, r, v)
	readOne(t, r, v)
	if _, err := v.file.WriteAt(make([]byte, len(v.batch)/2), int64(len(v.batch)/4)); err != nil {
		t.Fatal(err)
	}
	if got := readOne(t, r, v); got != "[1] true <nil>" || v.wholeReads != 3 {
		t.Errorf("got %s after %d reads of the whole batch, want the record after 3", got, v.wholeReads)
	}
}

func TestAbortedBatchIsSkippedAsAWhole(t *testing.T) {
	b := largeBatch(t, 1, record.None)
	b.StampProducer(7, 0, 0)
	b[22] = 0x10
	r, v := readerWith(64<<20), newFileView(t, b)
	v.aborted = []msg.AbortedTransaction{{ProducerID: 7, LastOffset: 1000}}
	for range 3 {
		if got, want := readOne(t, r, v), "[1] false <nil>"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestIndexesAreBoundedAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const memory = 16 << 20
		r := readerWith(memory)
		for seed := range byte(20) {
			b := largeBatch(t, seed, record.Lz4)
			r.indexes.learn(msg.TopicPartition{}, b, ann.Principal)
			r.indexes.learn(msg.TopicPartition{}, b, ann.Principal)
			if got := r.o.Memory.InUse(); got < len(b) || got > memory/indexesDivisor {
				t.Fatalf("got %d bytes in use, want from %d to %d", got, len(b), memory/indexesDivisor)
			}
		}
		time.Sleep(2 * indexIdleTime)
		synctest.Wait()
		if got := r.o.Memory.InUse(); got != 0 {
			t.Errorf("got %d bytes in use after two minutes, want 0", got)
		}
	})
}

func TestReadsOfMoreBatchesThanFitBuildNoIndex(t *testing.T) {
	r := readerWith(16 << 20)
	for i := range byte(40) {
		if r.indexes.learn(msg.TopicPartition{}, largeBatch(t, i%20, record.Lz4), ann.Principal) != nil {
			t.Fatalf("read %d: got an index, want none", i)
		}
	}
}

func TestOnlyExcerptReachesTheLeaderBesideAnOffset(t *testing.T) {
	for want, q := range map[int]Request{0: {Start: at(1)}, 100: {Start: at(1), Excerpt: 100}} {
		q.Start.From = excerptPrefix + "7" // a client may send both
		if _, got, err := decodeRequest(encodeRequest(ann, &q)); err != nil || got.Excerpt != want {
			t.Errorf("got %d and %v, want %d", got.Excerpt, err, want)
		}
	}
}
