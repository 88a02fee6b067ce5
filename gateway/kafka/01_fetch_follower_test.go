package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/test/poll"
)

func TestFollowerServesConsumersFromVersion11(t *testing.T) {
	env := newFiveNodeEnv(t)
	p := env.createTopic("topic", 1)[0]
	p.append("a", "b", "c")
	p.state.Role, p.state.Leader, p.state.HighWatermark = msg.Follower, 2, 1
	p.state.LogEnd = 3
	cutOff := env.createTopic("cutoff", 1)[0]
	cutOff.state.Role, cutOff.state.Leader = msg.Follower, msg.NoNode
	_, addr := env.startServer()
	c := dial(t, addr)
	for _, tt := range []struct {
		name    string
		version int16
		topic   string
		offset  int64
		replica int32
		want    *kerr.Error
		records bool
	}{
		{"a consumer before v11", 10, "topic", 0, -1, kerr.NotLeaderForPartition, false},
		{"a consumer", 11, "topic", 0, -1, nil, true},
		{"a consumer in the newest version", 18, "topic", 0, -1, nil, true},
		{"at the follower's high watermark", 18, "topic", 1, -1, nil, false},
		{"after the follower's log end", 18, "topic", 4, -1, kerr.NotLeaderForPartition, false},
		{"a replica before v15", 14, "topic", 0, 3, kerr.NotLeaderForPartition, false},
		{"a replica", 15, "topic", 0, 3, kerr.NotLeaderForPartition, false},
		{"a follower that knows no leader", 18, "cutoff", 0, -1, kerr.NotLeaderForPartition, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			req := newFetchRequest(tt.version, tt.topic, tt.offset, 0)
			req.MaxWaitMillis = 0
			if req.ReplicaID = tt.replica; tt.version >= 15 {
				req.ReplicaState.ID = tt.replica
			}
			got := onlyFetched(t, roundTrip[*kmsg.FetchResponse](c, req))
			var code int16
			if tt.want != nil {
				code = tt.want.Code
			} else if got.HighWatermark != 1 {
				t.Errorf("high watermark %d, want the follower's, 1", got.HighWatermark)
			}
			if got.ErrorCode != code || (len(got.RecordBatches) > 0) != tt.records {
				t.Errorf("error %v, %d bytes; want %v, records: %v", kerr.ErrorForCode(got.ErrorCode), len(got.RecordBatches), tt.want,
					tt.records)
			}
		})
	}
}

func TestFollowerThatLacksAnOffsetWaitsAndThenNamesTheLeader(t *testing.T) {
	env := newFiveNodeEnv(t)
	p := env.createTopic("topic", 1)[0]
	p.append("a")
	p.state.Role, p.state.Leader = msg.Follower, 2
	_, addr := env.startServer()
	c, req := dial(t, addr), newFetchRequest(13, "topic", 2, 0)
	req.Rack, req.MaxWaitMillis = "b", 0
	for _, lastEpoch := range []int32{-1, p.state.Epoch} {
		req.Topics[0].Partitions[0].LastFetchedEpoch = lastEpoch
		got := onlyFetched(t, roundTrip[*kmsg.FetchResponse](c, req))
		if got.ErrorCode != 0 || got.PreferredReadReplica != 2 || got.DivergingEpoch.Epoch != -1 {
			t.Errorf("after a record of epoch %d: got %+v, want no error, no divergence, and node 2 preferred", lastEpoch, got)
		}
	}

	req.Topics[0].Partitions[0].LastFetchedEpoch, req.MaxWaitMillis, req.MinBytes = -1, 60_000, 1
	c.send(req)
	poll.Until(t, "the fetch to wait", func() bool { return p.waiterCount() > 0 })
	p.update(func(p *fakePartition) { p.appendLocked(newBatch("b", "c")) })
	_, body := c.receive()
	got := onlyFetched(t, decodeReply[*kmsg.FetchResponse](t, req, body))
	if got.PreferredReadReplica != -1 || len(got.RecordBatches) == 0 {
		t.Errorf("after the follower has caught up: got %+v, want its records", got)
	}
}

