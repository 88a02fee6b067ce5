package group

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// A member that reads over HTTP dies with the process of its node, and its client joins again under another id. The dead member would
// keep its partitions for the session timeout, which starts again whenever the coordinator moves. So it is removed as soon as its
// heartbeat is overdue and the metadata no longer has that process. Neither is enough alone: a node may be slow, and the image stale.

const (
	// heartbeatGrace is how late a heartbeat may be before the member's node is checked.
	heartbeatGrace = 3 * time.Second
	// nodeCheckInterval is the time between further checks.
	nodeCheckInterval = time.Second
)

// scheduleNodeCheck sets when to check the node of a member that reads over HTTP, unless another heartbeat arrives.
func (c *core) scheduleNodeCheck(g *group, m *consumerMember) {
	m.checkNodeAt = time.Time{}
	if m.classic == nil && msg.ProcessOfMember(m.id) != "" {
		m.checkNodeAt = c.now.Add(c.timesOf(g).heartbeat + heartbeatGrace)
		c.setAlarm(g, m.checkNodeAt)
	}
}

// hasLiveNode reports whether the process that runs a member is registered and not fenced.
func (c *core) hasLiveNode(m *consumerMember) bool {
	process := msg.ProcessOfMember(m.id)
	return slices.ContainsFunc(c.image.Nodes(), func(n *metadata.Node) bool { return !n.Fenced && n.Process() == process })
}
