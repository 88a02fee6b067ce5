package kafka

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Nodes 4 and 6 of six are fenced, and unreachable unless a case says otherwise.
func TestMetadataNamesReachableFencedLeaders(t *testing.T) {
	for _, tt := range []struct {
		name string
		// leads is the last known leader, replicas are the partition's nodes.
		leads           msg.NodeID
		replicas        []msg.NodeID
		reaches, silent []msg.NodeID
		want            msg.NodeID
		wantErr         int16
		wantBrokers     []int32
	}{
		{"the leader is reachable", 4, []msg.NodeID{4, 2, 3}, []msg.NodeID{4}, nil, 4, 0, []int32{1, 2, 3, 4}},
		{"most replicas are silent", 4, []msg.NodeID{6, 4, 3}, nil, []msg.NodeID{4, 6}, msg.NoNode, kerr.LeaderNotAvailable.Code,
			[]int32{1, 2, 3, 4}},
		{"most replicas are silent, and none has led", msg.NoNode, []msg.NodeID{3, 6, 4}, nil, []msg.NodeID{4, 6}, msg.NoNode,
			kerr.LeaderNotAvailable.Code, []int32{1, 2, 3, 6}},
		{"the leader is silent, and the others can elect a new one", 4, []msg.NodeID{4, 2, 3}, nil, []msg.NodeID{4}, msg.NoNode,
			kerr.LeaderNotAvailable.Code, []int32{1, 2, 3}},
		{"the leader's process has ended", 4, []msg.NodeID{6, 4, 3}, nil, nil, msg.NoNode, kerr.LeaderNotAvailable.Code, []int32{1, 2, 3}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			env := newFiveNodeEnv(t)
			env.registerNode(6, "", 9492)
			env.apply(metadata.NodeFenced{Node: 6})
			env.setLeader(tt.leads, 7, env.createRemoteTopic(msg.OffsetsTopic, tt.replicas...))
			_, addr := env.startServer(func(o *Options) {
				o.Reaches = func(node msg.NodeID) bool { return slices.Contains(tt.reaches, node) }
				o.Silent = func(node msg.NodeID) bool { return slices.Contains(tt.silent, node) }
			})
			c := dial(t, addr)
			resp := roundTrip[*kmsg.MetadataResponse](c, newMetadataRequest(12, msg.OffsetsTopic))
			p := resp.Topics[0].Partitions[0]
			if p.Leader != tt.want || p.ErrorCode != tt.wantErr || p.LeaderEpoch != 7 {
				t.Errorf("Metadata names leader %d in epoch %d with error %d, want %d, 7, %d", p.Leader, p.LeaderEpoch, p.ErrorCode,
					tt.want, tt.wantErr)
			}
			var brokers []int32
			for _, b := range resp.Brokers {
				brokers = append(brokers, b.NodeID)
			}
			if !slices.Equal(brokers, tt.wantBrokers) {
				t.Errorf("Metadata returned brokers %v, want %v", brokers, tt.wantBrokers)
			}
			if got := sendFindCoordinator(c, 4, 0, "a group").Coordinators[0]; got.NodeID != tt.want {
				t.Errorf("FindCoordinator names node %d, want %d", got.NodeID, tt.want)
			}
		})
	}
}
