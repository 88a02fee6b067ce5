package replica

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// After tiering was turned off with remote.log.delete.on.disable, the leader releases the remaining objects once every member has files
// from the log start. Members report that in each round of retention. It stays true: with a detached manifest, a replica drops no
// files, and a leader offers all of its own to a new member.

// localStartReport is a member's last msg.ReportLocalStart.
type localStartReport struct {
	index  uint64
	offset int64
}

func (c *Core) isDetached() bool {
	return c.HasObjects() && c.tier.remote.Detached && !c.TopicConfig.Tiering.Enabled
}

// LocalStartReport returns what a follower has to tell the node of its leader, or nil. It waits until the manifest is saved, since a
// restart would return to one that lets it drop files.
func (c *Core) LocalStartReport() (*msg.ReportLocalStart, msg.NodeID) {
	leader := c.NodeOf(c.lead)
	if !c.isDetached() || c.tier.stored.index != c.tier.index || c.damage != nil || c.role == msg.Leader || leader == msg.NoNode {
		return nil, msg.NoNode
	}
	return &msg.ReportLocalStart{Member: c.Self, Term: c.term, Index: c.tier.index, LocalStart: c.tierState().LocalStart}, leader
}

// NoteLocalStart takes a member's report, which may be a DepartureReport.
func (c *Core) NoteLocalStart(q *msg.ReportLocalStart, now time.Time) {
	p := c.peers.find(q.Member)
	if p != nil && q.Index == 0 {
		p.departure = departure{now, true, q.LocalStart}
		return
	}
	if p == nil || q.Term != c.term || !c.isDetached() {
		return
	}
	if q.LocalStart > c.logStart && q.LocalStart != p.localStart.offset {
		c.Logger.Info().Str("topic", c.Topic).Int32("replica", p.Node()).Int64("local_start", q.LocalStart).
			Msg("tiering is off, but the objects stay until the log start has reached the first file of this replica")
	}
	p.localStart, c.tier.planned = localStartReport{q.Index, q.LocalStart}, false
}

// mayRelease reports whether no member needs the objects any more.
func (c *Core) mayRelease() bool {
	return c.isDetached() && !c.NeedsObjects() && !slices.ContainsFunc(c.peers, func(p peer) bool {
		return p.localStart.index == 0 || p.localStart.index != c.tier.index || p.localStart.offset > c.logStart
	})
}
