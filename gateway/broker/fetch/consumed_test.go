package fetch

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

type consumedBytes int

func (c *consumedBytes) CountConsumed(bytes, _ int) { *c += consumedBytes(bytes) }

func TestOnlyTheBatchesThatAConsumerGetsCountAndOnlyOnce(t *testing.T) {
	b := record.Build([]record.Record{{Value: []byte("a")}}, time.UnixMilli(1))
	second := record.Build([]record.Record{{Value: []byte("b")}, {Value: []byte("c")}}, time.UnixMilli(1))
	var got consumedBytes
	r := Result{Batches: msg.ReadResult{Chunks: [][]byte{b, second}, Bytes: len(b) + len(second), Counter: &got}}
	r.filter(1)
	if offsets := describe(r); offsets != "0 [0] 1" || int(got) != len(b) {
		t.Errorf("got offsets %s and %d bytes consumed, want only the first batch, with %d", offsets, got, len(b))
	}
}
