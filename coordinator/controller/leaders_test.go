package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

func TestLeadersReturnNoFasterThanTheirTransfersEnd(t *testing.T) {
	s := newCoreTest()
	s.state.Role, s.state.Leader, s.state.Epoch = msg.Leader, 1, 1
	s.run(t, &datadriven.TestData{Cmd: "committed", Input: `ClusterFounded {"clusterId":"troupe-1",` +
		`"founders":[{"node":1,"directory":"dir1","raftId":1,"voter":true}]}
NodeRegistered {"id":1,"incarnation":"first","directory":"dir1"}
NodeRegistered {"id":2,"incarnation":"a","directory":"dir2"}`})
	s.run(t, &datadriven.TestData{Cmd: "create-topics", Input: "t assign=1,2" + strings.Repeat("/1,2", 3*maxTransfers)})
	s.round()
	returned := int32(0)
	s.core.leadership = func(tp msg.TopicPartition) (msg.Leadership, bool) {
		if tp.Partition < returned {
			return msg.Leadership{Leader: 1, InSync: []msg.NodeID{1, 2}}, true
		}
		return msg.Leadership{Leader: 2, InSync: []msg.NodeID{1, 2}}, true
	}
	s.core.leaders.checkNextRound()
	var requested []int
	for _, returned = range []int32{0, 0, maxTransfers / 4, maxTransfers, maxTransfers} {
		s.core.now = s.core.now.Add(drainInterval)
		s.out.Reset()
		s.round()
		requested = append(requested, strings.Count(s.out.String(), "shall hand t-"))
	}
	if got, want := fmt.Sprint(requested), fmt.Sprint([]int{maxTransfers, 0, 0, maxTransfers, 0}); got != want {
		t.Errorf("got %s transfers in five checks, want %s", got, want)
	}
}

// stoppingNode is the Health of a cluster in which that node has begun a clean stop.
type stoppingNode msg.NodeID

func (stoppingNode) Sickness(msg.NodeID) (msg.Sickness, bool) { return 0, true }
func (s stoppingNode) Stopping(node msg.NodeID) bool          { return node == msg.NodeID(s) }
func (stoppingNode) TrustsClock() bool                        { return true }

// newThreeNodes returns the leading controller of three nodes, of which one may be stopping.
func newThreeNodes(t *testing.T, stopping msg.NodeID) *coreTest {
	s := newCoreTest()
	s.state.Role, s.state.Leader, s.state.Epoch, s.core.health = msg.Leader, 1, 1, stoppingNode(stopping)
	s.run(t, &datadriven.TestData{Cmd: "committed", Input: `ClusterFounded {"clusterId":"troupe-1",` +
		`"founders":[{"node":1,"directory":"dir1","raftId":1,"voter":true}]}
NodeRegistered {"id":1,"incarnation":"first","directory":"dir1"}
NodeRegistered {"id":2,"incarnation":"a","directory":"dir2"}
NodeRegistered {"id":3,"incarnation":"b","directory":"dir3"}`})
	return s
}

func TestStoppingNodeRanksLastForNewReplicas(t *testing.T) {
	for _, replicas := range []int{1, 2, 3} {
		s := newThreeNodes(t, 2)
		s.run(t, &datadriven.TestData{Cmd: "create-topics", Input: fmt.Sprint("t partitions=6 rf=", replicas)})
		s.round()
		topic, created := s.core.image.Topic("t")
		if !created {
			t.Fatalf("got no topic: %s", s.out.String())
		}
		for number, p := range topic.Partitions {
			if at := slices.IndexFunc(p.Replicas, func(r metadata.Replica) bool { return r.Node == 2 }); at == 0 || at == 1 {
				t.Errorf("partition %d: got the replicas %v, want node 2 only as the third", number, p.Replicas)
			}
		}
	}
}

func TestDrainTriesEachSuccessorThatIsNotStopping(t *testing.T) {
	for stopping, want := range map[msg.NodeID]string{msg.NoNode: "[3 1 3]", 3: "[1 1 1]"} {
		s := newThreeNodes(t, stopping)
		s.core.settings.SessionTimeout = time.Hour
		s.run(t, &datadriven.TestData{Cmd: "create-topics", Input: "t assign=2,3,1"})
		s.round()
		s.run(t, &datadriven.TestData{Cmd: "committed", Input: `NodeDraining {"node":2,"draining":true}`})
		topic, _ := s.core.image.Topic("t")
		s.core.leadership = func(msg.TopicPartition) (msg.Leadership, bool) {
			return msg.Leadership{Leader: 2, InSync: []msg.NodeID{1, 2, 3}}, true
		}
		var got []msg.NodeID
		for range 3 {
			s.core.now = s.core.now.Add(transferRetryDelay)
			s.round()
			got = append(got, s.core.leaders.requested[msg.TopicPartition{Topic: topic.ID}].to)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("while node %d is stopping: got transfers to %v, want %s", stopping, got, want)
		}
	}
}
