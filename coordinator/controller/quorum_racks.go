package controller

import (
	"slices"

	"github.com/troupe/troupe/coordinator/metadata"
)

// rack returns the rack of a member, or "" if it has none or is not registered.
func (s *voterSelection) rack(q metadata.Quorum) string {
	if n, ok := s.image.Node(q.Node); ok {
		return n.Rack
	}
	return ""
}

// votersPerRack leaves out the voters without a rack. fullest has the most.
func (s *voterSelection) votersPerRack(quorum []metadata.Quorum) (perRack map[string]int, fullest string) {
	perRack = map[string]int{}
	for _, q := range quorum {
		if rack := s.rack(q); q.Voter && rack != "" {
			perRack[rack]++
			if perRack[rack] > perRack[fullest] {
				fullest = rack
			}
		}
	}
	return perRack, fullest
}

// needsOneRack reports whether one rack has the majority of a quorum that is in three racks. One voter in each would survive its loss.
func (s *voterSelection) needsOneRack(quorum []metadata.Quorum) bool {
	perRack, fullest := s.votersPerRack(quorum)
	voters, _ := s.count(quorum)
	return len(perRack) >= 3 && 2*perRack[fullest] > voters
}

// spreadVoters moves a vote from the fullest rack to one that has at least two fewer. If the other racks have too few nodes to outvote
// it, five voters become three. It returns nil if there is nothing to do, or while a voter is down.
func (s *voterSelection) spreadVoters() []metadata.Quorum {
	perRack, fullest := s.votersPerRack(s.image.Quorum())
	if voters, alive := s.count(s.image.Quorum()); alive < voters || perRack[fullest] < 2 {
		return nil
	}
	quorum := slices.Clone(s.image.Quorum())
	demote := func() {
		quorum[slices.IndexFunc(quorum, func(q metadata.Quorum) bool {
			return q.Voter && s.rack(q) == fullest && q.Node != s.core.node.ID
		})].Voter = false
	}
	better := func(q metadata.Quorum) bool {
		return !q.Voter && s.stays(q) && s.rack(q) != "" && perRack[s.rack(q)] <= perRack[fullest]-2
	}
	for _, q := range s.candidates(quorum) {
		if better(q) {
			demote()
			quorum[slices.Index(quorum, q)].Voter = true
			return quorum
		}
	}
	mayReturn := func(q metadata.Quorum) bool { return better(q) && !s.away(q, s.core.settings.ReplaceAfter) }
	if !s.needsOneRack(quorum) || slices.ContainsFunc(quorum, mayReturn) {
		return nil
	}
	demote()
	demote()
	return quorum
}
