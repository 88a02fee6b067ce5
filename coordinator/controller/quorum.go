package controller

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// voters is what the controller remembers about the metadata log's raft group.
type voters struct {
	// group is the group's members, as its leader sees them.
	group []msg.Member
	// sent is the quorum that was last sent to the group, at sentAt.
	sent   []metadata.Quorum
	sentAt time.Time
}

// resendInterval is the interval at which the member list is sent again while the group doesn't match it.
const resendInterval = 5 * time.Second

// sendMembers sends the metadata log's group its member list until it matches: at once after a change, and then every
// resendInterval.
func (c *core) sendMembers() {
	quorum := c.image.Quorum()
	changed := !slices.Equal(quorum, c.voters.sent)
	if c.voters.matches(quorum) || !changed && c.now.Sub(c.voters.sentAt) < resendInterval {
		return
	}
	c.voters.sent, c.voters.sentAt = quorum, c.now
	for _, voter := range []bool{true, false} {
		for _, q := range quorum {
			if q.Voter == voter {
				c.out.assign = append(c.out.assign, msg.Placed{Node: q.Node, RaftID: q.RaftID, Learner: !voter})
			}
		}
	}
}

// matches reports whether the group's members match a quorum.
func (v *voters) matches(quorum []metadata.Quorum) bool {
	if len(v.group) != len(quorum) {
		return false
	}
	for _, q := range quorum {
		if !slices.ContainsFunc(v.group, func(m msg.Member) bool { return m.RaftID == q.RaftID && m.Learner != q.Voter }) {
			return false
		}
	}
	return true
}

// votersMatch reports whether the group's voters match a quorum, so that no change of voters is in progress.
func (v *voters) votersMatch(quorum []metadata.Quorum) bool {
	for _, q := range quorum {
		if q.Voter != v.isVoter(q) {
			return false
		}
	}
	for _, m := range v.group {
		if !m.Learner && !slices.ContainsFunc(quorum, func(q metadata.Quorum) bool { return q.RaftID == m.RaftID }) {
			return false
		}
	}
	return true
}

// isVoter reports whether a member is a voter in the group.
func (v *voters) isVoter(q metadata.Quorum) bool {
	return slices.ContainsFunc(v.group, func(m msg.Member) bool { return m.RaftID == q.RaftID && !m.Learner })
}

// pickVoters changes the voters of the metadata log if the cluster calls for it: it adds voters as nodes join,
// replaces those on nodes that are leaving or have been away too long, and spreads them over the racks.
//
// Raft changes the voters in one joint step, which needs a majority of both the old and the new voters. So a change
// starts only after the previous one has finished, replaces one voter at a time, and must leave a live majority. A
// voter that is away is never dropped without a replacement, because that could turn a minority into the majority.
func (c *core) pickVoters(r *round) {
	s := voterSelection{image: r.image(), core: c}
	for _, q := range s.image.Quorum() {
		if c.isStopping(q.Node) {
			s.stopping = append(s.stopping, q.Node)
		}
	}
	next := s.next()
	if next == nil || !s.hasLiveMajority(next) {
		return
	}
	r.must(metadata.QuorumChanged{Quorum: next})
}

// voterSelection is one evaluation of which members should vote.
type voterSelection struct {
	image *metadata.Image
	core  *core
	// stopping is read once, as a report may arrive during the evaluation.
	stopping []msg.NodeID
}

// next returns the quorum to change to, or nil to keep the current one.
func (s *voterSelection) next() []metadata.Quorum {
	quorum := s.image.Quorum()
	if !s.core.voters.votersMatch(quorum) {
		lost := func(q metadata.Quorum) bool {
			return q.Voter && !s.core.voters.isVoter(q) && s.away(q, s.core.settings.SessionTimeout)
		}
		next := s.replaceVoter(lost)
		if next != nil || !slices.ContainsFunc(quorum, func(q metadata.Quorum) bool { return lost(q) && s.leaving(q) }) {
			return next
		}
		// The group is waiting for a voter that will never return.
	} else if next := s.replaceVoter(s.leaving); next != nil {
		return next
	}
	if slices.ContainsFunc(quorum, func(q metadata.Quorum) bool { return q.Voter && s.leaving(q) }) {
		if slices.ContainsFunc(quorum, func(q metadata.Quorum) bool { return !q.Voter && s.stays(q) }) {
			return nil // that member is away, and takes over the vote when it returns
		}
		return s.removeVoters()
	}
	if next := s.replaceVoter(func(q metadata.Quorum) bool { return s.away(q, s.core.settings.ReplaceAfter) }); next != nil {
		return next
	}
	if next := s.addVoters(); next != nil {
		return next
	}
	return s.spreadVoters()
}

