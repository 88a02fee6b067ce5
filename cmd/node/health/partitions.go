package health

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/partitions"
)

// Summary counts a node's partitions.
type Summary struct {
	Hosted     int
	Led        int   // by this node
	Leaderless int   // without a leader yet, but not failed
	Failed     int   // can't be served
	Offline    int   // can't be served because a data directory has failed or is missing
	Size       int64 // total size of the logs' files, in bytes
	failure    error // the error of one of the failed partitions
}

// Established returns the partitions with a replica on this node, except for idle ones and for those that are
// just moving here: other nodes serve these in the meantime, and copying them may take hours.
func (c *Checker) Established() []msg.TopicPartition {
	image := c.Image()
	return slices.DeleteFunc(c.Host.Open(), func(id msg.TopicPartition) bool {
		t, known := image.TopicByID(id.Topic)
		return known && int(id.Partition) < len(t.Partitions) && isArriving(&t.Partitions[id.Partition], c.Node.ID)
	})
}

// isArriving reports whether a partition is moving to a node that had no replica of it.
func isArriving(p *metadata.Partition, at msg.NodeID) bool {
	return p.Moving() && !slices.ContainsFunc(p.Replicas, func(r metadata.Replica) bool { return r.Node == at })
}

// Partitions summarizes the views of the settled partitions.
func (c *Checker) Partitions() Summary {
	var h Summary
	h.AddIdle(c.Host)
	for _, id := range c.Established() {
		if c.IsOffline(id) {
			h.Hosted++
			h.Offline++
			continue
		}
		if p, ok := c.Host.Partition(id); ok {
			h.Add(id, p.View().State())
		}
	}
	return h
}

// AddIdle adds the idle partitions, which are all led here.
func (h *Summary) AddIdle(host *partitions.Host) {
	idle, bytes := host.Idle()
	h.Hosted, h.Led, h.Size = h.Hosted+idle, h.Led+idle, h.Size+bytes
}

// Add counts a partition.
func (h *Summary) Add(id msg.TopicPartition, s *msg.State) {
	h.Hosted++
	h.Size += s.Size
	switch {
	case s.Err != nil && !errors.Is(s.Err, kerr.NotLeaderForPartition):
		h.Failed++
		h.failure = fmt.Errorf("%s: %w", id, s.Err)
	case s.Leader == msg.NoNode:
		h.Leaderless++
	case s.Role == msg.Leader:
		h.Led++
	}
}

// Err returns an error about the partitions that are not served, or nil if all are.
func (h Summary) Err() error {
	switch {
	case h.Failed > 0:
		return fmt.Errorf("%d of %d partitions can't be served, such as %w", h.Failed, h.Hosted, h.failure)
	case h.Leaderless > 0:
		return fmt.Errorf("%d of %d partitions have no leader yet", h.Leaderless, h.Hosted)
	}
	return nil
}

// IsOffline reports whether the data directory of a partition has failed or is missing.
func (c *Checker) IsOffline(id msg.TopicPartition) bool {
	return c.Directories != nil && !c.Directories.Single() && c.Directories.Offline(id.String()) != nil
}

// StartError is Err at the end of a start. Unless the wait has timed out, each partition has had a leader. One that has none now is only
// changing it, as they do when their preferred leader returns.
func (h Summary) StartError(timedOut bool) error {
	if !timedOut {
		h.Leaderless = 0
	}
	return h.Err()
}

// IsSettled reports whether a partition has a leader, has failed, or has left this node.
func (c *Checker) IsSettled(id msg.TopicPartition) bool {
	var h Summary
	if p, here := c.Host.Partition(id); here {
		h.Add(id, p.View().State())
	}
	return h.Leaderless == 0
}
