package group

import "github.com/troupe/troupe/actors/msg"

// The owner of a state mostly appends a few bytes to its ranges. So these are stored in numbered parts, and a save writes only the last
// one. Parts are joined like the digits of a binary counter. That keeps them few, so compaction cleans up without tombstones, and each
// byte is written about ten times at most.

// smallPart is the size below which a part is always joined with the next.
const smallPart = 32

func (s *shareState) partStart(part int) int {
	if part == 0 {
		return 0
	}
	return s.partEnds[part-1]
}

// storeShareState writes a whole state.
func (c *core) storeShareState(g *group, k *shared, at namedPartition, topic msg.TopicID, s *shareState) {
	s.partEnds = s.partEnds[:0]
	c.storeShareChanges(g, k, at, topic, s)
}

// storeShareChanges writes a state whose ranges have at most grown since it was stored.
func (c *core) storeShareChanges(g *group, k *shared, at namedPartition, topic msg.TopicID, s *shareState) {
	v := k.setState(at, topic, s, c.now.UnixMilli())
	g.measureCommit(at, v)
	c.writeShareParts(g, k, at, s)
}

func (c *core) writeShareParts(g *group, k *shared, at namedPartition, s *shareState) {
	limit, part := max(c.settings.maxRecord-roomForNames, 1<<10), len(s.partEnds)
	for ; part > 0; part-- {
		before, rest := s.partStart(part)-s.partStart(part-1), len(s.Ranges)-s.partStart(part)
		if before >= max(2*rest, smallPart) || before+rest > limit {
			break
		}
	}
	v, _ := k.progress.get(at)
	for end := -1; end < len(s.Ranges); part++ {
		end = min(s.partStart(part)+limit, len(s.Ranges))
		s.partEnds = append(s.partEnds[:part], end)
		k.notePart(at, part)
		c.write(shareStateRecord(g.id, at, v, s, k.highestParts[at]))
	}
}

func (k *shared) notePart(at namedPartition, part int) {
	if part > k.highestParts[at] {
		k.highestParts[at] = part
	}
}

// replayPart gives a state the parts that its predecessor, which may be nil, has before this one. It returns false if compaction has
// removed one of them. Then a later record replaces this part, too.
func (s *shareState) replayPart(before *shareState, part int, ranges []byte) bool {
	if part != 0 {
		if before == nil || part < 0 || part > len(before.partEnds) {
			return false
		}
		s.Ranges, s.partEnds = before.Ranges[:before.partStart(part)], before.partEnds[:part]
	}
	s.Ranges = append(s.Ranges, ranges...)
	s.partEnds = append(s.partEnds, len(s.Ranges))
	return true
}