// Node 1 is the leader, in rack a. Nodes 2 and 3 are in rack b, node 4 is in rack c and fenced, and node 6 is in rack
// d and out of sync.
func TestPreferredReplicaIsInClientRack(t *testing.T) {
	env := newTestEnv(t)
	for id, rack := range map[msg.NodeID]string{1: "a", 2: "b", 3: "b", 4: "c", 6: "d"} {
		env.registerNode(id, rack, 1)
	}
	env.apply(metadata.NodeFenced{Node: 4})
	p := env.createTopic("topic", 1)[0]
	p.append("a", "b", "c")
	now := time.Now()
	p.state.InSync = []msg.NodeID{1, 2, 3, 4}
	p.members = []msg.Member{
		{Placed: msg.Placed{Node: 1}, LogEnd: 3},
		{Placed: msg.Placed{Node: 2}, LogEnd: 2, LastCaughtUp: now},
		{Placed: msg.Placed{Node: 3}, LogEnd: 2, LastCaughtUp: now.Add(time.Second)},
		{Placed: msg.Placed{Node: 4}, LogEnd: 3},
		{Placed: msg.Placed{Node: 6}, LogEnd: 3},
	}
	_, plain := env.startServer()
	_, aware := env.startServer(func(o *Options) { o.Static = map[string]string{"replica.selector.class": rackAwareSelector} })
	for _, tt := range []struct {
		name    string
		addr    string
		version int16
		rack    string
		offset  int64
		longer  bool // node 2 has more than node 3
		want    int32
	}{
		{"no selector", plain, 13, "b", 0, false, -1},
		{"the more recently caught up", aware, 13, "b", 0, false, 3},
		{"the longer log", aware, 13, "b", 0, true, 2},
		{"in the first version", aware, 11, "b", 0, false, 3},
		{"a consumer before v11", aware, 10, "b", 0, false, -1},
		{"no rack", aware, 13, "", 0, false, -1},
		{"the leader's rack", aware, 13, "a", 0, false, -1},
		{"no replica in the rack has the offset", aware, 13, "b", 3, false, -1},
		{"fenced", aware, 13, "c", 0, false, -1},
		{"out of sync", aware, 13, "d", 0, false, -1},
		{"no replica in the rack", aware, 13, "e", 0, false, -1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p.update(func(p *fakePartition) {
				if p.members[1].LogEnd = 2; tt.longer {
					p.members[1].LogEnd = 3
				}
			})
			req := newFetchRequest(tt.version, "topic", tt.offset, 0)
			req.Rack, req.MaxWaitMillis = tt.rack, 0
			got := onlyFetched(t, roundTrip[*kmsg.FetchResponse](dial(t, tt.addr), req))
			if got.ErrorCode != 0 || got.PreferredReadReplica != tt.want || got.HighWatermark != 3 {
				t.Errorf("replica %d is preferred, high watermark %d, error %d; want %d", got.PreferredReadReplica, got.HighWatermark,
					got.ErrorCode, tt.want)
			}
			if records := len(got.RecordBatches) > 0; records != (tt.want == -1 && tt.offset < 3) {
				t.Errorf("records: %v", records)
			}
		})
	}
}

func TestSessionAnswersAlwaysNamePreferredReplica(t *testing.T) {
	env := newTestEnv(t)
	env.registerNode(2, "b", 1)
	p := env.createTopic("topic", 1)[0]
	p.state.InSync, p.members = []msg.NodeID{1, 2}, []msg.Member{{Placed: msg.Placed{Node: 2}}}
	_, addr := env.startServer(func(o *Options) { o.Static = map[string]string{"replica.selector.class": rackAwareSelector} })
	c := dial(t, addr)
	req := newFetchRequest(13, "topic", 0, 0)
	req.Rack = "b"
	req.SessionEpoch = firstSessionEpoch
	first := roundTrip[*kmsg.FetchResponse](c, req)
	req.SessionID, req.SessionEpoch, req.Topics = first.SessionID, 1, nil
	if got := onlyFetched(t, roundTrip[*kmsg.FetchResponse](c, req)); first.SessionID == 0 || got.PreferredReadReplica != 2 {
		t.Errorf("session %d; replica %d is preferred", first.SessionID, got.PreferredReadReplica)
	}
}

func TestLeaderServesAClientThatIgnoresThePreferredReplica(t *testing.T) {
	env := newTestEnv(t)
	env.registerNode(2, "b", 1)
	p := env.createTopic("topic", 1)[0]
	p.append("a", "b")
	p.state.InSync, p.members = []msg.NodeID{1, 2}, []msg.Member{{Placed: msg.Placed{Node: 2}, LogEnd: 2}}
	_, addr := env.startServer(func(o *Options) { o.Static = map[string]string{"replica.selector.class": rackAwareSelector} })
	c := dial(t, addr)
	for i, step := range []struct {
		offset    int64
		preferred int32
	}{{0, 2}, {0, -1}, {1, 2}} {
		req := newFetchRequest(11, "topic", step.offset, 0)
		req.Rack = "b"
		got := onlyFetched(t, roundTrip[*kmsg.FetchResponse](c, req))
		if got.PreferredReadReplica != step.preferred || (len(got.RecordBatches) > 0) != (step.preferred < 0) {
			t.Errorf("fetch %d: got %+v, want the preferred replica %d, or else records", i, got, step.preferred)
		}
	}
}

func TestFetchedBytesAreCountedByRack(t *testing.T) {
	env := newTestEnv(t)
	env.registerNode(1, "a", 1)
	env.createTopic("topic", 1)[0].append("a", "b", "c")
	s, addr := env.startServer()
	c := dial(t, addr)
	var size uint64
	for _, rack := range []string{"", "a", "b", "c"} {
		req := newFetchRequest(13, "topic", 0, 0)
		req.Rack = rack
		size = uint64(len(onlyFetched(t, roundTrip[*kmsg.FetchResponse](c, req)).RecordBatches))
	}
	if within, across := s.rackBytes.within.Load(), s.rackBytes.across.Load(); size == 0 || within != size || across != 2*size {
		t.Errorf("got %d bytes within the rack and %d across, want %d and %d", within, across, size, 2*size)
	}
}
