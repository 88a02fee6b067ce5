package brokersim

import "github.com/troupe/troupe/actors/msg"

// groupCommits checks that stale commits are rejected. A commit for a partition is stale if another member was assigned
// the partition before the commit was sent. In the classic protocol it is also stale if it names an older generation
// than members knew by then.
type groupCommits struct {
	book         *groupBook
	acknowledged int
}

// knownAtSend is what was known when a commit was sent.
type knownAtSend struct {
	latest     []assignedTo // by item of the commit
	life       int
	generation int32
}

func (k *groupCommits) sent(m *member, q *msg.CommitOffsets) knownAtSend {
	b := k.book
	known := knownAtSend{life: b.lives, generation: b.owners.generation}
	for _, o := range q.Offsets {
		known.latest = append(known.latest, b.owners.latest[o.Partition])
	}
	return known
}

// answered is called when a coordinator answers a commit.
func (k *groupCommits) answered(m *member, by *node, q *msg.CommitOffsets, known knownAtSend, err error) {
	b := k.book
	if err != nil {
		return
	}
	k.acknowledged++
	if b.classicOnly() && known.life == b.lives && q.Epoch < known.generation {
		b.violated("group commits", "group %s: %s has committed in generation %d, after generation %d had begun", m.name, m, q.Epoch,
			known.generation)
	}
	for i := range q.Offsets {
		o := &q.Offsets[i]
		if o.Err != nil {
			continue
		}
		if latest := known.latest[i]; latest.id != "" && latest.id != q.MemberID {
			b.violated("group commits", "group %s: %s has committed partition %d in epoch %d, which %s was given in epoch %d before",
				m.name, m, o.Partition, q.Epoch, latest.id, latest.epoch)
		}
		b.offsets.answered(m, by, o)
	}
}