// hasLiveMajority reports whether a majority of a quorum's voters is alive.
func (s *voterSelection) hasLiveMajority(quorum []metadata.Quorum) bool {
	voters, alive := s.count(quorum)
	return 2*alive > voters
}

// count returns the number of voters in a quorum, and how many of them are alive.
func (s *voterSelection) count(quorum []metadata.Quorum) (voters, alive int) {
	for _, q := range quorum {
		if q.Voter {
			voters++
		}
		if q.Voter && s.runs(q) {
			alive++
		}
	}
	return voters, alive
}

// runs reports whether a member's node is alive, and has not begun to stop.
func (s *voterSelection) runs(q metadata.Quorum) bool {
	return s.image.Alive(q.Node) && !slices.Contains(s.stopping, q.Node)
}

func (s *voterSelection) leaving(q metadata.Quorum) bool {
	n, ok := s.image.Node(q.Node)
	return ok && n.Leaving
}

func (s *voterSelection) stays(q metadata.Quorum) bool {
	n, ok := s.image.Node(q.Node)
	return ok && !n.Leaving
}

// away reports whether a member's node is fenced or unregistered, and has been silent for at least since.
func (s *voterSelection) away(q metadata.Quorum, since time.Duration) bool {
	return !s.image.Alive(q.Node) && s.core.leases.silence(q.Node, s.core.now) >= since
}

// candidates returns the members that could become voters, best first: those in racks with the fewest voters.
func (s *voterSelection) candidates(quorum []metadata.Quorum) []metadata.Quorum {
	perRack := map[string]int{}
	var out []metadata.Quorum
	for _, q := range quorum {
		n, ok := s.image.Node(q.Node)
		switch {
		case ok && q.Voter:
			perRack[n.Rack]++
		case ok && !q.Voter && s.runs(q) && !n.Leaving && n.Sick.For(false) == 0 && n.Directory == q.Directory:
			out = append(out, q)
		}
	}
	rack := func(q metadata.Quorum) int { n, _ := s.image.Node(q.Node); return perRack[n.Rack] }
	slices.SortStableFunc(out, func(a, b metadata.Quorum) int {
		return cmp.Or(cmp.Compare(rack(a), rack(b)), cmp.Compare(a.Node, b.Node))
	})
	return out
}

// replaceVoter moves the vote of the first voter that matches goes to a candidate. It returns nil if no voter matches
// or there is no candidate.
func (s *voterSelection) replaceVoter(goes func(metadata.Quorum) bool) []metadata.Quorum {
	quorum := slices.Clone(s.image.Quorum())
	at := slices.IndexFunc(quorum, func(q metadata.Quorum) bool { return q.Voter && goes(q) })
	if at < 0 {
		return nil
	}
	quorum[at].Voter = false
	candidates := s.candidates(quorum)
	candidates = slices.DeleteFunc(candidates, func(q metadata.Quorum) bool { return q.Node == quorum[at].Node })
	if len(candidates) == 0 {
		return nil
	}
	quorum[slices.Index(quorum, candidates[0])].Voter = true
	return quorum
}

// removeVoters removes the vote of a leaving voter that can't be replaced. An even number of voters tolerates no more
// failures than the odd number below it, so a second voter is removed if the number would be even: preferably a leaving
// one, then one that isn't alive, then any except this node's.
func (s *voterSelection) removeVoters() []metadata.Quorum {
	quorum := slices.Clone(s.image.Quorum())
	drop := func(which func(metadata.Quorum) bool) bool {
		at := slices.IndexFunc(quorum, func(q metadata.Quorum) bool { return q.Voter && which(q) })
		if at >= 0 {
			quorum[at].Voter = false
		}
		return at >= 0
	}
	drop(s.leaving)
	if voters, _ := s.count(quorum); voters%2 == 0 {
		_ = drop(s.leaving) || drop(func(q metadata.Quorum) bool { return !s.runs(q) }) ||
			drop(func(q metadata.Quorum) bool { return q.Node != s.core.node.ID })
	}
	return quorum
}

// addVoters adds voters: three once three nodes are alive, five once five are, unless that makes the quorum depend on one rack.
func (s *voterSelection) addVoters() []metadata.Quorum {
	voters, alive := s.count(s.image.Quorum())
	candidates := len(s.candidates(s.image.Quorum()))
	for _, want := range []int{5, 3} {
		if want <= voters || alive+candidates < want {
			continue
		}
		quorum := slices.Clone(s.image.Quorum())
		for range want - voters {
			quorum[slices.Index(quorum, s.candidates(quorum)[0])].Voter = true
		}
		if !s.needsOneRack(quorum) {
			return quorum
		}
	}
	return nil
}
