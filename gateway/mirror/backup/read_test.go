package backup

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/wal/record"
)

func TestBackupRejectsCorruptBatch(t *testing.T) {
	b := record.Build([]record.Record{{Value: []byte("amount:1000")}}, time.UnixMilli(1))
	b[bytes.Index(b, []byte("1000"))] = '9'
	read := partitionRead{to: 1}
	err := read.visitResponse(&kmsg.FetchResponseTopicPartition{RecordBatches: b}, func(record.Batch, bool) error { return nil })
	if !errors.Is(err, kerr.CorruptMessage) {
		t.Errorf("got %v, want CORRUPT_MESSAGE", err)
	}
}

func TestBackupContinuesAfterBatchThatCrossesItsEnd(t *testing.T) {
	b := record.Build(make([]record.Record, 3), time.UnixMilli(1))
	read := partitionRead{to: 2}
	err := read.visitResponse(&kmsg.FetchResponseTopicPartition{RecordBatches: b}, func(record.Batch, bool) error { return nil })
	if read.next != 3 || err != nil {
		t.Errorf("got the next offset %d, %v; want 3", read.next, err)
	}
}
