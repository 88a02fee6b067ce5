package partitions

import (
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
	"github.com/troupe/troupe/partitions/replica"
)

// PeerDown notifies every partition that the link to a node is broken. Groups whose leader is there elect another one
// when the old leader's lease has expired, without waiting for an election timeout. Call it after Transport.Echo shows
// the broken link.
func (h *Host) PeerDown(node msg.NodeID) {
	h.reachable.Delete(node)
	h.notifyAll(peerDown{node})
}

// PeerGone notifies every partition, after PeerDown, that no leader on a node holds a lease by this node's answers any
// more: its process has ended, or nothing has come from it for longer than a lease lasts. Its groups elect another
// leader at once. A refused connection is no reason to call it.
func (h *Host) PeerGone(node msg.NodeID) { h.notifyAll(peerGone{node}) }

// PeerUp notifies every partition that there is a link to a node.
func (h *Host) PeerUp(node msg.NodeID) {
	h.reachable.Store(node, true)
	h.notifyAll(peerUp{node})
}

// reaches reports whether there is a link or a route to a node. Links that are older than the host show only in their pings.
func (h *Host) reaches(node msg.NodeID) bool {
	_, up := h.reachable.Load(node)
	return up || node == h.o.Node || h.o.Transport != nil && !h.o.Transport.Echo(node).IsZero()
}

// LinkPatience returns how much longer than usual this node should wait for a silent peer. Nodes with very many replicas stall for
// seconds when they are busy, and the elections after a broken link would make them stall again. Leases don't get longer by it.
func (h *Host) LinkPatience() time.Duration {
	return time.Duration(max(0, h.occupancy.countOpen()-msg.ImpatientReplicas)) * msg.PatiencePerReplica
}

// links returns what replicas know of this node's links.
func (h *Host) links() leadership.Links {
	if h.o.Transport == nil {
		return leadership.Links{}
	}
	l := leadership.Links{Echo: h.o.Transport.Echo, RoundTrip: h.o.Transport.RoundTrip, Farthest: h.o.Farthest}
	if h.sweeper.links != nil {
		l.Fortifies, l.Session, l.Announce = h.fortifies.Load, h.sweeper.links.Session, h.sweeper.announce
	}
	return l
}

// notifyAll notifies the partitions in use, then those whose ticks have stopped lately, and then the others, each in a fixed
// order, so that a simulation can be repeated. Idle ones without members on other nodes need no news.
func (h *Host) notifyAll(m msg.Message) {
	var inUse, quiet, others []*hosted
	lately := h.o.System.Clock().Now().Add(-leadership.RecentUse).UnixNano()
	for _, p := range h.open() {
		switch {
		case h.isBusy(p):
			inUse = append(inUse, p)
		case p.quietFrom.Load() > lately, p.writtenWithin(leadership.RecentUse):
			quiet = append(quiet, p)
		default:
			others = append(others, p)
		}
	}
	h.linkNews.tell(m, inUse, append(quiet, others...))
}

// isBusy reports whether a partition's group is awake, or clients write to it. The cluster itself and consumer groups depend on the
// internal topics, also when nothing is written to them.
func (h *Host) isBusy(p *hosted) bool {
	return p.active() || othersNeedIt(p.spec) || h.occupancy.isInUse(p)
}

func othersNeedIt(s *replica.Spec) bool {
	return s.ID.Topic == msg.MetadataTopicID || msg.InternalTopic(s.Topic)
}

// Quiet reports whether this node has a replica of the partition whose group is idle. When it loses its leader, it
// elects another one after the groups that are not.
func (h *Host) Quiet(id msg.TopicPartition) bool {
	p, here := h.partitions.Load(id)
	return here && !p.(*hosted).active()
}

// handleLinkChange handles a change of the link to a node, of a node's health, or one that the sweeper has found.
func (r *replicaActor) handleLinkChange(c *actors.Context, m msg.Message) {
	var after time.Duration
	switch m := m.(type) {
	case peerDown:
		after = r.core.PeerDown(m.node, c.Now())
	case peerGone:
		after = r.core.PeerGone(m.node)
	case peerUp:
		after = r.core.PeerUp(m.node, c.Now())
	case promiseNews:
		after = r.core.CheckPromises(c.Now())
	case membersDue:
		r.core.CheckMembers(c.Now())
	case sickLeader:
		r.leaveSickLeader(m, c.Now())
	case newsHeard:
		r.host.linkNews.heard(m.group)
		return
	}
	r.expectElection(c, after)
}

// expectElection schedules an election after a delay, or none if the delay is 0. If many partitions have no leaders, this one
// waits for its turn, unless the others need it: the cluster's metadata, for example.
func (r *replicaActor) expectElection(c *actors.Context, after time.Duration) {
	r.scheduleCampaign(c, after)
	if after == 0 || r.core.Leadership().AwaitsTurn() {
		return
	}
	if !r.host.elections.expect(r.hosted, c.Now().Add(after)) && !othersNeedIt(r.spec) {
		r.core.Leadership().AwaitTurn()
		r.urgent = true
	}
}

// scheduleCampaign schedules an election after a delay, or none if the delay is 0. An earlier one that is scheduled takes
// its place.
func (r *replicaActor) scheduleCampaign(c *actors.Context, after time.Duration) {
	if after > 0 {
		r.scheduleCampaignTry(c, after, 1)
	}
}

func (r *replicaActor) scheduleCampaignTry(c *actors.Context, after time.Duration, try int) {
	at := c.Now().Add(after)
	if r.campaignAt.IsZero() || at.Before(r.campaignAt) {
		r.campaignAt = at
		c.After(after, campaignDue{try, at})
	}
}

// handleCampaign campaigns, or has an idle partition wait for its turn to do so.
func (r *replicaActor) handleCampaign(c *actors.Context, m msg.Message) {
	due, ok := m.(campaignDue)
	if !ok { // an electionTurn
		r.campaign(c, campaignDue{1, c.Now()})
		return
	}
	if !due.at.Equal(r.campaignAt) {
		return // an earlier one has taken its place
	}
	urgent := r.urgent
	r.campaignAt, r.urgent = time.Time{}, false
	if r.core.Leadership().AwaitsTurn() {
		r.host.elections.wait(r.hosted, urgent, r.core.ComesFirst())
		return
	}
	r.campaign(c, due)
}

// campaign campaigns if there is no leader yet, and repeats that later, each time after a longer delay. A node that is busy
// with other elections handles messages late. Then it takes longer to learn the result, and another campaign would only make
// the votes of the last one worthless.
func (r *replicaActor) campaign(c *actors.Context, due campaignDue) {
	late := max(0, c.Now().Sub(due.at))
	if r.core.TryCampaign(c.Now()) && due.try < replica.CampaignTries {
		r.scheduleCampaignTry(c, time.Duration(due.try)*replica.RetryCampaignDelay+electionSteps*late, due.try+1)
	}
}

// electionSteps is how many messages are handled one after the other in an election.
const electionSteps = 5
