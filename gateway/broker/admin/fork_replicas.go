package admin

import (
	"context"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// A partition with two founders needs both until its third replica has joined. So a fork waits for every healthy replica to be a founder,
// and for copyWait for the others on running nodes.
const (
	copyWait     = 5 * time.Second
	copyInterval = 50 * time.Millisecond
)

// MissingReplicasWarning is the warning of a fork that is complete except for ForkedPartition.Copying.
const MissingReplicasWarning = "the new topic still lacks replicas: stop no node until `troupe cluster check` passes"

// lags reports whether a replica of the source is out of sync, or its node is sick, stopping or silent.
func (f *partitionFork) lags(node msg.NodeID) bool {
	led, _ := f.client.Directory.Leadership(f.of)
	return !slices.Contains(led.InSync, node) || !f.client.isHealthy(node)
}

func (c *Client) isHealthy(node msg.NodeID) bool {
	if c.Health == nil || !c.Image().Alive(node) {
		return false
	}
	status, heard := c.Health(node)
	return heard && !status.Stopping && status.Sick&(msg.FullDisk|msg.SlowDisk|msg.BrokenNetwork) == 0
}

// awaitCopies waits for the replicas that healthy nodes are copying, and returns a warning if any replica is still missing.
func (c *Client) awaitCopies(ctx context.Context, forked *ForkedTopic) (warnings []string) {
	for deadline := c.Clock.Now().Add(copyWait); ; <-c.after(copyInterval) {
		copying := forked.updateCopying(c.Image())
		if len(copying) == 0 {
			return nil
		}
		if !slices.ContainsFunc(copying, c.isHealthy) || !c.Clock.Now().Before(deadline) || ctx.Err() != nil {
			return []string{MissingReplicasWarning}
		}
	}
}

// updateCopying removes the nodes whose replicas have joined, and returns the others of all partitions.
func (f *ForkedTopic) updateCopying(image *metadata.Image) (copying []msg.NodeID) {
	topic, known := image.TopicByID(f.ID)
	for i := range f.Partitions {
		p := &f.Partitions[i]
		p.Copying = slices.DeleteFunc(p.Copying, func(node msg.NodeID) bool {
			return known && slices.ContainsFunc(topic.Partitions[i].Replicas, func(r metadata.Replica) bool { return r.Node == node })
		})
		copying = append(copying, p.Copying...)
	}
	return copying
}

func (c *Client) after(d time.Duration) <-chan struct{} {
	due := make(chan struct{})
	c.Clock.AfterFunc(d, func() { close(due) })
	return due
}
