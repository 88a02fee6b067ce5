package brokersim

import "time"

// groupOwners checks that a partition is assigned to at most one member per generation or member epoch. It also checks
// that a partition is not assigned while another member owns it, that is while the other one's ownership was confirmed
// within its session and it has not revoked the partition.
type groupOwners struct {
	book  *groupBook
	first map[ownedIn]string
	// latest is the member that a coordinator has last assigned each partition to.
	latest []assignedTo
	// generation is the highest generation that any member knows of in this life of the group.
	generation, life int32
}

type ownedIn struct {
	life         int
	epoch, owned int32
}

type assignedTo struct {
	id    string
	epoch int32
}

// answered is called for each partition that a coordinator assigns to a member.
func (k *groupOwners) answered(m *member, id string, epoch, p int32) {
	b := k.book
	is := ownedIn{b.lives, epoch, p}
	if before, known := k.first[is]; known && before != m.identity() {
		b.violated("group owner", "group %s: partition %d was given to %s and to %s in epoch %d", m.name, p, before, m.identity(), epoch)
	}
	k.first[is] = m.identity()
	for _, other := range b.group.members {
		if other.has[p] != nil && other.identity() != m.identity() && !other.superseded() && b.now()-other.sure < other.patience() {
			b.violated("group owner",
				"group %s: partition %d was given to %s in epoch %d, while %s has it in epoch %d and confirmed that %v ago",
				m.name, p, m, epoch, other, other.epoch, b.now()-other.sure)
		}
	}
	k.latest[p] = assignedTo{id, epoch}
	if life := int32(b.lives); k.life != life {
		k.life, k.generation = life, 0
	}
	k.generation = max(k.generation, epoch)
}

// identity identifies a member. Successive processes with one instance id are the same member.
func (m *member) identity() string {
	if m.instance != nil {
		return *m.instance
	}
	return m.String()
}

// patience is how long the coordinator waits for the member after its last request, by the member's clock, which may
// run a little fast.
func (m *member) patience() time.Duration {
	return min(m.o.session, m.o.rebalance, consumerSession) * 97 / 100
}
