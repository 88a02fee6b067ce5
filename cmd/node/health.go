package node

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/partitions"
)

// health is a summary of a node's partitions.
type health struct {
	hosted     int
	led        int   // by this node
	leaderless int   // without a leader yet, but not failed
	failed     int   // can't be served
	offline    int   // can't be served because a data directory has failed or is missing
	size       int64 // total size of the logs' files, in bytes
	failure    error // the error of one of the failed partitions
}

// establishedPartitions returns the partitions with a replica on this node, except for idle ones and for those that are
// just moving here: other nodes serve these in the meantime, and copying them may take hours.
func (n *Node) establishedPartitions() []msg.TopicPartition {
	image := n.image.Load()
	return slices.DeleteFunc(n.actors.host.Open(), func(id msg.TopicPartition) bool {
		t, known := image.TopicByID(id.Topic)
		return known && int(id.Partition) < len(t.Partitions) && isArriving(&t.Partitions[id.Partition], n.o.ID)
	})
}

// isArriving reports whether a partition is moving to a node that had no replica of it.
func isArriving(p *metadata.Partition, at msg.NodeID) bool {
	return p.Moving() && !slices.ContainsFunc(p.Replicas, func(r metadata.Replica) bool { return r.Node == at })
}

// health summarizes the views of the settled partitions.
func (n *Node) health() health {
	var h health
	h.addIdle(n.actors.host)
	for _, id := range n.establishedPartitions() {
		if n.isOffline(id) {
			h.hosted++
			h.offline++
			continue
		}
		if p, ok := n.actors.host.Partition(id); ok {
			h.add(id, p.View().State())
		}
	}
	return h
}

// addIdle adds the idle partitions, which are all led here.
func (h *health) addIdle(host *partitions.Host) {
	idle, bytes := host.Idle()
	h.hosted, h.led, h.size = h.hosted+idle, h.led+idle, h.size+bytes
}

func (h *health) add(id msg.TopicPartition, s *msg.State) {
	h.hosted++
	h.size += s.Size
	switch {
	case s.Err != nil && !errors.Is(s.Err, kerr.NotLeaderForPartition):
		h.failed++
		h.failure = fmt.Errorf("%s: %w", id, s.Err)
	case s.Leader == msg.NoNode:
		h.leaderless++
	case s.Role == msg.Leader:
		h.led++
	}
}

// err returns an error about the partitions that are not served, or nil if all are.
func (h health) err() error {
	switch {
	case h.failed > 0:
		return fmt.Errorf("%d of %d partitions can't be served, such as %w", h.failed, h.hosted, h.failure)
	case h.leaderless > 0:
		return fmt.Errorf("%d of %d partitions have no leader yet", h.leaderless, h.hosted)
	}
	return nil
}

// isOffline reports whether the data directory of a partition has failed or is missing.
func (n *Node) isOffline(id msg.TopicPartition) bool {
	return n.directories != nil && !n.directories.Single() && n.directories.Offline(id.String()) != nil
}

// Limitations lists what operators should know of a node that is ready: data directories that have failed, the partitions
// that were there, and listeners that are open to everyone.
func (n *Node) Limitations() []string {
	if n.stage() < actorsStarted {
		return nil
	}
	var all []string
	for _, d := range n.directories.Status() {
		if d.Err != nil {
			all = append(all, fmt.Sprintf("data directory %s is offline: %v", d.Path, d.Err))
		}
	}
	if h := n.health(); h.offline > 0 {
		all = append(all, fmt.Sprintf("%d of %d partitions are offline on this node, as their data directory has failed or is missing",
			h.offline, h.hosted))
	}
	if sick := n.ownStatus().Sick; sick != 0 {
		all = append(all, "the node is sick: "+sick.String())
	}
	if n.authority.UnsecuredTokens() {
		all = append(all, "anybody can authenticate as any user: unsigned tokens are accepted (sasl.oauthbearer.unsecured.tokens)")
	}
	return append(all, n.openListeners()...)
}
