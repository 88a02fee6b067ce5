package controller

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// leases records when the leader last heard from each node. It is kept in memory only, so after a leader change every
// node starts with a full session. Fencing and unfencing go through the log.
type leases struct {
	session time.Duration
	// start is when this node became leader, or resumed after a pause. Silence is counted from then at the earliest.
	start time.Time
	// checked is when the leases were last checked.
	checked time.Time
	nodes   map[msg.NodeID]*lease
}

// lease is the lease of one node.
type lease struct {
	// renewedAt is when the node was last heard from, or the zero time if it never was.
	renewedAt time.Time
	// stoppedIncarnation is the incarnation that has announced its stop. Its later heartbeats are ignored.
	stoppedIncarnation string
	// memory is what the node has reported, in bytes, or 0.
	memory int64
}

func newLeases(session time.Duration, now time.Time) leases {
	return leases{session: session, start: now, checked: now, nodes: map[msg.NodeID]*lease{}}
}

func (l *leases) get(node msg.NodeID) *lease {
	if l.nodes[node] == nil {
		l.nodes[node] = &lease{}
	}
	return l.nodes[node]
}

// renew renews the lease of an incarnation of a node.
func (l *leases) renew(node msg.NodeID, incarnation string, now time.Time) {
	if own := l.get(node); own.stoppedIncarnation != incarnation {
		own.renewedAt = now
	}
}

// stop ends the lease of an incarnation at once.
func (l *leases) stop(node msg.NodeID, incarnation string) {
	own := l.get(node)
	own.stoppedIncarnation, own.renewedAt = incarnation, time.Time{}
}

// silence is the time since a node was last heard from, or since this node became leader if that is shorter.
func (l *leases) silence(node msg.NodeID, now time.Time) time.Duration {
	since := l.start
	if own, ok := l.nodes[node]; ok && own.renewedAt.After(since) {
		since = own.renewedAt
	}
	return now.Sub(since)
}

// valid reports whether a node was heard from within its session.
func (l *leases) valid(node msg.NodeID, now time.Time) bool {
	own, ok := l.nodes[node]
	return ok && !own.renewedAt.IsZero() && now.Sub(own.renewedAt) < l.session
}

// restartSessions restarts all sessions after a time in which this node was paused or could not decide, since it
// received no heartbeats then.
func (l *leases) restartSessions(now time.Time) {
	if now.Sub(l.checked) > l.session/2 {
		l.start = now
	}
	l.checked = now
}

// fenceNodes writes records that fence nodes whose lease has expired, and unfence those that are heard from again. This
// node counts as alive while it leads, isn't stopping, and may serve at the cluster's level.
func (c *core) fenceNodes(r *round) {
	c.leases.restartSessions(c.now)
	for _, n := range r.image().Nodes() {
		if n.ID == c.node.ID && !c.stopping && r.image().Level() >= metadata.ServingLevel {
			c.leases.renew(n.ID, n.Incarnation, c.now)
		}
		switch {
		case n.Fenced && c.leases.valid(n.ID, c.now):
			r.must(metadata.NodeUnfenced{Node: n.ID})
		case !n.Fenced && c.leases.silence(n.ID, c.now) >= c.settings.SessionTimeout:
			r.must(metadata.NodeFenced{Node: n.ID})
		}
		c.recordSickness(r, n)
	}
}

// heartbeat answers a Heartbeat at once, without writing to the log. The exception is a node that stops: it is fenced
// in the next round and answered after that.
func (c *core) heartbeat(q *msg.Heartbeat) {
	known, ok := c.image.Node(q.Node)
	switch {
	case !c.leads:
		c.answer(q, c.notController())
	case q.Stopping:
		c.leases.stop(q.Node, q.Incarnation)
		c.addWaiting(q)
	case !c.caughtUp:
		// The image may lack a registration that an earlier leader confirmed.
		c.leases.renew(q.Node, q.Incarnation, c.now)
		c.answer(q, nil)
	case !ok:
		c.answer(q, notRegistered(q.Node))
	case known.Incarnation != q.Incarnation:
		c.answer(q, staleIncarnation(q.Node))
	default:
		c.leases.renew(q.Node, q.Incarnation, c.now)
		c.leases.get(q.Node).memory = q.Memory
		c.answer(q, nil)
	}
}

// stopNode decides a Heartbeat that announces that its node stops.
func (r *round) stopNode(q *msg.Heartbeat) {
	n, ok := r.image().Node(q.Node)
	if ok && n.Incarnation == q.Incarnation && !n.Fenced {
		r.must(metadata.NodeFenced{Node: q.Node})
	}
}
