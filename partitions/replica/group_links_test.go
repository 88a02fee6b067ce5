package replica

import (
	"encoding/binary"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
)

// testSession is one life of a link. It ends at both nodes at once.
type testSession struct {
	id    uint64
	echo  func() time.Time
	ended time.Time
}

func (s *testSession) ID() uint64       { return s.id }
func (s *testSession) Ended() time.Time { return s.ended }

func (s *testSession) Echo() time.Time {
	if !s.ended.IsZero() {
		return time.Time{}
	}
	return s.echo()
}

func between(a, b uint64) [2]uint64 { return [2]uint64{min(a, b), max(a, b)} }

// linksOf returns the links of a member's node. A group that does not fortify has no pings until answerPings is called.
func (g *group) linksOf(id uint64) leadership.Links {
	l := leadership.Links{
		Fortifies: func() bool { return g.fortifies },
		Announce:  func(n leadership.Notice) { g.notices = append(g.notices, n) },
		Session: func(node msg.NodeID) leadership.Session {
			if s := g.sessions[between(id, uint64(node))]; s != nil {
				return s
			}
			return nil
		},
	}
	if g.fortifies {
		l.Echo = func(node msg.NodeID) time.Time {
			if s := l.Session(node); s != nil {
				return s.Echo()
			}
			return time.Time{}
		}
	}
	return l
}

// answerPings gives every member the pings of its node. Nodes in away don't answer.
func (g *group) answerPings(away map[msg.NodeID]bool) {
	for _, id := range g.voters {
		g.members[id].core.Echo = func(node msg.NodeID) time.Time {
			if away[node] {
				return time.Time{}
			}
			return g.now.Add(-10 * time.Millisecond)
		}
	}
}

func (g *group) reaches(a, b uint64) bool {
	return g.members[a] != nil && g.members[b] != nil && !g.cut[a] && !g.cut[b]
}

// pings returns the Echo of a link on which pings are answered at once, while its nodes reach each other.
func (g *group) pings(a, b uint64) func() time.Time {
	var answered time.Time
	return func() time.Time {
		if g.reaches(a, b) {
			answered = g.now
		}
		return answered
	}
}

func (g *group) beginSession(a, b uint64, echo func() time.Time) {
	g.lastSession++
	g.sessions[between(a, b)] = &testSession{id: g.lastSession, echo: echo}
	echo()
}

func (g *group) endSession(a, b uint64) {
	g.sessions[between(a, b)].ended = g.now
	delete(g.sessions, between(a, b))
}

// updateLinks breaks the links that have been silent for msg.LinkTimeout, and links the nodes that reach each other again.
func (g *group) updateLinks() {
	if !g.fortifies {
		return
	}
	for i, a := range g.voters {
		for _, b := range g.voters[i+1:] {
			switch s := g.sessions[between(a, b)]; {
			case s == nil && g.reaches(a, b):
				g.beginSession(a, b, g.pings(a, b))
				g.notifyBoth(a, b, (*Core).PeerUp)
			case s != nil && g.now.Sub(s.Echo()) >= msg.LinkTimeout:
				g.disconnect(a, b)
			}
		}
	}
}

// disconnect breaks the links between a node and others. Both ends notice, so that nobody has to wait for a lease.
func (g *group) disconnect(id uint64, others ...uint64) {
	for _, other := range others {
		if g.fortifies && g.sessions[between(id, other)] != nil {
			g.endSession(id, other)
			g.notifyBoth(id, other, (*Core).PeerDown)
			g.notifyBoth(id, other, func(c *Core, node msg.NodeID, _ time.Time) time.Duration { return c.PeerGone(node) })
		}
	}
}

// isolate cuts members off, and breaks their links without waiting for the timeout.
func (g *group) isolate(ids ...uint64) {
	for _, id := range ids {
		g.cut[id] = true
		g.disconnect(id, g.voters...)
	}
}

func (g *group) notifyBoth(a, b uint64, news func(*Core, msg.NodeID, time.Time) time.Duration) {
	for _, side := range [][2]uint64{{a, b}, {b, a}} {
		if d := g.members[side[0]]; d != nil {
			d.campaignAfter(news(d.core, msg.NodeID(side[1]), g.now), g.now)
			g.drive(side[0])
		}
	}
}

// sweep does for a member what its node's sweeper does once in a tick interval.
func (g *group) sweep(id uint64) {
	if c := g.members[id].core; membersAreDue(c, g.now) {
		c.CheckMembers(g.now)
		g.drive(id)
	}
	for _, n := range g.takeNotices(func(n leadership.Notice) bool { return n.From == id && g.reaches(id, n.To) && !g.silent[n.To] }) {
		d := g.members[n.To]
		if n.Release {
			d.core.Promises.Release(n.From, n.Term, n.Number, g.now)
			d.campaignAfter(d.core.CheckPromises(g.now), g.now)
		} else {
			_ = d.receive(commitHeartbeat(n), g.now) // it may be outdated
		}
		g.drive(n.To)
	}
}

func membersAreDue(c *Core, now time.Time) bool {
	waitsSince, probeAt := c.leadership.Outstanding()
	return !waitsSince.IsZero() && now.Sub(waitsSince) >= leadership.OverdueAfter(tickTime, 0) || !probeAt.IsZero() && !now.Before(probeAt)
}

// takeNotices returns the notices that arrive now. The others wait for as long as their session lasts.
func (g *group) takeNotices(arrives func(leadership.Notice) bool) (taken []leadership.Notice) {
	g.notices = slices.DeleteFunc(g.notices, func(n leadership.Notice) bool {
		if !n.Session.Ended().IsZero() {
			return true
		}
		if !arrives(n) {
			return false
		}
		taken = append(taken, n)
		return true
	})
	return taken
}

func commitHeartbeat(n leadership.Notice) *raftpb.Message {
	m := &raftpb.Message{
		Type: raftpb.MsgHeartbeat.Enum(), From: &n.From, To: &n.To, Term: &n.Term,
		LogTerm: &n.CommitTerm, Index: &n.Shared, Commit: &n.Commit,
	}
	leadership.MarkCommitNotice(m)
	return m
}

// heartbeatKind is the first byte of a heartbeat's context on the wire.
type heartbeatKind byte

const (
	heartbeatWithoutLease heartbeatKind = 0
	heartbeatWithLease    heartbeatKind = 3
)

func (k heartbeatKind) context(since time.Duration) []byte {
	return binary.BigEndian.AppendUint64([]byte{byte(k)}, uint64(since))
}

func newHeartbeat(c *Core, what raftpb.MessageType, to uint64, k heartbeatKind, since time.Duration) *raftpb.Message {
	return &raftpb.Message{
		Type: what.Enum(), To: new(to), From: new(c.Self), Term: new(c.term), Commit: new(c.commit), LogTerm: new(c.termAt(c.commit)),
		Context: k.context(since),
	}
}
