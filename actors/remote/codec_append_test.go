package remote

import (
	"encoding/hex"
	"reflect"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/fuzzing"
)

var (
	exampleAppend = msg.AppendRecords{Partition: msg.TopicPartition{Topic: msg.TopicID{1}, Partition: 2}, LeaderEpoch: -1,
		Expected: new(int64(0)), Own: true}
	exampleRejection = msg.FromCode(87, "no")
	exampleAppended  = msg.AppendedRecords{Base: 3, AppendTime: -1, Duplicate: true, Records: []msg.AppendedRecord{
		{Err: exampleRejection}, {Offset: 4, Timestamp: 5, Duplicate: true}, {Err: exampleRejection}, {Err: msg.FromCode(7, "?")},
	}}
)

func FuzzAppend(f *testing.F) {
	f.Add(EncodeAppend(&exampleAppend))
	f.Add(EncodeAppended(&exampleAppended))
	f.Fuzz(func(t *testing.T, data []byte) {
		fuzzing.CheckMemory(t, 4096+64*len(data), func() {
			_, _ = DecodeAppend(data)
			_, _ = DecodeAppended(data)
		})
	})
}

func TestAppendNamesItsTransactionAtTheEnd(t *testing.T) {
	q := exampleAppend
	q.TransactionalID = "id"
	head := EncodeAppend(&q)
	if got, want := hex.EncodeToString(head), hex.EncodeToString(EncodeAppend(&exampleAppend))+"00046964"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, err := DecodeAppend(head); err != nil || !reflect.DeepEqual(got, q) {
		t.Errorf("got %+v, %v, want %+v", got, err, q)
	}
}
