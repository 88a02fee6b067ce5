package client

import (
	"errors"
	"maps"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOffsetLookupFailsOnlyForItsOwnPartitions(t *testing.T) {
	route := &kafkaRoute{leaders: []leaderOrError{{leader: 7}, {noLeader, kerr.KafkaStorageError}}}
	for _, tt := range []struct {
		name    string
		query   positionQuery
		want    map[int32][]int32
		wantErr error
	}{
		{name: "beside a corrupt one", query: positionQuery{partitions: []int32{0}}, want: map[int32][]int32{7: {0}}},
		{name: "a corrupt one", query: positionQuery{partitions: []int32{0, 1}}, wantErr: kerr.KafkaStorageError},
		{name: "all", wantErr: kerr.KafkaStorageError},
		{name: "one that is not listed yet", query: positionQuery{partitions: []int32{2}, exist: true}, wantErr: kerr.LeaderNotAvailable},
		{name: "one that does not exist", query: positionQuery{partitions: []int32{2}}, wantErr: ErrUnknownTopic},
	} {
		got, err := tt.query.groupByLeader(route)
		if !reflect.DeepEqual(got, tt.want) || !errors.Is(err, tt.wantErr) {
			t.Errorf("%s: got %v, %v, want %v, %v", tt.name, got, err, tt.want, tt.wantErr)
		}
	}
}

func TestOffsetThatALeaderOmitsIsNotTakenForZero(t *testing.T) {
	response := &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Partitions: []kmsg.ListOffsetsResponseTopicPartition{
		{Partition: 0, Offset: 7}}}}}
	got, err := positionQuery{partitions: []int32{0}}.listedOffsets(response)
	if want := map[int32]int64{0: 7}; !maps.Equal(got, want) || err != nil {
		t.Errorf("a listed partition: got %v, %v, want %v", got, err, want)
	}
	got, err = positionQuery{partitions: []int32{0, 1}}.listedOffsets(response)
	if !errors.Is(err, kerr.LeaderNotAvailable) {
		t.Errorf("an omitted partition: got %v, %v, want LEADER_NOT_AVAILABLE", got, err)
	}
}
