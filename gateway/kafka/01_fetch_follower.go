package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Fetching from followers (KIP-392). From v11 on, a consumer may fetch from any replica, up to that replica's own
// high watermark. It starts at the leader. If replica.selector.class is the rack-aware selector and the client sends
// its rack, the leader answers with the id of a replica in that rack instead of records, and the client continues
// there.
//
// A follower that knows no leader may be cut off from the cluster. It answers NOT_LEADER_OR_FOLLOWER, so that
// its clients look for another replica instead of waiting for records that never arrive. So does one whose disk is sick.

// rackAwareSelector is the only selector included in Kafka that ever chooses a follower.
const rackAwareSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector"

// supportsFollowerFetch reports whether a request is from a consumer that supports fetching from followers.
func supportsFollowerFetch(req *kmsg.FetchRequest) bool {
	return req.Version >= 11 && req.ReplicaID < 0 && req.ReplicaState.ID < 0
}

// canRead reports whether this replica may serve the client.
func (f *fetch) canRead(state *msg.State) bool {
	following := state.Role == msg.Follower && state.Leader != msg.NoNode && state.Leader != f.server.Node
	return state.ServesAsLeader(f.server.Node, f.now) || f.allowFollowers && following && !f.server.fallsBehind(f.server.Node)
}

// returnToLeader handles an offset beyond a follower's high watermark. A follower learns of commits late, so only the leader can tell
// whether the offset is out of range, or its epoch has diverged. A client with a rack waits here, and its response names the leader as
// the preferred replica unless the follower has caught up by then. A client without a rack is here because its metadata is stale.
func (f *fetch) returnToLeader(p *fetchPart, state *msg.State) *kerr.Error {
	if f.rack == "" {
		return kerr.NotLeaderForPartition
	}
	p.isAhead, p.hasPreferred, p.preferred = true, true, state.Leader
	return nil
}

func (s *Server) fallsBehind(node msg.NodeID) bool {
	return s.FallsBehind != nil && s.FallsBehind(node)
}

// selectsReplicas reports whether the client may be sent to a replica in its rack.
func (f *fetch) selectsReplicas() bool {
	return f.rack != "" && f.server.Static["replica.selector.class"] == rackAwareSelector
}

// preferredReplica returns the replica that the client should fetch from instead of this node, if this node leads the
// partition and is not in the client's rack. That replica is in sync, has the offset, and is in the client's rack; if
// there are several, it is the one with the longest log.
func (f *fetch) preferredReplica(image *metadata.Image, view msg.View, offset int64) (msg.NodeID, bool) {
	if !f.selectsReplicas() || !view.State().ServesAsLeader(f.server.Node, f.server.Clock.Now()) {
		return msg.NoNode, false
	}
	if here, known := image.Node(f.server.Node); known && here.Rack == f.rack {
		return msg.NoNode, false
	}
	var best *msg.Member
	members := view.Members()
	for _, inSync := range view.State().InSync {
		node, _, ok := f.server.aliveNodeEndpoint(image, inSync, f.call.Listener)
		if !ok || node.Rack != f.rack || f.server.fallsBehind(inSync) {
			continue
		}
		for i := range members {
			if m := &members[i]; m.Node == inSync && m.LogEnd >= offset && (best == nil || isAhead(m, best)) {
				best = m
			}
		}
	}
	if best == nil {
		return msg.NoNode, false
	}
	return best.Node, true
}

// sendsElsewhere reports whether a part's response names a preferred replica instead of having records. A client that repeats its
// request has not followed that hint, and is served here (ignoresPreferredReplica). Clients with sessions refresh their metadata.
func (f *fetch) sendsElsewhere(image *metadata.Image, topic *metadata.Topic, p *fetchPart, view msg.View) bool {
	p.preferred, p.hasPreferred = f.preferredReplica(image, view, p.request.offset)
	if !p.hasPreferred || f.session != nil || f.full {
		return p.hasPreferred
	}
	state, id := stateOf(f.call.Connection()), msg.TopicPartition{Topic: topic.ID, Partition: p.partition}
	if offset, found := state.sentElsewhere[id]; found && offset == p.request.offset {
		state.traits.add(repeatsRedirectedFetch)
		p.hasPreferred = !f.server.hasQuirk(f.call.Connection(), ignoresPreferredReplica)
		return p.hasPreferred
	}
	if state.sentElsewhere == nil || len(state.sentElsewhere) > image.Partitions() { // then some are of deleted topics
		state.sentElsewhere = map[msg.TopicPartition]int64{}
	}
	state.sentElsewhere[id] = p.request.offset
	return true
}

// isAhead reports whether Kafka's selector prefers a to b: by the longer log, then by the more recent time of being
// caught up.
func isAhead(a, b *msg.Member) bool {
	if a.LogEnd != b.LogEnd {
		return a.LogEnd > b.LogEnd
	}
	return a.LastCaughtUp.After(b.LastCaughtUp)
}
