package validate

import (
	"crypto/rand"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

var requestTime = time.UnixMilli(5)

// reserved records what a request reserves.
type reserved struct{ now, most int }

func (r *reserved) Reserve(bytes int) bool {
	r.now, r.most = bytes, max(r.most, bytes)
	return true
}

func topicWith(c record.Compression) *msg.TopicConfig {
	return &msg.TopicConfig{Compression: c, MaxMessageBytes: 1 << 20, SegmentBytes: 1 << 30, TimestampBeforeMax: math.MaxInt64,
		TimestampAfterMax: math.MaxInt64}
}

func gzipped(t *testing.T, records ...record.Record) record.Batch {
	t.Helper()
	b, err := record.Build(records, requestTime).Recompress(record.Gzip, 1)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func wantRefusal(t *testing.T, got *Refusal, code *kerr.Error, text string) {
	t.Helper()
	if got == nil || got.Code != code || !strings.Contains(got.Message, text) {
		t.Errorf("got %+v, want %s with %q", got, code.Message, text)
	}
}

func TestRewrittenBatchesAreReservedAndBoundedTogether(t *testing.T) {
	b, memory := gzipped(t, record.Record{Value: make([]byte, 1_000_000)}), new(reserved)
	q := Request{Memory: memory}
	stored, bad := q.Admit(b, topicWith(record.None), requestTime)
	if bad != nil || memory.now < len(stored) || memory.now >= memory.most {
		t.Fatalf("got %+v with %+v, want the %d stored bytes reserved, and the rest returned", bad, memory, len(stored))
	}
	q.rewritten = maxRewrittenBytes - 1000
	_, bad = q.Admit(b, topicWith(record.None), requestTime)
	wantRefusal(t, bad, kerr.MessageTooLarge, "more than 128 MiB")
}

func TestRecompressionEndsAtMaxMessageBytes(t *testing.T) {
	config := topicWith(record.None)
	config.TrustCompressed = true
	_, bad := new(Request).Admit(gzipped(t, record.Record{Value: make([]byte, 2<<20)}), config, requestTime)
	wantRefusal(t, bad, kerr.MessageTooLarge, "max.message.bytes")
}

func TestARequestDecompressesOnlySoMuch(t *testing.T) {
	b := gzipped(t, record.Record{Value: make([]byte, 2000)})
	q := Request{decompressed: maxDecompressedBytes - 1000}
	if _, bad := q.Admit(b, topicWith(record.Producer), requestTime); bad != nil {
		t.Fatalf("got %+v, want the first batch admitted", bad)
	}
	_, bad := q.Admit(b, topicWith(record.Producer), requestTime)
	wantRefusal(t, bad, kerr.MessageTooLarge, "more than 2048 MiB")
}

func TestTrustedBatchesCountWithTheirRealSize(t *testing.T) {
	config, value := topicWith(record.Producer), make([]byte, 16<<10)
	config.TrustCompressed, config.Compact = true, true
	rand.Read(value)
	b, err := record.Build([]record.Record{{Key: []byte("k"), Value: value}}, requestTime).Recompress(record.Zstd, 1)
	if err != nil {
		t.Fatal(err)
	}
	var q Request
	if _, bad := q.Admit(b, config, requestTime); bad != nil || q.decompressed/len(value) != 1 {
		t.Errorf("got %+v with %d bytes counted, want about %d", bad, q.decompressed, len(value))
	}
}

func TestARequestNamesOnlySoManyInvalidRecords(t *testing.T) {
	config, b := topicWith(record.Producer), gzipped(t, make([]record.Record, maxRefused-5)...)
	config.Compact = true
	var q Request
	var got []int
	for range 3 {
		_, bad := q.Admit(b, config, requestTime)
		got = append(got, len(bad.Records))
	}
	if want := []int{maxRefused - 5, 5, 1}; !slices.Equal(got, want) {
		t.Errorf("got %v records, want %v", got, want)
	}
}

func TestStoredBatchesMustHoldRecords(t *testing.T) {
	plain := record.Build([]record.Record{{Value: []byte("some value")}}, requestTime)
	for _, b := range []record.Batch{plain, gzipped(t, record.Record{Value: []byte("some value")})} {
		for i := record.HeaderSize; i < len(b); i++ {
			b[i] = 0xff
		}
		b.RemoveProducer() // makes a new checksum
		_, bad := new(Request).Stored(b)
		wantRefusal(t, bad, kerr.InvalidRecord, "")
	}
}
