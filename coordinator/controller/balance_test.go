package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

// report answers ReadLoad, with the replicas that the node has in its image.
func (p *simulatedNode) report(q *msg.ReadLoad) {
	if p.mute {
		return
	}
	var used int64
	for _, t := range p.image().Topics() {
		for i := range t.Partitions {
			if _, here := placedOn(&t.Partitions[i], p.id, fmt.Sprint("dir", p.id)); here {
				q.Load.Replicas = append(q.Load.Replicas, msg.ReplicaLoad{Topic: t.ID, Partition: int32(i), Size: p.sizes[t.Name]})
				used += p.sizes[t.Name]
			}
		}
	}
	q.Load.Disk = msg.DiskSpace{Total: p.disk, Logs: used, Free: p.disk - used, MaxFree: p.disk - used}
	q.Answer(nil)
}

// newRackedCluster has a node for each letter, in that rack, of which the first few have joined.
func newRackedCluster(t *testing.T, racks string, joined msg.NodeID) *simulatedCluster {
	cluster := newSimulatedCluster(t, 1, len(racks))
	for i, rack := range racks {
		cluster.nodes[i+1].rack = string(rack)
	}
	cluster.startNode(1)
	cluster.elect(1)
	cluster.runFor(time.Second)
	for id := msg.NodeID(2); id <= joined; id++ {
		cluster.join(id)
	}
	return cluster
}

// do has the controller carry out a request.
func (cluster *simulatedCluster) do(q request) {
	cluster.t.Helper()
	answers := cluster.send(cluster.leader, q, q.Slot())
	cluster.runFor(time.Second)
	if len(*answers) != 1 || (*answers)[0] != nil {
		cluster.t.Fatalf("%T: got the answers %v, want one success", q, *answers)
	}
}

func (cluster *simulatedCluster) createTwelve() {
	cluster.do(&msg.CreateTopics{Topics: []*msg.NewTopic{{Name: "t", Partitions: 12, ReplicationFactor: 3}}})
}

func (cluster *simulatedCluster) configure(name, value string) {
	cluster.do(&msg.AlterConfigs{Resources: []*msg.AlteredResource{{Type: msg.BrokerResource,
		Ops: []msg.ConfigOp{{Kind: msg.ConfigSet, Name: name, Value: &value}}}}})
}

// wantReplicas lets a minute pass, and checks the number of replicas on a node.
func (cluster *simulatedCluster) wantReplicas(when string, node msg.NodeID, want int) {
	cluster.t.Helper()
	cluster.runFor(time.Minute)
	got := 0
	for _, t := range cluster.nodes[cluster.leader].image().Topics() {
		for _, p := range t.Partitions {
			if slices.ContainsFunc(p.Replicas, func(r metadata.Replica) bool { return r.Node == node }) {
				got++
			}
		}
	}
	if got != want {
		cluster.t.Errorf("%s: got %d replicas on node %d, want %d", when, got, node, want)
	}
}

func (cluster *simulatedCluster) voterRacks() string {
	var racks []string
	for _, m := range cluster.group {
		if !m.Learner {
			racks = append(racks, cluster.nodes[m.Node].rack)
		}
	}
	slices.Sort(racks)
	return strings.Join(racks, "")
}

func TestPlacedPartitionsStayUntilReleased(t *testing.T) {
	nodes := slices.Repeat([][]msg.NodeID{{1, 2, 3}}, 12)
	for how, place := range map[string]func(*simulatedCluster){
		"created": func(c *simulatedCluster) {
			c.do(&msg.CreateTopics{Topics: []*msg.NewTopic{{Name: "t", Partitions: -1, ReplicationFactor: -1, Assignment: nodes[:6]}}})
			c.do(&msg.CreatePartitions{Topics: []*msg.ExpandedTopic{{Name: "t", Count: 12, Assignment: nodes[6:]}}})
		},
		"reassigned": func(c *simulatedCluster) {
			c.createTwelve()
			q := &msg.AlterAssignments{}
			for i := range nodes {
				q.Partitions = append(q.Partitions, &msg.Reassignment{Topic: "t", Partition: int32(i), Replicas: nodes[i]})
			}
			c.do(q)
		},
	} {
		cluster := newRackedCluster(t, "aaaa", 4)
		place(cluster)
		cluster.elect(2)
		cluster.do(&msg.BalanceCluster{})
		cluster.wantReplicas(how, 4, 0)
		cluster.do(&msg.ReleasePartitions{Topic: "t", Partition: 5})
		cluster.wantReplicas(how+", one released", 4, 1)
		restored := metadatatest.From(t, metadata.Empty()).Apply(cluster.nodes[1].image().Snapshot()...)
		if all := restored.Image().Topics()[0].Partitions; countManual(all) != 11 || all[5].Manual {
			t.Errorf("%s: got %+v from a snapshot, want all placed but partition 5", how, all)
		}
		cluster.do(&msg.ReleasePartitions{Topic: "t", Partition: -1})
		cluster.wantReplicas(how+", all released", 4, 9)
	}
}

