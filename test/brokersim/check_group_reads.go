package brokersim

import "time"

// groupReads checks that the group skips no records: a member that takes over a partition begins at an offset up to
// which the group has already read.
type groupReads struct {
	book *groupBook
	to   []int64 // by partition: how far any member has read
	// at is when an owner of the partition last read it. gaps are the past intervals in which no member read it.
	at   []time.Duration
	gaps []gap
}

// gap is an interval in which a partition was not read.
type gap struct{ from, to time.Duration }

func (k *groupReads) read(m *member, r *reading, next int64) {
	b := k.book
	if r.position > k.to[r.partition] {
		b.violated("group reads", "group %s: %s reads partition %d from offset %d on, and nobody has read further than %d",
			m.name, m, r.partition, r.position, k.to[r.partition])
	}
	k.to[r.partition] = max(k.to[r.partition], next)
	if since := k.at[r.partition]; b.now()-since > 2*m.o.poll {
		k.gaps = append(k.gaps, gap{since, b.now()})
	}
	k.at[r.partition] = b.now()
}
