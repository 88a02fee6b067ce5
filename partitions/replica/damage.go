package replica

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
	"github.com/troupe/troupe/wal"
)

// damagedError returns the error for appends to a partition whose log is damaged. Only a replica that is alone needs
// the operator.
func damagedError(s Spec, d wal.Damage, onlyMember bool) error {
	remedy := "this replica stops voting, and fetches the log from its leader"
	if onlyMember {
		remedy = "what is whole can still be read, nothing can be appended; stop the node and run `troupe log repair` on its " +
			"data directory"
	}
	return msg.Errorf(kerr.KafkaStorageError, "partition %s of %s is corrupt: %s, bytes %d to %d, from entry %d on: %s; %s",
		s.ID, s.Topic, d.File, d.From, d.To, d.FirstIndex, d.Reason, remedy)
}

// Dispensable reports whether the other voters have a majority without this replica, so that the group continues while
// it is repaired.
func (c *Core) Dispensable() bool {
	enough := !c.onlyMember
	c.members.voters().Quorums(func(voters []uint64) {
		others := 0
		for _, id := range voters {
			if id != c.Self {
				others++
			}
		}
		enough = enough && others > len(voters)/2
	})
	return enough
}

// Helpers returns the nodes that may have an intact log: those of the members, of the assigned members, and of all
// replicas that have sent a message. A damaged replica may not know the current members.
func (c *Core) Helpers() []msg.NodeID {
	nodes := slices.Clone(c.members.nodes)
	for _, p := range slices.Concat(c.unknownSenders, c.move.wanted) {
		if !slices.Contains(nodes, p.Node) {
			nodes = append(nodes, p.Node)
		}
	}
	return nodes
}

// toleratesDamage reports whether a replica that is being opened can take part in its group with a damaged log.
func (c *Core) toleratesDamage() bool {
	if c.Tolerates == nil {
		return false
	}
	if c.applied < c.last { // reads begin at an index point, so a corrupt entry can hide the next ones
		if _, err := c.Log.Heads(c.applied+1, c.applied+2, 1); err != nil {
			return false
		}
	}
	return c.Tolerates(c.applied)
}

// SaveState has the next Ready save the state.
func (c *Core) SaveState() {
	if c.damage == nil && c.applied > c.maintenance.storedIndex {
		c.maintenance.saveNow = true
	}
}

// CanRelieve reports whether this replica has an intact log and, if it leads, a caught-up majority without the member id.
func (c *Core) CanRelieve(id uint64, now time.Time) bool {
	if c.damage != nil || len(c.Log.Damage()) > 0 {
		return false
	}
	return !c.Elected() || c.leadership.IsMajority(func(p *leadership.Follower) bool {
		return p.ID() != id && c.leadership.CaughtUpRecently(p.ID(), now)
	})
}

// openDamaged continues with a damaged log. For a sole voter the log is all there is: everything in it may have been
// acknowledged, and its intact records can still be read. Other replicas show what they know to be committed, as far as
// they can tell.
func (c *Core) openDamaged(d wal.Damage, now time.Time) {
	c.damage = damagedError(c.Spec, d, c.onlyMember)
	if !c.onlyMember {
		c.showCommitted()
		return
	}
	if c.last >= c.Log.FirstIndex() {
		if _, err := c.Log.Heads(c.last, c.last+1, 1); err != nil {
			c.lostEnd = c.damage
		}
	}
	c.applyIntact(now)
	c.logStart = min(c.logStart, c.next) // the saved state may be of a part that is lost
	c.highWater, c.commit, c.applied = c.next, c.last, c.last
	c.settled, c.role, c.lead = true, msg.Leader, c.Self
}

// showCommitted shows what a damaged or quarantined replica knows to be committed, as far as it can tell.
func (c *Core) showCommitted() {
	c.highWater = c.logStart
	if end, err := c.offsetAfter(c.commit); err == nil {
		c.highWater = max(end, c.logStart)
	}
}