func TestPausedBalancerShowsItsPlanAndMovesNothing(t *testing.T) {
	cluster := newRackedCluster(t, "aaaa", 3)
	cluster.createTwelve()
	cluster.configure(configs.BalancerEnable, "false")
	cluster.join(4)
	q := &msg.DescribeBalance{DryRun: true}
	cluster.do(q)
	if b := q.Balance; !b.Paused || b.Copies != 9 || b.Moves[0].Reason != "replicas: node 4 has 0, and its share is 9" {
		t.Errorf("got %+v, want a pause, and nine moves for node 4", b)
	}
	cluster.wantReplicas("paused", 4, 0)
	cluster.configure(configs.BalancerEnable, "true")
	cluster.wantReplicas("resumed", 4, 9)
}

func TestNodeGetsOnlyWhatItHasReportedRoomFor(t *testing.T) {
	cluster := newRackedCluster(t, "aaaa", 3)
	cluster.createTwelve()
	cluster.sizes = map[string]int64{"t": 12 << 20} // after the last poll
	cluster.nodes[4].disk, cluster.nodes[4].mute = 36<<20, true
	cluster.join(4)
	cluster.wantReplicas("without a report", 4, 0)
	cluster.nodes[4].mute = false
	cluster.wantReplicas("with one", 4, 2)
}

func TestDeadNodesReplicasAreRecreatedOnlyByConfig(t *testing.T) {
	cluster := newRackedCluster(t, "aaaa", 4)
	cluster.createTwelve()
	cluster.nodes[4].disconnected = true
	cluster.runFor(time.Minute)
	cluster.wantReplicas("by default", 4, 9)
	cluster.configure(configs.DeadNodeTimeout, "200000")
	cluster.wantReplicas("before the timeout", 4, 9)
	cluster.wantReplicas("after it", 4, 0)
	cluster.nodes[4].disconnected = false
	cluster.wantReplicas("after its return", 4, 9)
}

func TestRackToleranceReturnsAfterOutage(t *testing.T) {
	cluster := newRackedCluster(t, "abcaba", 6)
	cluster.nodes[3].disconnected = true
	cluster.runFor(70 * time.Second)
	cluster.createTwelve()
	during := cluster.voterRacks()
	cluster.nodes[3].disconnected = false
	cluster.wantReplicas("after the outage", 3, 12)
	if after := cluster.voterRacks(); during != "aaabb" || after != "aabbc" {
		t.Errorf("got voters in %s and then in %s, want aaabb and aabbc", during, after)
	}
}

func TestNoRackHasMostVotersAfterGrowth(t *testing.T) {
	for racks, want := range map[string]string{
		"aaaaabbcc": "aabbc", "abcaa": "abc", "aaaaabc": "abc", "abcaab": "aabbc", "aaaaa": "aaaaa",
	} {
		cluster := newRackedCluster(t, racks, msg.NodeID(len(racks)))
		cluster.runFor(10 * time.Second)
		end := cluster.end()
		cluster.runFor(10 * time.Second)
		if got := cluster.voterRacks(); got != want || cluster.end() != end {
			t.Errorf("%s: got voters in %s and %d more records, want %s and none", racks, got, cluster.end()-end, want)
		}
	}
}

func TestControllerWorksWhilePlanIsMade(t *testing.T) {
	cluster := newRackedCluster(t, "aaa", 3)
	cluster.nodes[3].mute = true // the plan takes loadTimeout
	q := &msg.BalanceCluster{Completion: msg.Completion{Attempt: "slow"}}
	answers := cluster.send(1, q, q.Slot())
	find := &msg.FindAnswer{Of: "slow", After: cluster.end()}
	cluster.do(find)
	if find.Outcome != msg.OutcomeUnknown || len(*answers) > 0 {
		t.Errorf("got the outcome %v and the answers %v, want that the request still waits", find.Outcome, *answers)
	}
	cluster.elect(2)
	cluster.runFor(5 * time.Second)
	if len(*answers) != 1 || msg.Code((*answers)[0]) != kerr.NotController.Code {
		t.Errorf("after an election: got the answers %v, want NOT_CONTROLLER", *answers)
	}
}

func TestSwingingSizesTakeNoPartitionBack(t *testing.T) {
	cluster := newRackedCluster(t, "aa", 2)
	for _, name := range []string{"w", "x", "y", "z"} {
		cluster.do(&msg.CreateTopics{Topics: []*msg.NewTopic{{Name: name, Partitions: 1, ReplicationFactor: 1}}})
	}
	for range 8 { // whatever node 1 has is large
		cluster.sizes = map[string]int64{}
		for _, topic := range cluster.nodes[1].image().Topics() {
			cluster.sizes[topic.Name] = int64(2-topic.Partitions[0].Replicas[0].Node) << 30
		}
		cluster.runFor(35 * time.Second)
	}
	var moves []uint64
	for _, topic := range cluster.nodes[1].image().Topics() {
		moves = append(moves, topic.Partitions[0].Move)
	}
	if slices.Max(moves) != 1 {
		t.Errorf("got %v moves of the partitions, want one for some, and more for none", moves)
	}
}
