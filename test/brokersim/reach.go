package brokersim

import (
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/wal"
)

// reach is how far a log goes, by raft's comparison of logs in elections. If one log covers another, it has everything
// that the other replica has acknowledged and that can still matter, and is in the same term or a later one.
type reach struct {
	voted       uint64 // the term of its hard state
	term, index uint64 // of the last entry
}

// covers reports whether a log goes at least as far as another.
func (r reach) covers(other reach) bool {
	return r.voted >= other.voted && (r.term > other.term || r.term == other.term && r.index >= other.index)
}

// reaching is a log on a simulated disk. It returns how far it was written, and how far it would go at least after a
// power loss.
type reaching interface {
	written() reach
	synced() reach
}

var _, _ reaching = (*memLog)(nil), (*realLog)(nil)

func reachOf(l replica.History) reach {
	r := reach{voted: l.HardState().Term, index: l.LastIndex()}
	r.term, _ = l.Term(r.index) // the entry before the first one for an empty log, 0 for a damaged one
	return r
}

func (l *memLog) written() reach { return reachOf(l) }

func (l *memLog) synced() reach {
	return reachOf(&memLog{content: l.durable, hard: l.durableHard})
}

func (l *realLog) written() reach { return reachOf(l) }
func (l *realLog) synced() reach  { return l.durable }

// Sync implements partitions.Log.
func (l *realLog) Sync(hs *wal.HardState, done func(error)) {
	now := l.written()
	if hs != nil {
		now.voted = hs.Term
	}
	l.requests++
	request := l.requests
	l.Log.Sync(hs, func(err error) {
		l.checkResponse(request, now.index, err)
		if err == nil {
			l.durable = now
		}
		done(err)
	})
}

// TruncateBack implements partitions.Log.
func (l *realLog) TruncateBack(index uint64) error {
	err := l.Log.TruncateBack(index)
	if l.disk.promised[l.name] > index {
		l.disk.promised[l.name] = index
	}
	if l.durable.index > index {
		l.durable = l.written()
	}
	return err
}

// reaches returns how far a disk's logs were written, by name.
func (d *disk) reaches() map[string]reach {
	all := map[string]reach{}
	for name, l := range d.logs {
		all[name] = l.written()
	}
	if d.real != nil {
		for name, l := range d.real.open {
			all[name] = l.written()
		}
	}
	return all
}

// log returns one of a disk's open logs.
func (d *disk) log(name string) (reaching, bool) {
	if d.real != nil {
		l, is := d.real.open[name]
		return l, is
	}
	l, is := d.logs[name]
	return l, is
}
