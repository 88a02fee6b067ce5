package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
)

// newVotedPartition returns a replica that has entered epoch 4 by its vote, while the leader that its node knows is that of epoch 3.
func newVotedPartition(env *testEnv, oldLeader msg.NodeID, lease msg.Lease) (*fakePartition, *kmsg.FetchRequest) {
	p := env.createTopic("topic", 1)[0]
	p.state.Role, p.state.Leader, p.state.Epoch, p.state.Lease = msg.Follower, msg.NoNode, 4, lease
	env.setLeader(oldLeader, 3, msg.TopicPartition{Topic: topicID("topic")})
	req := newFetchRequest(16, "topic", 0, 0)
	req.MaxWaitMillis, req.MinBytes, req.Topics[0].Partitions[0].CurrentLeaderEpoch = 60_000, 1, 3
	return p, req
}

func TestFetchThatMeetsAnElectionNamesTheNewLeader(t *testing.T) {
	for _, tt := range []struct {
		name      string
		oldLeader msg.NodeID
		lease     msg.Lease
		inSession bool
	}{
		{"at the old leader", 1, movingLease{}, false},
		{"at the old leader, in a session", 1, movingLease{}, true},
		{"at a follower", 3, nil, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			env := newFiveNodeEnv(t)
			p, req := newVotedPartition(env, tt.oldLeader, tt.lease)
			_, addr := env.startServer()
			c := dial(t, addr)
			if tt.inSession {
				first := *req
				first.MaxWaitMillis, first.SessionEpoch = 0, firstSessionEpoch
				req.SessionID, req.SessionEpoch, req.Topics = roundTrip[*kmsg.FetchResponse](c, &first).SessionID, 1, nil
			}
			c.send(req)
			poll.Until(t, "the fetch to wait", func() bool { return p.waiterCount() > 0 })
			env.setLeader(2, 4, msg.TopicPartition{Topic: topicID("topic")})
			p.update(func(p *fakePartition) { p.state.Leader, p.state.Lease = 2, nil })
			_, body := c.receive()
			got := onlyFetched(t, decodeReply[*kmsg.FetchResponse](t, req, body))
			if got.ErrorCode != kerr.FencedLeaderEpoch.Code || got.CurrentLeader.LeaderID != 2 || got.CurrentLeader.LeaderEpoch != 4 {
				t.Errorf("got %+v, want FENCED_LEADER_EPOCH with leader 2 in epoch 4", got)
			}
		})
	}
}

func TestFollowerWithoutALeaderFailsAFetchThatHasNothingToWaitFor(t *testing.T) {
	env := newFiveNodeEnv(t)
	_, req := newVotedPartition(env, 3, nil)
	_, addr := env.startServer()
	c := dial(t, addr)
	req.MaxWaitMillis = 1
	if got := onlyFetched(t, roundTrip[*kmsg.FetchResponse](c, req)); got.ErrorCode != kerr.FencedLeaderEpoch.Code {
		t.Errorf("after the max wait: got %+v, want FENCED_LEADER_EPOCH", got)
	}
	req.MaxWaitMillis = 600_000
	env.setLeader(2, 4, msg.TopicPartition{Topic: topicID("topic")})
	if got := onlyFetched(t, roundTrip[*kmsg.FetchResponse](c, req)); got.CurrentLeader.LeaderID != 2 {
		t.Errorf("after the new leader has announced itself: got %+v, want leader 2", got)
	}
}
