package groups

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/member"
)

// commits tracks the commits of one member that are in flight. A commit that is retried may arrive after a later one.
// It then leaves out the partitions of the later one, so as not to undo that.
type commits struct {
	mu    sync.Mutex
	begun int64
	open  int
	// last is the number of the latest commit for each partition. It is reset when none is in flight.
	last map[member.Place]int64
	// stopped means that the member may now commit through another node, so that retries must stop.
	stopped bool
}

// stop stops all retries.
func (c *commits) stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopped = true
}

// begin registers a commit, and returns its number.
func (c *commits) begin(offsets []msg.CommittedOffset) (number int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open++; c.last == nil {
		c.last = map[member.Place]int64{}
	}
	c.begun++
	for _, o := range offsets {
		c.last[member.Place{Topic: o.Topic, Partition: o.Partition}] = c.begun
	}
	return c.begun
}

// split separates the offsets that a commit must still send from those that a later commit has overtaken.
func (c *commits) split(number int64, offsets []msg.CommittedOffset) (pending, overtaken []msg.CommittedOffset) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, o := range offsets {
		switch {
		case c.stopped:
			o.Err = msg.Errorf(kerr.NotCoordinator,
				"committing for partition %d of %s: the coordinator was moving, and so was the member: commit again", o.Partition, o.Topic)
			overtaken = append(overtaken, o)
		case c.last[member.Place{Topic: o.Topic, Partition: o.Partition}] > number:
			overtaken = append(overtaken, o)
		default:
			pending = append(pending, o)
		}
	}
	return pending, overtaken
}

// end marks one commit as answered.
func (c *commits) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open--; c.open == 0 {
		c.last = nil
	}
}
