package importer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/wal/record"
)

// batch returns a batch as a log has it. A producer id of 0 is none.
func batch(at int64, producer int64, values ...string) record.Batch {
	var records []record.Record
	for _, v := range values {
		records = append(records, record.Record{Value: []byte(v)})
	}
	b := record.Build(records, time.UnixMilli(5))
	if producer > 0 {
		b.StampProducer(producer, 0, 0)
		b.StampTransaction()
	}
	b.Stamp(at, 3)
	return b
}

func marker(at, producer int64, commit bool) record.Batch {
	b := record.BuildMarker(record.Marker{ProducerID: producer, Commit: commit}, time.UnixMilli(5))
	b.Stamp(at, 3)
	return b
}

// shown describes chunks: where they begin, and the offsets of their records.
func shown(t *testing.T, all []chunk) string {
	t.Helper()
	var out strings.Builder
	for _, c := range all {
		b, rest, err := record.Next(c.records)
		if err != nil || !b.StatesPosition() || b.BaseOffset() != c.at {
			t.Fatalf("a chunk for offset %d begins with %x, %v", c.at, b, err)
		}
		fmt.Fprintf(&out, "at %d:", c.at)
		for at := c.at; len(rest) > 0; {
			if b, rest, err = record.Next(rest); err == nil {
				err = b.CheckStored()
			}
			if err != nil {
				t.Fatal(err)
			}
			b.Stamp(at, 0)
			for r, err := range b.Records() {
				if err != nil {
					t.Fatal(err)
				}
				fmt.Fprintf(&out, " %d=%s", r.Offset, r.Value)
			}
			at = b.LastOffset() + 1
			if len(rest) == 0 && at != c.end {
				t.Fatalf("a chunk ends at offset %d, and says %d", at, c.end)
			}
		}
		fmt.Fprintf(&out, " until %d\n", c.end)
	}
	return out.String()
}

func TestFetchedRecordsKeepTheirOffsetsAndOthersLeaveGaps(t *testing.T) {
	r := &kmsg.FetchResponseTopicPartition{
		LogStartOffset: 11,
		RecordBatches: slices.Concat(batch(10, 0, "deleted", "a"), batch(12, 7, "aborted"), batch(13, 8, "committed"), marker(14, 7, false),
			batch(15, 7, "b", "c"), marker(17, 7, true), marker(18, 8, true), batch(30, 0, "after a gap"), marker(31, 9, true),
			batch(32, 0, "cut off")[:70]),
		AbortedTransactions: []kmsg.FetchResponseTopicPartitionAbortedTransaction{{ProducerID: 7, FirstOffset: 12}},
	}
	c := chunks{next: 4}
	if err := c.addFetched(r); err != nil {
		t.Fatal(err)
	}
	want := "at 4: 11=a 13=committed 15=b 16=c 30=after a gap until 32\n"
	if got := shown(t, c.all); got != want {
		t.Errorf("got  %swant %s", got, want)
	}
}

func TestCorruptBatchesAreNeitherCopiedNorSkipped(t *testing.T) {
	const attributes, count = 22, 60
	for name, change := range map[string]func(record.Batch){
		"value":               func(b record.Batch) { b[len(b)-2] ^= 1 },
		"looks like a marker": func(b record.Batch) { b[attributes] ^= 1 << 5 },
		"looks empty":         func(b record.Batch) { b[count] = 0 },
	} {
		b := batch(0, 0, "a")
		change(b)
		c := chunks{}
		if err := c.addFetched(&kmsg.FetchResponseTopicPartition{RecordBatches: b}); !errors.Is(err, kerr.CorruptMessage) {
			t.Errorf("%s: got %v and the chunks %q, want CORRUPT_MESSAGE", name, err, shown(t, c.all))
		}
	}
}

func TestOldMessagesAreCopiedAtTheirOffsets(t *testing.T) {
	var log []byte
	for _, offset := range []int64{3, 4, 9} {
		m := (&kmsg.MessageV0{Offset: offset, MessageSize: 15, Value: []byte("v")}).AppendTo(nil)
		binary.BigEndian.PutUint32(m[12:], crc32.ChecksumIEEE(m[16:]))
		log = append(log, m...)
	}
	c := chunks{next: 1}
	if err := c.addFetched(&kmsg.FetchResponseTopicPartition{RecordBatches: append(log, batch(10, 0, "new")...)}); err != nil {
		t.Fatal(err)
	}
	if got, want := shown(t, c.all), "at 1: 3=v 4=v 9=v 10=new until 11\n"; got != want {
		t.Errorf("got  %swant %s", got, want)
	}
}

func TestOnlyRemovedRecordsLeaveHoles(t *testing.T) {
	thinned, err := without(batch(5, 0, "a", "b"), 6, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		log  []byte
		want int64
	}{
		"transaction":     {slices.Concat(batch(5, 7, "a"), marker(6, 7, false), batch(7, 0, "b")), 0},
		"removed batch":   {slices.Concat(batch(5, 0, "a"), batch(7, 0, "b"), batch(8, 0, "c")), 8},
		"at the position": {batch(6, 0, "a"), 7},
		"within a batch":  {thinned, 7},
	} {
		got := chunks{next: 5}
		if err := got.addFetched(&kmsg.FetchResponseTopicPartition{RecordBatches: c.log}); err != nil || got.holeEnd != c.want {
			t.Errorf("%s: the last hole ends at %d, %v, want %d", name, got.holeEnd, err, c.want)
		}
	}
}

func TestGapsOfAnyLengthAreFilled(t *testing.T) {
	c := chunks{next: 5}
	c.fillTo(10_000_000_000)
	at := int64(5)
	for _, one := range c.all {
		if one.at != at {
			t.Errorf("a chunk begins at %d, want %d", one.at, at)
		}
		at = one.end
	}
	if at != 10_000_000_000 {
		t.Errorf("the chunks end at %d, want 10000000000", at)
	}
}
