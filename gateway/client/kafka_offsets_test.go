package client

import (
	"errors"
	"io"
	"maps"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestOffsetLookupFailsOnlyForItsOwnPartitions(t *testing.T) {
	listed := kadm.ListedOffsets{
		"orders": {0: {Offset: 7}, 1: {Offset: -1, Err: kerr.KafkaStorageError}},
		"whole":  {0: {Offset: 7}},
		"gone":   {-1: {Err: kerr.UnknownTopicOrPartition}},
	}
	for _, tt := range []struct {
		name, topic     string
		partitions      []int32
		failed, wantErr error
		want            map[int32]int64
	}{
		{name: "beside failed ones", topic: "orders", partitions: []int32{0}, failed: io.EOF, want: map[int32]int64{0: 7}},
		{name: "a corrupt one", topic: "orders", partitions: []int32{0, 1}, wantErr: kerr.KafkaStorageError},
		{name: "one without a response", topic: "orders", partitions: []int32{2}, failed: io.EOF, wantErr: io.EOF},
		{name: "one that is not listed yet", topic: "orders", partitions: []int32{2}, wantErr: kerr.LeaderNotAvailable},
		{name: "all", topic: "whole", want: map[int32]int64{0: 7}},
		{name: "all, and a leader without a response", topic: "whole", failed: io.EOF, wantErr: io.EOF},
		{name: "a deleted topic", topic: "gone", partitions: []int32{0}, wantErr: kerr.UnknownTopicOrPartition},
	} {
		got, err := offsetLookup{topic: tt.topic, partitions: tt.partitions}.result(listed, tt.failed)
		if !maps.Equal(got, tt.want) || !errors.Is(err, tt.wantErr) {
			t.Errorf("%s: got %v, %v, want %v, %v", tt.name, got, err, tt.want, tt.wantErr)
		}
	}
}
