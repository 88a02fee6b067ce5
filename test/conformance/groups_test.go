//go:build e2e

package conformance

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/process"
)

// consumerHeartbeat is one of a member of the group g. In epoch 0 it joins, to read the topic t.
func consumerHeartbeat(member string, epoch int32) *kmsg.ConsumerGroupHeartbeatRequest {
	req := version(1, kmsg.NewPtrConsumerGroupHeartbeatRequest())
	req.Group, req.MemberID, req.MemberEpoch, req.RebalanceTimeoutMillis = "g", member, epoch, -1
	if epoch == 0 {
		req.RebalanceTimeoutMillis, req.SubscribedTopicNames, req.Topics = 30_000, []string{"t"},
			[]kmsg.ConsumerGroupHeartbeatRequestTopic{}
	}
	return req
}

// findGroup looks a group up, with which the offsets topic is created.
func findGroup(w *wire, group string) {
	req := version(3, kmsg.NewPtrFindCoordinatorRequest())
	req.CoordinatorKey = group
	expect(w.t.(*testing.T), "find the coordinator", ask[*kmsg.FindCoordinatorResponse](w, req).ErrorCode, nil)
}

// TestFencedMemberJoinsAgain holds that a member which gives everything up after FENCED_MEMBER_EPOCH is let in under its id at once, and
// not when its session is over.
func TestFencedMemberJoinsAgain(t *testing.T) {
	w := dial(t, process.Start(t).Bootstrap)
	createTopic(t, w, "t", 4, nil)
	findGroup(w, "g")
	beat := func(member string, epoch int32, want *kerr.Error) *kmsg.ConsumerGroupHeartbeatResponse {
		t.Helper()
		resp := ask[*kmsg.ConsumerGroupHeartbeatResponse](w, consumerHeartbeat(member, epoch))
		expect(t, member, resp.ErrorCode, want)
		return resp
	}
	first := beat("a", 0, nil).MemberEpoch
	beat("b", 0, nil)
	beat("a", 0, nil) // with nothing, so that b gets its half
	epoch := beat("a", first+1, nil).MemberEpoch
	beat("a", epoch+7, kerr.FencedMemberEpoch)
	again := beat("a", 0, nil)
	if again.MemberEpoch != epoch || again.Assignment == nil || len(again.Assignment.Topics) != 1 ||
		len(again.Assignment.Topics[0].Partitions) != 2 {
		t.Errorf("joining again: got epoch %d with %+v, want %d with two partitions", again.MemberEpoch, again.Assignment, epoch)
	}
	beat("a", first, kerr.FencedMemberEpoch)
	beat("a", epoch, nil)
}
