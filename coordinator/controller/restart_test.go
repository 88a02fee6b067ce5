package controller

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

func (cluster *simulatedCluster) onlyTopic() (*metadata.Image, *metadata.Topic) {
	image := cluster.nodes[cluster.leader].image()
	return image, image.Topics()[0]
}

func (cluster *simulatedCluster) wantRejected(when string, q request, want error) {
	cluster.t.Helper()
	answers := cluster.send(cluster.leader, q, q.Slot())
	cluster.runFor(time.Second)
	if got := errors.Join(*answers...); !errors.Is(got, want) {
		cluster.t.Errorf("%T %s: got %v, want %v", q, when, got, want)
	}
}

// wantFactor lets some seconds pass, and checks all partitions, and that a snapshot has the same.
func (cluster *simulatedCluster) wantFactor(when string, want int) {
	cluster.t.Helper()
	cluster.runFor(20 * time.Second)
	image, topic := cluster.onlyTopic()
	for n, p := range topic.Partitions {
		if len(p.Replicas) != want || p.Moving() {
			cluster.t.Errorf("%s: got partition %d as %+v, want %d replicas", when, n, p, want)
		}
	}
	d := image.Draft()
	for _, r := range append(append([]metadata.Record{metadata.SnapshotBegun{}}, image.Snapshot()...), metadata.SnapshotEnded{}) {
		if err := d.Apply(r); err != nil {
			cluster.t.Fatalf("%s: got %v for a snapshot, want no error", when, err)
		}
	}
}

func TestPartitionStartsEmptyOnlyWhileItIsLost(t *testing.T) {
	disk := func(id string) request {
		return &msg.RegisterNode{Node: msg.Registration{ID: 3, Incarnation: id, Directory: id, MinLevel: 1,
			MaxLevel: metadata.FeatureLevel}}
	}
	for name, requests := range map[string][3]request{
		"replaced disk": {disk("new"), disk("dir3"), disk("newer")},
		"decommission": {&msg.ChangeNode{Node: 3, Change: msg.DecommissionNode}, &msg.ChangeNode{Node: 3, Change: msg.UndrainNode},
			&msg.ChangeNode{Node: 3, Change: msg.DecommissionNode}},
	} {
		cluster := newRackedCluster(t, "aaa", 3)
		cluster.do(&msg.CreateTopics{Topics: []*msg.NewTopic{
			{Name: "t", Partitions: -1, ReplicationFactor: -1, Assignment: [][]msg.NodeID{{3}}},
		}})
		before, topic := cluster.onlyTopic()
		id, announced := msg.TopicPartition{Topic: topic.ID}, msg.Leadership{Leader: 3, Epoch: 9, InSync: []msg.NodeID{3}}
		cluster.nodes[3].disconnected = true
		for i, q := range requests { // lost, found, and lost again
			cluster.runFor(8 * time.Second)
			if i != 1 {
				cluster.wantRejected("while the node is only down", &msg.RestartPartition{Partition: id}, kerr.ElectionNotNeeded)
			}
			cluster.do(q)
		}
		image, _ := cluster.onlyTopic()
		if got := image.Current(id, announced); got.Leader != msg.NoNode || len(got.InSync) > 0 {
			t.Errorf("%s: got %+v, want no leader and no ISR", name, got)
		}
		cluster.do(&msg.RestartPartition{Partition: id})
		cluster.wantRejected("for the second time", &msg.RestartPartition{Partition: id}, kerr.ElectionNotNeeded)
		_, topic = cluster.onlyTopic()
		p := topic.Partitions[0]
		if !slices.Equal(p.Founders, p.Replicas) || p.Founders[0].RaftID < before.NextRaftID() || p.Restart.Epoch <= announced.Epoch {
			t.Errorf("%s: got %+v, want a new founder and a higher epoch", name, p)
		}
		cluster.wantFactor(name, 1)
	}
}

func TestNodesThatARecoveryLeftBehindCanBeDecommissionedOneByOne(t *testing.T) {
	cluster := newRackedCluster(t, "aaaaa", 3)
	cluster.createTwelve()
	cluster.nodes[2].disconnected, cluster.nodes[3].disconnected = true, true
	cluster.runFor(8 * time.Second)
	cluster.wantRejected("without a recovery", &msg.ChangeNode{Node: 2, Change: msg.DecommissionNode}, kerr.InvalidReplicationFactor)
	image, topic := cluster.onlyTopic()
	quorum := image.Quorum()
	cluster.do(&msg.PartitionRecovered{Partition: metadataLog, RaftIDs: []uint64{1}, Banned: []uint64{quorum[1].RaftID, quorum[2].RaftID}})
	cluster.movesNeedNodes = true
	for n, p := range topic.Partitions {
		q := &msg.PartitionRecovered{Partition: msg.TopicPartition{Topic: topic.ID, Partition: int32(n)}}
		for _, r := range p.Replicas {
			if r.Node == 1 {
				q.RaftIDs = append(q.RaftIDs, r.RaftID)
			} else {
				q.Banned = append(q.Banned, r.RaftID)
			}
		}
		cluster.do(q)
	}
	for i, want := range []string{"1 3f ", "1 "} {
		cluster.do(&msg.ChangeNode{Node: msg.NodeID(2 + i), Change: msg.DecommissionNode})
		cluster.wantFactor("after a decommission", 1)
		if got := cluster.describeNodes(1); got != want {
			t.Errorf("got the nodes %q, want %q", got, want)
		}
	}
	cluster.join(4)
	cluster.join(5)
	cluster.wantFactor("with new nodes", 3)
}

func TestChangedReplicationFactorSpansRacksAndPinsNothing(t *testing.T) {
	cluster := newRackedCluster(t, "aabb", 4)
	cluster.createTwelve()
	cluster.configure(configs.BalancerEnable, "false")
	for _, factor := range []int16{0, 5} {
		cluster.wantRejected("with four nodes", &msg.SetReplicationFactor{Topic: "t", Factor: factor}, kerr.InvalidReplicationFactor)
	}
	for _, factor := range []int{4, 2, 1, 2} {
		cluster.do(&msg.SetReplicationFactor{Topic: "t", Factor: int16(factor)})
		cluster.wantFactor("after a change", factor)
		_, topic := cluster.onlyTopic()
		for _, p := range topic.Partitions {
			if p.Manual || factor == 2 && cluster.nodes[p.Replicas[0].Node].rack == cluster.nodes[p.Replicas[1].Node].rack {
				t.Errorf("factor %d: got %+v, want it in both racks, and not placed", factor, p)
			}
		}
	}
	cluster.do(&msg.AlterAssignments{AllowFactorChange: true, Partitions: []*msg.Reassignment{{Topic: "t", Replicas: []msg.NodeID{1}}}})
	cluster.runFor(10 * time.Second)
	if _, topic := cluster.onlyTopic(); len(topic.Partitions[0].Members()) != 1 {
		t.Errorf("got %+v, want the one replica of the later reassignment", topic.Partitions[0])
	}
}
