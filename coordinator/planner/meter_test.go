package planner

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

func TestOnlyLastingTrafficCounts(t *testing.T) {
	// Each character is a minute, in which that node takes 1 MiB/s. At "r" node 1 is restarted.
	for minutes, want := range map[string]float64{
		".11111": 0, ".111111": mib, ".111222": mib, ".111r111": mib, ".1..1..1..1..1..1..1": 0, ".11111111111......": 0,
	} {
		var m Meter
		var got Load
		in := map[rune]int64{}
		for i, leader := range minutes {
			in[leader] += 60 * mib
			if leader == 'r' {
				in['1'] = 0
			}
			got = m.Measure(time.Unix(int64(60*i), 0), nil, map[msg.NodeID]msg.NodeLoad{
				1: {Replicas: []msg.ReplicaLoad{{Size: 9, In: in['1']}}}, 2: {Replicas: []msg.ReplicaLoad{{Size: 5, In: in['2']}}},
			}, map[msg.NodeID]bool{1: true, 2: true})[msg.TopicPartition{}]
		}
		if got != (Load{Size: 9, In: want}) {
			t.Errorf("%s: got %+v, want the size 9 and %v in", minutes, got, want)
		}
	}
}

func TestUnlistedPartitionHasItsNodesAverageSize(t *testing.T) {
	topic := newTestCluster("-").add(Load{}, "1").Topic
	loads := new(Meter).Measure(time.Unix(0, 0), []*metadata.Topic{topic}, map[msg.NodeID]msg.NodeLoad{1: {OthersSize: 7}}, nil)
	if got := loads[msg.TopicPartition{Topic: topic.ID}].Size; got != 7 {
		t.Errorf("got the size %v, want 7", got)
	}
}

func TestOldReportCountsOnlyForPartitionsWithoutANewOne(t *testing.T) {
	topic := newTestCluster("--").add(Load{}, "12 12 1").Topic
	replica := func(number int32, size int64) msg.ReplicaLoad {
		return msg.ReplicaLoad{Topic: topic.ID, Partition: number, Size: size}
	}
	loads := new(Meter).Measure(time.Unix(0, 0), []*metadata.Topic{topic}, map[msg.NodeID]msg.NodeLoad{
		1: {Replicas: []msg.ReplicaLoad{replica(0, 90), replica(1, 90), replica(2, 90)}, OthersSize: 50},
		2: {Replicas: []msg.ReplicaLoad{replica(0, 10)}, OthersSize: 1},
	}, map[msg.NodeID]bool{2: true})
	for number, want := range []float64{10, 1, 90} {
		if got := loads[replica(int32(number), 0).ID()].Size; got != want {
			t.Errorf("partition %d: got the size %v, want %v", number, got, want)
		}
	}
}
