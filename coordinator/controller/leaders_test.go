package controller

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/troupe/troupe/actors/msg"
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
